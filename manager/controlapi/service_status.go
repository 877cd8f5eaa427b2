package controlapi

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules/downnodes"
	"holdfast/internal/manager/rules/quota"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// ListServiceStatuses counts the tasks of services: the desired, the running and the completed ones. Tasks on nodes that
// are down do not count as running. The reply has a status for each ID of the request, in the same order. A service that
// does not exist has no tasks.
func (s *Server) ListServiceStatuses(
	ctx context.Context, req *api.ListServiceStatusesRequest,
) (*api.ListServiceStatusesResponse, error) {
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	counts, err := newCounter(tx, &s.down)
	if err != nil {
		return nil, err
	}
	if req.Notes {
		counts.notes, counts.crashes = maxNoted, maxNoted
		counts.caller = call.CallerFrom(ctx)
	}

	resp := &api.ListServiceStatusesResponse{Statuses: s.counted.get(tx, req)}
	wanted := s.replicas.of(tx, req.Services, resp.Statuses)
	for i, id := range req.Services {
		if resp.Statuses[i] != nil {
			continue
		}
		status := &api.ListServiceStatusesResponse_ServiceStatus{ServiceID: id}
		resp.Statuses[i] = status
		if count, exists := wanted[id]; exists {
			if err := counts.tasks(id, count, status); err != nil {
				return nil, err
			}
		}
	}

	s.counted.put(tx, req, resp)
	return resp, nil
}

// maxNoted is how many missing tasks are looked at to find out why they do not run. If something larger has failed, there may be many.
const maxNoted = 2000

// manyTasks is the number of a service's tasks in one state, on their way to running, above which one of them stands for all in a note.
const manyTasks = 100

// counter counts the tasks of many services. It decodes only those of jobs and global services, those on nodes that are down, and those that do
// not run, since that takes long.
type counter struct {
	tx      store.ReadTx
	down    map[string]*api.Node // by ID
	named   map[string]*api.Node // see withNamesakes; nil until a note needs it
	lost    map[string]uint64    // tasks on nodes that are down, which nobody knows to run, by service
	notes   int                  // how many more tasks may be looked at for notes
	crashes int                  // the same for services that lack no task, so that they do not use up the notes of the others

	caller call.Caller // of the notes, which quote specs and errors

	wanted, limit uint64 // the tasks of the whole cluster, read for the first note
}

func newCounter(tx store.ReadTx, nodes *downnodes.Finder) (*counter, error) {
	down, err := nodes.In(tx)
	if err != nil {
		return nil, err
	}
	c := &counter{tx: tx, down: down, lost: map[string]uint64{}}
	for id := range down {
		tasks, err := store.Tasks.Find(tx, store.ByNodeID(id))
		if err != nil {
			return nil, err
		}
		for t := range tasks {
			if task.Running(t) {
				c.lost[t.ServiceID]++
			}
		}
	}
	return c, nil
}

func (c *counter) tasks(id string, wanted replicaCount, status *api.ListServiceStatusesResponse_ServiceStatus) (err error) {
	if wanted.replicated { // the indexes give the same numbers as progress.ReplicasOf
		status.DesiredTasks = wanted.replicas
		status.RunningTasks, err = c.in(id, api.TaskState_RUNNING)
		status.RunningTasks -= min(status.RunningTasks, c.lost[id])
		if err == nil {
			status.CompletedTasks, err = c.in(id, api.TaskState_COMPLETE)
		}
	} else {
		err = c.decoded(store.Services.Get(c.tx, id), status)
	}
	if err == nil && status.RunningTasks < status.DesiredTasks && c.notes > 0 {
		status.Note, err = c.note(store.Services.Get(c.tx, id))
	} else if err == nil && status.RunningTasks > 0 && c.notes > 0 {
		status.Note, err = c.noteBesideRunning(id, status.RunningTasks)
	}
	return err
}

// noteBesideRunning returns a note for a service that lacks no task, and so looks healthy by its numbers.
func (c *counter) noteBesideRunning(id string, running uint64) (string, error) {
	if note, err := c.updateNote(id); note != "" || err != nil {
		return note, err
	}
	return c.crashNote(id, running)
}

