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
