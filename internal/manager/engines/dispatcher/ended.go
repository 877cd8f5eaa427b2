package dispatcher

import (
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// noteEnd sets t.EndedAt, usually to the time of the report.
//
// After an outage, reports arrive late. A server that quit at once would then seem to have done its work, and its update would go on. The
// end of such a task is therefore computed from the engine's timestamps.
func noteEnd(old, t *api.Task, now time.Time) {
	t.EndedAt = store.Timestamp(now)
	hasEngineTimes := task.Running(old) && old.Status.Timestamp != nil && t.Status.Timestamp != nil
	if !hasEngineTimes || task.ExitedTooSoon(t) {
		return
	}

	// The engine's clock may be off, so only the difference counts. The old status is no newer than the task that has it.
	inOldState := store.Time(t.Status.Timestamp).Sub(store.Time(old.Status.Timestamp))
	byEngine := *t
	byEngine.EndedAt = store.Timestamp(store.Time(old.Meta.UpdatedAt).Add(inOldState))
	if inOldState >= 0 && task.ExitedTooSoon(&byEngine) {
		t.EndedAt = byEngine.EndedAt
	}
}
