package reconcile

import (
	"math"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// prune deletes the tasks of a slot that were removed, and those beyond the history limit. A task stays while an engine has it: it holds
// addresses, and its successor waits for it.
func (r *reconciler) prune(s *slot) {
	keep := r.historyLimit()
	for _, t := range s.tasks {
		r.orphan(t)
		switch {
		case task.Current(t.Task), task.OnNode(t.Task) && t.node != nil:
		case t.DesiredState == api.TaskState_REMOVE, keep == 0:
			t.deleted = true
		default:
			keep--
		}
	}
}

func (r *reconciler) historyLimit() uint64 {
	if r.HistoryLimit < 0 {
		return math.MaxUint64
	}
	keep := uint64(max(0, r.HistoryLimit-1)) // as in Swarm, the limit includes the current task
	if len(r.spec.DependsOn) > 0 {           // one task shows that the service has started before
		keep = max(keep, 1)
	}
	if r.oldFormat() { // the next leader counts the attempts in the history
		keep = max(keep, r.spec.Task.Restart.GetMaxAttempts())
	}
	return keep
}

// orphan gives up a task that was told to stop, on a node that has been down for a day.
func (r *reconciler) orphan(t *instance) {
	exclusive := r.exclusive() || r.Service == nil && t.SlotState.Exclusive
	if task.Wanted(t.Task) || task.Ended(t.Task) || exclusive || !r.downFor(t.node, orphanDelay) {
		return
	}
	t.Status.State, t.Status.Message, t.Status.Err = api.TaskState_ORPHANED, "given up", "its node has been down for a day"
	t.EndedAt = store.Timestamp(r.Now)
}