// updateNote returns a note if the old tasks of a service keep running, because their successors fit on no node.
func (c *counter) updateNote(id string) (string, error) {
	pending, err := store.Tasks.Find(c.tx, store.ByServiceState(id, api.TaskState_PENDING))
	if err != nil {
		return "", err
	}

	for t := range pending {
		if c.crashes == 0 {
			break
		}
		c.crashes--

		if task.Live(t) && task.Unplaced(t) && progress.IsUnfinished(store.Services.Get(c.tx, id).UpdateStatus) {
			return "the update is waiting, and the previous version still runs: " + t.Status.Err, nil
		}
	}
	return "", nil
}

// crashNote returns a note if a task of a service runs between two crashes. Most services have no failed task, and need no decoding.
func (c *counter) crashNote(id string, running uint64) (string, error) {
	failed, err := c.in(id, api.TaskState_FAILED)
	if err != nil || failed == 0 || running+failed > uint64(c.crashes) { //nolint:gosec // not negative
		return "", err
	}
	tasks, err := store.Tasks.FindAll(c.tx, store.ByServiceID(id))
	c.crashes = max(0, c.crashes-len(tasks))
	for i, t := range tasks {
		tasks[i] = rights.WithoutValues(c.caller, t)
	}
	return servicestate.Crashes(tasks, time.Now()), err
}

// in returns the number of a service's tasks in a state.
func (c *counter) in(serviceID string, state api.TaskState) (uint64, error) {
	n, err := store.Tasks.CountBy(c.tx, store.ByServiceState(serviceID, state))
	return uint64(n), err
}

// overLimit returns a note if the cluster's task limit leaves a service fewer slots than it asks for.
func (c *counter) overLimit(s *api.Service) string {
	if c.limit == 0 {
		c.wanted, c.limit = quota.Use(c.tx)
	}
	if c.wanted <= c.limit {
		return ""
	}
	slots := quota.Slots(c.tx, s)
	if slots >= progress.WantedSlots(s) {
		return ""
	}
	return fmt.Sprintf("cannot scale beyond %d tasks: all services together request %d tasks, and the cluster's task limit is %d; "+
		"scale services down, or raise the limit: ctl cluster update --max-tasks N", slots, c.wanted, c.limit)
}

// note returns the first reason why tasks do not run.
func (c *counter) note(s *api.Service) (string, error) {
	if note := c.overLimit(s); note != "" {
		return note, nil
	}

	s = rights.WithoutValues(c.caller, s)
	var missing []*api.Task
	for _, state := range slices.Sorted(maps.Keys(api.TaskState_name)) {
		if api.TaskState(state) == api.TaskState_RUNNING && c.lost[s.ID] == 0 {
			continue
		}
		n, err := c.in(s.ID, api.TaskState(state))
		if err != nil {
			return "", err
		}
		tasks, err := store.Tasks.Find(c.tx, store.ByServiceState(s.ID, api.TaskState(state)))
		if err != nil {
			return "", err
		}
		for t := range tasks {
			if n > manyTasks && task.Live(t) && !task.Running(t) {
				return progress.InState(n, t.Status.State) + ". For example, " + progress.Reason(s, rights.WithoutValues(c.caller, t), nil, c.down), nil
			}
			c.notes--
			if c.notes < 0 {
				return "", nil
			}
			missing = append(missing, rights.WithoutValues(c.caller, t))
		}
	}
	task.Sort(missing)
	nodes, err := c.withNamesakes()
	if reasons := progress.Reasons(s, missing, nodes); err == nil && len(reasons) > 0 {
		return reasons[0], nil
	}
	return "", err
}

// withNamesakes returns the nodes that are down, and the others with their hostnames. A note must not advise a command with a hostname that
// is ambiguous, as after an engine has joined again.
func (c *counter) withNamesakes() (map[string]*api.Node, error) {
	if c.named != nil {
		return c.named, nil
	}
	c.named = maps.Clone(c.down)
	for _, n := range c.down {
		namesakes, err := store.Nodes.FindAll(c.tx, store.ByName(store.Nodes.Name(n)))
		if err != nil {
			return nil, err
		}
		for _, other := range namesakes {
			c.named[other.ID] = other
		}
	}
	return c.named, nil
}

// decoded counts the tasks of a job or a global service.
func (c *counter) decoded(s *api.Service, status *api.ListServiceStatusesResponse_ServiceStatus) error {
	tasks, err := store.Tasks.Find(c.tx, store.ByServiceID(s.ID))
	if err != nil {
		return err
	}
	r := progress.ReplicasOf(s, tasks, c.down)
	status.RunningTasks, status.DesiredTasks, status.CompletedTasks = r.Running, r.Desired, r.Completed
	return nil
}
