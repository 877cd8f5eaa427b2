package dispatcher

import (
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// maxReportGap is how long an engine may take from the state RUNNING to COMPLETE, for a container that has ended already.
const maxReportGap = time.Second

// noteFailedHealthCheck records in t, which has a new status, if the engine has stopped its container because that never got healthy.
//
// An engine says so only if the program exits with an error. If it exits with 0, the engine reports RUNNING and then at once COMPLETE, as
// for a program that has done its work. The two differ only in how long the task was STARTING.
func noteFailedHealthCheck(tx *store.Tx, old, t *api.Task) {
	least, hasCheck := task.UnhealthyAfter(&t.Spec)
	if !hasCheck || t.JobIteration != nil {
		return
	}
	// Both times are the engine's, so a delayed report does not matter.
	inOldState := store.Time(t.Status.Timestamp).Sub(store.Time(old.Status.Timestamp))
	wasStarting := old.Status.State == api.TaskState_STARTING && old.Status.Timestamp != nil
	if wasStarting && (task.Running(t) || task.Complete(t)) {
		t.StartedLate = inOldState >= least
	}
	neverHealthy := task.Complete(t) && t.StartedLate && (wasStarting || inOldState < maxReportGap)
	if neverHealthy && !rules.IsAwaitedAsComplete(tx, t.ServiceAnnotations.Name) {
		taskreason.StoppedByHealthCheck().Set(&t.Status)
	}
}
