package dispatcher

import (
	"time"

	"holdfast/api"
	"holdfast/internal/orchestration/task"
	"holdfast/manager/state/store"
)

// noteEnd records in t, whose end is reported now, when it has ended.
//
// That is the time of the report, unless the delay of the report would hide that the task has exited too soon. After an outage, a server
// that has quit at once would look like a program that has done its work, and its update would go on.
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
