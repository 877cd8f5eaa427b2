package verdict

import (
	"slices"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/orchestration/progress"
)

const now = 1_000_000

func secondsAgo(n int64) *types.Timestamp { return &types.Timestamp{Seconds: now - n} }

func specOf(image string) api.TaskSpec {
	return api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}}
}

func serviceWith(u *api.UpdateStatus) *api.Service {
	return &api.Service{UpdateStatus: u, Spec: api.ServiceSpec{
		Task: specOf("new"), Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}}
}

func running(image string, seconds int64, crashes uint32) *api.Task {
	return &api.Task{
		Slot: 1, Spec: specOf(image), DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING},
		RunningAt: secondsAgo(seconds), SlotState: &api.SlotState{Crashes: crashes},
	}
}

func TestOfVersion(t *testing.T) {
	const unknown, stable, failed = api.VersionRecord_UNKNOWN, api.VersionRecord_STABLE, api.VersionRecord_FAILED
	steady, crashing := running("new", 10, 0), running("new", 10, 3)
	exited := &api.Task{Spec: specOf("new"), DesiredState: api.TaskState_SHUTDOWN, Status: api.TaskStatus{
		State: api.TaskState_FAILED,
		Err:   "exit 1",
	}}
	givenUp := exited.Copy()
	givenUp.SlotState = &api.SlotState{Final: true}
	for name, c := range map[string]struct {
		update *api.UpdateStatus
		tasks  []*api.Task
		want   api.VersionRecord_Outcome
		reason string
	}{
		"no tasks":                   {want: unknown},
		"within the monitor period":  {tasks: []*api.Task{running("new", 4, 0)}, want: unknown},
		"after the monitor period":   {tasks: []*api.Task{steady, exited}, want: stable},
		"one task is being replaced": {tasks: []*api.Task{steady, steady, running("new", 0, 0)}, want: stable},
		"one slot keeps crashing":    {tasks: []*api.Task{steady, steady, crashing}, want: unknown},
		"soon after a crash":         {tasks: []*api.Task{running("new", 10, 1)}, want: unknown},
		"long after crashes":         {tasks: []*api.Task{running("new", 60, 5)}, want: stable},
		"the update has not begun":   {tasks: []*api.Task{running("old", 60, 0)}, want: unknown},
		"most slots keep crashing":   {nil, []*api.Task{crashing, exited, steady, crashing}, failed, "its tasks keep exiting: exit 1"},
		"no restart is left":         {nil, []*api.Task{givenUp}, failed, "its tasks keep exiting: exit 1"},
		"the update goes on":         {&api.UpdateStatus{State: api.UpdateStatus_UPDATING}, []*api.Task{steady}, unknown, ""},
		"paused by a user":           {&api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true}, []*api.Task{steady}, unknown, ""},
		"the update has failed":      {&api.UpdateStatus{State: api.UpdateStatus_PAUSED, Message: "why"}, []*api.Task{steady}, failed, "why"},
	} {
		if got, reason := OfVersion(serviceWith(c.update), slices.Values(c.tasks), time.Unix(now, 0)); got != c.want || reason != c.reason {
			t.Errorf("%s: got %v %q, want %v %q", name, got, reason, c.want, c.reason)
		}
	}
}

func TestOfJobVersion(t *testing.T) {
	for name, c := range map[string]struct {
		run  *api.JobRun
		want api.VersionRecord_Outcome
	}{
		"complete":           {&api.JobRun{Outcome: api.JobRun_COMPLETE, StartedAt: secondsAgo(10)}, api.VersionRecord_STABLE},
		"failed":             {&api.JobRun{Outcome: api.JobRun_FAILED, StartedAt: secondsAgo(5)}, api.VersionRecord_FAILED},
		"running":            {&api.JobRun{Outcome: api.JobRun_RUNNING, StartedAt: secondsAgo(5)}, api.VersionRecord_UNKNOWN},
		"of an earlier spec": {&api.JobRun{Outcome: api.JobRun_FAILED, StartedAt: secondsAgo(11)}, api.VersionRecord_UNKNOWN},
	} {
		s := &api.Service{Meta: api.Meta{SpecAt: secondsAgo(10)}, JobRuns: []*api.JobRun{c.run}}
		s.Spec.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
		if got, _ := OfVersion(s, nil, time.Unix(now, 0)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// During a stuck drain, the successor finds no node while the task that it is to replace still runs.
func TestWaitingSuccessorDoesNotDegrade(t *testing.T) {
	s, successor := serviceWith(nil), running("new", 0, 0)
	successor.Status = api.TaskStatus{State: api.TaskState_PENDING, Err: "no suitable node"}
	tasks := []*api.Task{successor, running("new", 60, 0)}
	got, fast := Of(s, tasks, nil, time.Time{}), OfCounts(s, progress.ReplicasOf(s, slices.Values(tasks), nil))
	if got != Running || fast != Running {
		t.Errorf("the service is %q by its tasks, and %q by their numbers", got, fast)
	}
}

func TestStateBetweenExits(t *testing.T) {
	after := func(state api.TaskState, delay int64) []*api.Task {
		next, last := running("new", 0, 0), running("new", 0, 0)
		next.Spec.Restart = &api.RestartPolicy{Delay: &types.Duration{Seconds: delay}}
		next.DesiredState, next.Status.State = api.TaskState_READY, api.TaskState_READY
		last.DesiredState, last.Status.State = api.TaskState_SHUTDOWN, state
		return []*api.Task{next, last}
	}
	for name, c := range map[string]struct {
		tasks []*api.Task
		want  State
	}{
		"between two crashes":       {[]*api.Task{running("new", 10, 3)}, Crashing},
		"it has recovered":          {[]*api.Task{running("new", 60, 3)}, Running},
		"a single crash":            {[]*api.Task{running("new", 10, 1)}, Running},
		"periodic work":             {after(api.TaskState_COMPLETE, 3600), Scheduled},
		"periodic work that fails":  {after(api.TaskState_FAILED, 3600), Down},
		"a server that exits early": {after(api.TaskState_COMPLETE, 5), Down},
	} {
		s, at := serviceWith(nil), time.Unix(now, 0)
		outcome, _ := OfVersion(s, slices.Values(c.tasks), at)
		if got := Of(s, c.tasks, nil, at); got != c.want || (got == Crashing) != (outcome == api.VersionRecord_FAILED) {
			t.Errorf("%s: the state is %q, want %q; the outcome of the version is %v", name, got, c.want, outcome)
		}
	}
}
