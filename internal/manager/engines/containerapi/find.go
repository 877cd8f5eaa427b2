package containerapi

import (
	"context"
	"regexp"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	// patience is how long a call waits for a leader, and for an engine to connect to a manager again.
	patience   = 10 * time.Second
	retryPause = 100 * time.Millisecond
)

// checkBegin validates the first request.
func checkBegin(b *holdfast.ContainerBegin) error {
	switch {
	case b.GetOperation() == nil:
		return errkind.Field("begin", "the first request must select an operation")
	case b.GetVolumes() != nil: // it names no container
	case (b.TaskID == "") == (b.Container == ""):
		return errkind.Field("begin", "set either task_id or container")
	case b.GetExec() != nil && len(b.GetExec().Command) == 0:
		return errcode.Empty.At("begin.exec.command")
	}
	return nil
}

// find returns the task that a request names.
func (s *Server) find(ctx context.Context, b *holdfast.ContainerBegin) (*api.Task, error) {
	if b.Container != "" && !isIDPrefix(b.Container) && !id.Valid(taskIDIn(b.Container)) {
		return nil, errNoContainer(b.Container) // docker inspect asks this about the name of any object, also while there is no leader
	}
	tx, err := s.read(ctx)
	if err != nil {
		return nil, err
	}
	t := store.Tasks.Get(tx, b.TaskID)
	if b.Container != "" {
		if t, err = taskOfContainer(tx, b.Container); err != nil {
			return nil, err
		}
	}
	if t == nil {
		return nil, errcode.NotFound.New().On(store.Tasks.Noun(), b.TaskID)
	}
	return t, nil
}

// checkContainer fails unless a task has a container that can serve an operation.
func checkContainer(t *api.Task, b *holdfast.ContainerBegin) error {
	refuse := func(format string, args ...any) error {
		return errkind.New(errkind.Refused, format, args...).On(store.Tasks.Noun(), kinds.Task().Name(t))
	}
	hasContainer := t.Spec.GetContainer() != nil && containerOf(t) != ""
	// A task with a health check is STARTING until it is healthy, which is when operators need a shell most.
	runs := t.Status.State == api.TaskState_STARTING || task.Running(t)
	// An engine keeps the container of a task that has ended. It never starts that container again, so writing to it would be in vain.
	// Docker's API inspects a container by name before an exec, and relies on the refusal if it has ended.
	inspectsTask := b.GetInspect() != nil && b.TaskID != ""
	readsRemains := task.Ended(t) && (b.GetStat() != nil || b.GetCopyFrom() != nil || inspectsTask)
	switch {
	case readsRemains && !hasContainer:
		return refuse("has ended without a container; its state is %s", display.Word(t.Status.State))
	case !readsRemains && (!runs || !hasContainer):
		return refuse("has no running container; its state is %s", display.Word(t.Status.State))
	case !isContainerID(containerOf(t)): // the ID becomes part of a URL, and an engine has reported it
		return refuse("its engine has reported an invalid container ID")
	}
	return nil
}

// read returns the current state, whichever read mode the caller asks for. It waits for the end of an election.
func (s *Server) read(ctx context.Context) (store.ReadTx, error) {
	for end := time.Now().Add(patience); ; time.Sleep(retryPause) {
		tx, err := s.cfg.Read(metadata.NewIncomingContext(ctx, nil))
		if !errkind.Is(err, errkind.NoLeader) || ctx.Err() != nil || time.Now().After(end) {
			return tx, err
		}
	}
}

// isContainerID reports whether a text is a whole ID. An engine would take anything shorter for a name or a prefix.
func isContainerID(text string) bool { return regexp.MustCompile(`^[0-9a-f]{64}$`).MatchString(text) }

// isIDPrefix reports whether a text has at least the 12 digits that docker ps shows. A shorter one, such as the name "db", would often
// match some container of the cluster by accident.
func isIDPrefix(text string) bool { return regexp.MustCompile(`^[0-9a-f]{12,64}$`).MatchString(text) }

// taskIDIn returns the last part of a container's name.
func taskIDIn(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }

// taskOfContainer returns the task of a container that is given by its name, or by a prefix of its ID.
func taskOfContainer(tx store.ReadTx, container string) (found *api.Task, err error) {
	name := strings.TrimPrefix(container, "/")
	if t := store.Tasks.Get(tx, taskIDIn(name)); t != nil && kinds.Task().Name(t) == name {
		return t, nil
	}
	if !isIDPrefix(container) {
		return nil, errNoContainer(container)
	}
	for _, state := range []api.TaskState{
		api.TaskState_STARTING, api.TaskState_RUNNING, api.TaskState_COMPLETE, api.TaskState_SHUTDOWN, api.TaskState_FAILED,
	} {
		tasks, err := store.Tasks.Find(tx, store.ByTaskState(state))
		if err != nil {
			return nil, err
		}
		for t := range tasks {
			if !strings.HasPrefix(containerOf(t), container) {
				continue
			}
			if found != nil {
				return nil, errkind.New(errkind.Invalid, "several containers have an ID with this prefix").On("container", container)
			}
			found = t
		}
	}
	if found == nil {
		return nil, errNoContainer(container)
	}
	return found, nil
}

func errNoContainer(name string) error {
	return errcode.NotFound.New().On("container", name)
}
