package dockerapi

import (
	"testing"

	"holdfast/api"
)

func TestSlotsOfAwaitedTasks(t *testing.T) {
	run := &api.Version{Index: 1}
	for name, c := range map[string]struct {
		task *api.Task
		want int
	}{
		"service":        {&api.Task{Slot: 1}, 1},
		"replicated job": {&api.Task{Slot: 1, JobIteration: run}, 0},
		"global job":     {&api.Task{JobIteration: run}, 0},
		"in format 2":    {&api.Task{Slot: 1, JobIteration: run, DesiredState: api.TaskState_COMPLETE}, 0},
	} {
		shown := shownTask(c.task)
		countSlotsFromZero(&shown)
		if got := shown.Slot; got != c.want {
			t.Errorf("%s: slot %d, want %d", name, got, c.want)
		}
	}
}
