package reconcile

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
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
		r.advanceDisplaced(s)
	case phaseEnded:
		r.restart(s)
	case phaseFinal:
		r.advanceFinal(s)
	}
}

func (r *reconciler) advanceDisplaced(s *slot) {
	t := s.current
	if r.endsWhenDisplaced(t) {
		r.abort(t, r.displacement(t))
		return
	}
	r.replace(s, r.displacement(t))
}

// endsWhenDisplaced reports whether a task that has to leave its node gets no successor. As in Swarm, a task with the restart condition
// none does not run a second time. Only ctl's drain moves it, because that promises to stop nothing that has no successor.
func (r *reconciler) endsWhenDisplaced(t *instance) bool {
	drainMovesIt := isDrained(t.node) && t.node.Spec.Drain != nil && !t.node.Spec.Drain.Evict
	return r.runsOnce(t) && t.mayHaveStarted() && !r.isGlobal() && !drainMovesIt && !r.oldFormat()
}

func (r *reconciler) advanceFinal(s *slot) {
	t, u := s.current, r.update()
	if task.Ended(t.Task) {
		r.finish(t) // format 1 has left its desired state as it was
	}
	// A slot that has given up gets a new spec at once. One that has done its work waits for its turn, as in Swarm.
	waitsForItsTurn := task.Complete(t.Task) && !u.rollback
	if s.needsUpdate() && !u.paused && !r.withholdsSpec() && !waitsForItsTurn {
		r.replace(s, "")
	}
}

func (r *reconciler) advanceUnstarted(s *slot) {
	t := s.current
	// A task that was to move has its node before it is assigned. If the one that it was to replace is gone, any node will do.
	strandedMove := !r.isGlobal() && t.NodeID != "" && task.Unplaced(t.Task)
	switch {
	case s.needsUpdate() && !r.keepsSpec(t):
		r.replace(s, whyUpdated) // it serves nobody, so it need not wait for its turn
	case strandedMove:
		r.replace(s, "its node does not have enough capacity")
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
	case slices.ContainsFunc(t.Volumes, func(a *api.VolumeAttachment) bool { return r.Cluster.IsVolumeDrained(a.GetID()) }):
		return "its volume is drained"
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

// missedStartDeadline reports whether a node takes longer to prepare a task than the service allows, as in a pull that hangs.
func (r *reconciler) missedStartDeadline(t *instance) bool {
	deadline, applies := r.startDeadline(t)
	return applies && r.passed(deadline)
}

// startDeadline returns when a task that is being prepared must be ready.
func (r *reconciler) startDeadline(t *instance) (deadline time.Time, applies bool) {
	limit := duration(r.spec.StartDeadline)
	preparing := task.Assigned(t.Task) && t.Status.State <= api.TaskState_PREPARING && t.node != nil
	if limit == 0 || !preparing {
		return deadline, false
	}
	assigned := store.Time(cmp.Or(t.AssignedAt, t.Meta.UpdatedAt)) // format 1 has no AssignedAt
	// After an election or an outage of the node, its report may still be on the way.
	return latest(assigned.Add(limit), r.heardSince(t.node).Add(min(limit, reportMargin))), true
}
