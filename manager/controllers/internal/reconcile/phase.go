package reconcile

import (
	"cmp"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/controllers/internal/placement"
	"holdfast/manager/state/store"
)

// phase is the state of a slot that has a current task. A slot is in exactly one, and each has its own transitions.
type phase int

const (
	phaseHeld        phase = iota // the task is being prepared, and may not start yet
	phaseStarting                 // it may start, and does not run yet
	phaseRunning                  // it runs
	phaseUnreachable              // its node is down
	phaseDisplaced                // its node must give it up now
	phaseEnded                    // it has ended, and the restart policy has not been applied yet
	phaseFinal                    // it has ended for good
)

// phaseOf classifies a slot. What is certain counts first: that a task has ended, then what became of its node, then its last report.
func (r *reconciler) phaseOf(s *slot) phase {
	switch t := s.current; {
	case t.SlotState.Final:
		return phaseFinal
	case task.Ended(t.Task):
		return phaseEnded
	case r.displacement(t) != "":
		return phaseDisplaced
	case isDown(t.node):
		return phaseUnreachable
	case task.Held(t.Task):
		return phaseHeld
	case task.Running(t.Task):
		return phaseRunning
	}
	return phaseStarting
}

// advance makes the transitions that a slot can make alone. Those that take a working task away are paced over all slots: see drain,
// continueUpdate and rebalance.
func (r *reconciler) advance(s *slot) {
	switch t := s.current; r.phaseOf(s) {
	case phaseHeld, phaseStarting:
		r.advanceUnstarted(s)
	case phaseRunning:
		t.SlotState.Wait = api.SlotState_NOTHING
	case phaseUnreachable:
		r.advanceUnreachable(s)
	case phaseDisplaced:
		r.replace(s, r.displacement(t))
	case phaseEnded:
		r.restart(s)
	case phaseFinal:
		if task.Ended(t.Task) {
			r.finish(t) // format 1 has left its desired state as it was
		}
		// A slot that has given up gets a new spec at once. One that has done its work waits for its turn, as in Swarm.
		if u := r.update(); s.needsUpdate() && !u.paused && (u.rollback || !task.Complete(t.Task)) {
			r.replace(s, "")
		}
	}
}

func (r *reconciler) advanceUnstarted(s *slot) {
	t := s.current
	// A task that was to move has its node before it is assigned. If the one that it was to replace is gone, any node will do.
	strandedMove := !r.isGlobal() && t.NodeID != "" && task.Unplaced(t.Task)
	switch {
	case t.outdated && !s.frozen:
		r.replace(s, "the service was updated") // it serves nobody, so it need not wait for its turn
	case strandedMove:
		r.replace(s, "its node has no room")
	case r.missedStartDeadline(t):
		r.replace(s, "its node did not start it")
	case task.Held(t.Task):
		r.release(s)
	default:
		t.SlotState.Wait = api.SlotState_NOTHING
	}
}

// displacement returns why a task must leave its node without waiting for a successor, or "".
func (r *reconciler) displacement(t *instance) string {
	switch {
	case t.NodeID == "":
		return ""
	case t.node == nil:
		return "its node was removed"
	case isDrained(t.node) && !r.outlastsDrain(t):
		return "its node is drained"
	case r.violatesConstraints(t):
		return "its node no longer meets the constraints"
	}
	return ""
}

// violatesConstraints reports whether a task's node has changed, so that it no longer fits. That is no rolling update, and must not be able
// to roll the service back. As in Swarm, a paused node keeps its tasks.
func (r *reconciler) violatesConstraints(t *instance) bool {
	active := t.node.Spec.Availability == api.NodeSpec_ACTIVE && !isDown(t.node)
	finishesJob := r.isJob() && t.mayRun()
	return active && !finishesJob && r.Cluster.Evicts(t.node, t.placement()) && r.Cluster.Evicts(t.node, r.spec.Task.Placement)
}

// missedStartDeadline reports whether a node takes too long to prepare a task. A pull that hangs would hold the slot for ever.
func (r *reconciler) missedStartDeadline(t *instance) bool {
	limit := placement.DefaultStartDeadline
	if r.spec.StartDeadline != nil {
		limit = duration(r.spec.StartDeadline)
	}
	preparing := task.Assigned(t.Task) && t.Status.State <= api.TaskState_PREPARING
	if limit == 0 || !preparing {
		return false
	}
	assigned := store.Time(cmp.Or(t.AssignedAt, t.Meta.UpdatedAt)) // format 1 has no AssignedAt
	return r.reached(latest(assigned.Add(limit), r.heardSince(t.node).Add(min(limit, reportMargin))))
}
