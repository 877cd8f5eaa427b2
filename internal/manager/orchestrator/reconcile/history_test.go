package reconcile

import (
	"testing"

	"holdfast/api"
)

// Without the rejected task, the slot would try the same spec again at once, without an end.
func TestHistoryKeepsTheReasonForAnOldSpec(t *testing.T) {
	during := func(state api.UpdateStatus_UpdateState) scene {
		rejected := func(f *fixture) { f.task("t1").Status.State, f.task("t1").RunningAt = api.TaskState_REJECTED, nil }
		noHistory := func(f *fixture) { f.HistoryLimit = 1 }
		return scene{"1@a failed stopped, 1@a starting old", nil, with{rollingOut(state), rejected, noHistory}}
	}
	runStage(t, []stageCase[bool]{
		{"an update", during(api.UpdateStatus_UPDATING), true},
		{"a rollback", during(api.UpdateStatus_ROLLBACK_STARTED), true},
		{"a paused rollback", during(api.UpdateStatus_ROLLBACK_PAUSED), true},
		{"a paused update keeps the old spec anyway", during(api.UpdateStatus_PAUSED), false},
	}, func(p *pass) bool {
		s := p.slots.all[0]
		p.collector().history.prune(s)
		return !s.tasks[1].deleted
	})
}
