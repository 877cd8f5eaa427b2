package servicestate

import (
	"slices"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/verdict"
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
		judged, _ := verdict.Judge(s, verdict.Evidence{Tasks: c.tasks, Node: func(string) *api.Node { return nil }, Now: at})
		outcome := judged.State
		if got := Of(s, c.tasks, nil, at); got != c.want || (got == Crashing) != (outcome == api.Verdict_FAILED) {
			t.Errorf("%s: the state is %q, want %q; the outcome of the version is %v", name, got, c.want, outcome)
		}
	}
}

func TestCrashLoopKeepsOneState(t *testing.T) {
	inState := func(state api.TaskState, hasRun bool) []*api.Task {
		next, last := running("new", 1, 3), running("new", 9, 2)
		next.Status.State = state
		last.DesiredState, last.Status.State = api.TaskState_SHUTDOWN, api.TaskState_FAILED
		if !hasRun {
			last.RunningAt = nil
		}
		return []*api.Task{next, last}
	}

	s, at := serviceWith(nil), time.Unix(now, 0)
	for _, state := range []api.TaskState{
		api.TaskState_PENDING, api.TaskState_READY, api.TaskState_STARTING, api.TaskState_RUNNING, api.TaskState_FAILED,
	} {
		if got := Steady(s, inState(state, true), nil, at); got != Crashing {
			t.Errorf("while the next task is %v, the service is %q", state, got)
		}
	}
	if got := Steady(s, inState(api.TaskState_STARTING, false), nil, at); got != Down {
		t.Errorf("a service whose tasks never run is %q", got)
	}
	if got := Of(s, inState(api.TaskState_READY, true), nil, at); got != Down {
		t.Errorf("the metrics get %q", got)
	}
}
