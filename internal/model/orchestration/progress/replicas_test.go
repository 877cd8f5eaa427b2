package progress

import (
	"slices"
	"testing"

	"holdfast/api"
)

func TestCompletionsNeverExceedTheTotal(t *testing.T) {
	for name, c := range map[string]struct {
		outcome       api.JobRun_Outcome
		tasks, wanted uint64
	}{
		"one of two":           {api.JobRun_RUNNING, 1, 1},
		"scaled down":          {api.JobRun_RUNNING, 3, 2},
		"scaled down later":    {api.JobRun_COMPLETE, 3, 2},
		"rolled back, not run": {api.JobRun_COMPLETE, 0, 2},
	} {
		run := &api.Version{Index: 1}
		s := &api.Service{
			Spec:      api.ServiceSpec{Mode: &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{TotalCompletions: 2}}},
			JobStatus: &api.JobStatus{JobIteration: run}, JobRuns: []*api.JobRun{{Iteration: run, Outcome: c.outcome}},
		}
		var tasks []*api.Task
		for range c.tasks {
			tasks = append(tasks, &api.Task{JobIteration: run, Status: api.TaskStatus{State: api.TaskState_COMPLETE}})
		}
		if got := ReplicasOf(s, slices.Values(tasks), nil).Completed; got != c.wanted {
			t.Errorf("%s: %d tasks are shown as completed, want %d", name, got, c.wanted)
		}
	}
}

func TestPreparedSuccessorOfAGlobalTask(t *testing.T) {
	s := &api.Service{Spec: api.ServiceSpec{Mode: &api.ServiceSpec_Global{Global: &api.GlobalService{}}}}
	nodes := map[string]*api.Node{"a": {Status: api.NodeStatus{State: api.NodeStatus_READY}}}
	tasks := []*api.Task{
		{
			ID: "new", NodeID: "a", DesiredState: api.TaskState_READY, SlotState: &api.SlotState{Wait: api.SlotState_PLACEMENT, Replaces: "old"},
			Status: api.TaskStatus{State: api.TaskState_PREPARING},
		},
		{
			ID: "old", NodeID: "a", DesiredState: api.TaskState_RUNNING, Spec: api.TaskSpec{ForceUpdate: 1},
			Status: api.TaskStatus{State: api.TaskState_RUNNING},
		},
	}
	want := []string{
		"1 of 1 tasks are running",
		"1 task is preparing, waiting for the image and the container, before the previous task is stopped.",
		"1 task still runs the previous version.",
	}
	if got := Explain(s, tasks, nodes); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if got := Of(s, tasks, nodes).String(); got != "0 out of 1 tasks" {
		t.Errorf("got %s", got)
	}
}
