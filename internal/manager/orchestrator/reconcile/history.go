package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// maxAttemptsKept bounds how far the restart policy raises the history limit.
const maxAttemptsKept = 100

// history is the part of stage 7 that deletes the tasks which no longer count.
type history struct {
	spec           *serviceSpec
	rollout        *rollout
	limit          int // see Input.HistoryLimit
	serviceRemoved bool
	clock          clock
}

// prune deletes the tasks of a slot that were removed, and those beyond the history limit.
func (h history) prune(s *slot) {
	var ended []*draft
	room := h.tasksPerSlot()
	for _, t := range s.tasks {
		h.orphan(t)
		// A task stays while an engine has it: it holds addresses, and its successor waits for it.
		engineHasIt := task.OnNode(t.Task) && t.node != nil
		switch {
		case task.Current(t.Task), engineHasIt:
			room-- // as in Swarm, these count against the limit
		case t.DesiredState == api.TaskState_REMOVE:
			t.deleted = true
		default:
			ended = append(ended, t)
		}
	}
	if h.limit < 0 {
		return
	}

	// Only the last rejected task shows why the slot has returned to the old spec. Unlike a paused update, a paused rollback would
	// otherwise give the slot the rejected spec again.
	offersSpec := h.rollout.active || (h.rollout.paused && h.rollout.rollback)
	if s.current != nil && s.current.lacksSuccessor && offersSpec {
		if i := slices.IndexFunc(ended, func(t *draft) bool { return t.wasRejectedWith(&h.spec.Task) }); i >= 0 {
			ended, room = slices.Delete(ended, i, i+1), room-1
		}
	}

	kept := min(len(ended), max(room, h.needed(s)))
	for _, t := range ended[kept:] {
		t.deleted = true
	}
}

// tasksPerSlot returns how many tasks a slot keeps. As in Swarm, the logs of all attempts to restart it stay available.
func (h history) tasksPerSlot() int {
	attempts := count(h.spec.Task.Restart.GetMaxAttempts())
	if attempts == 0 || h.limit <= 0 {
		return h.limit
	}
	return max(h.limit, min(attempts, maxAttemptsKept)+1)
}

// needed returns how many ended tasks a slot keeps whatever the limit is, because a rule reads them.
func (h history) needed(s *slot) int {
	awaitsNode := s.current != nil && !task.Assigned(s.current.Task)
	switch {
	case s.current != nil && task.Parked(s.current.Task):
		// One task has the logs and the anonymous volumes, and shows a later update which spec has run.
		return 1
	case len(h.spec.DependsOn) > 0:
		// One task shows that the service has started before.
		return 1
	case awaitsNode && h.rollout.active && h.rollout.config.ProgressDeadline != nil:
		// One task shows whether the slot has lost its node to a drain, which the progress deadline does not count.
		return 1
	}
	return 0
}

// orphan gives up a task that was told to stop, on a node that has been down for a day.
func (h history) orphan(t *draft) {
	isStopping := !task.Wanted(t.Task) && !task.Ended(t.Task)
	if !isStopping || !h.clock.downFor(t.node, OrphanDelay) {
		return
	}
	// With replace-after never, nothing may start until the task has reported its end, so it must not look ended. Nor must a task that may
	// still write to its volumes.
	exclusive := h.spec.exclusive() || h.serviceRemoved && t.SlotState.Exclusive
	if exclusive || task.HoldsVolumes(t.Task) || t.SlotState.Home == t.NodeID {
		return
	}
	t.Status.State, t.Status.Message, t.Status.Err = api.TaskState_ORPHANED, "given up", "its node has been down for a day"
	t.Status.Reason, t.EndedAt = nil, h.clock.timestamp()
}
