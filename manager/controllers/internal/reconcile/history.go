package reconcile

import (
	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// prune deletes the tasks of a slot that were removed, and those beyond the history limit. A task stays while an engine has it: it holds
// addresses, and its successor waits for it.
func (r *reconciler) prune(s *slot) {
	var history []*instance
	room := r.historyLimit()
	for _, t := range s.tasks {
		r.orphan(t)
		switch {
		case task.Current(t.Task), task.OnNode(t.Task) && t.node != nil:
			room-- // as in Swarm, these count against the limit
		case t.DesiredState == api.TaskState_REMOVE:
			t.deleted = true
		default:
			history = append(history, t)
		}
	}
	if r.HistoryLimit < 0 {
		return
	}
	for _, t := range history[min(len(history), max(room, r.neededHistory(s))):] {
		t.deleted = true
	}
}

// maxAttemptsKept bounds how far the restart policy raises the history limit.
const maxAttemptsKept = 100

// historyLimit returns how many tasks a slot keeps. As in Swarm, the logs of all attempts to restart it stay available.
func (r *reconciler) historyLimit() int {
	attempts := count(r.spec.Task.Restart.GetMaxAttempts())
	if attempts == 0 || r.HistoryLimit <= 0 {
		return r.HistoryLimit
	}
	return max(r.HistoryLimit, min(attempts, maxAttemptsKept)+1)
}

// neededHistory returns how many ended tasks a slot keeps whatever the limit is.
func (r *reconciler) neededHistory(s *slot) (n int) {
	awaitsNode := s.current != nil && !task.Assigned(s.current.Task)
	// One task shows whether the slot has lost its node to a drain, which the progress deadline does not count.
	if u := r.update(); awaitsNode && u.active && u.config.ProgressDeadline != nil {
		n = 1
	}
	if len(r.spec.DependsOn) > 0 { // one task shows that the service has started before
		n = 1
	}
	if r.oldFormat() { // the next leader counts the attempts in the history, and the scheduler looks for the home there
		n = max(1, count(r.spec.Task.Restart.GetMaxAttempts()))
	}
	return n
}

// orphan gives up a task that was told to stop, on a node that has been down for a day.
func (r *reconciler) orphan(t *instance) {
	// With replace-after never, nothing may start until the task has reported its end, so it must not look ended.
	exclusive := r.exclusive() || r.Service == nil && t.SlotState.Exclusive
	exclusive = exclusive || task.HoldsVolumes(t.Task) // it may still write to them
	if task.Wanted(t.Task) || task.Ended(t.Task) || exclusive || !r.downFor(t.node, OrphanDelay) {
		return
	}
	t.Status.State, t.Status.Message, t.Status.Err = api.TaskState_ORPHANED, "given up", "its node has been down for a day"
	t.EndedAt = store.Timestamp(r.Now)
}
