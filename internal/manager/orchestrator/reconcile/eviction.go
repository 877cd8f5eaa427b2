package reconcile

import (
	"slices"

	"holdfast/api"
)

// evictions knows which tasks must leave their nodes at once, without waiting for a successor or for their turn.
type evictions struct {
	spec    *serviceSpec
	rollout *rollout
	homes   *homes
	clock   clock
	cluster Cluster
}

// reason returns why a task is evicted, or "" if it may stay.
func (e *evictions) reason(t *draft) string {
	switch {
	case t.NodeID == "":
		return ""
	case t.node == nil:
		return "its node was removed"
	case isDrained(t.node) && !e.outlastsDrain(t):
		return "its node is drained"
	case slices.ContainsFunc(t.Volumes, func(a *api.VolumeAttachment) bool { return e.cluster.IsVolumeDrained(a.GetID()) }):
		return "its volume is drained"
	case e.violatesConstraints(t):
		return "its node no longer meets the constraints"
	case e.yields(t):
		return "its volume is being copied"
	}
	return ""
}

// outlastsDrain reports whether a task may stay on its drained node for now.
func (e *evictions) outlastsDrain(t *draft) bool {
	hasDeadline := t.node.Spec.Drain.GetDeadline() != nil
	if hasDeadline && e.clock.passed(drainDeadline(t.node)) {
		return false
	}
	if e.spec.isJob() {
		// A job stays until it is done. But without a deadline, one that can be repeated starts over elsewhere, since it may take hours.
		return e.spec.mustNotRepeat(t) || t.runs() && hasDeadline
	}
	if drain := t.node.Spec.Drain; (drain.GetEvict() || drain.GetStopBoundTasks()) && e.homes.isAtHome(t) {
		return false
	}
	// A replicated task stays until a successor takes over. The drainer begins that handover.
	return t.runs() && e.spec.GetReplicated() != nil && !e.endsForGood(t)
}

// endsForGood reports whether a task that has to leave its node gets no successor. As in Swarm, a task with the restart condition none does
// not run a second time.
func (e *evictions) endsForGood(t *draft) bool {
	hasHadItsRun := e.rollout.runsOnce(t) && t.mayHaveStarted()
	// Only ctl's drain moves such a task, because that promises to stop nothing that has no successor.
	drainMovesIt := isDrained(t.node) && t.node.Spec.Drain != nil && !t.node.Spec.Drain.Evict
	return hasHadItsRun && !drainMovesIt && !e.yields(t) && !e.spec.isGlobal()
}

// yields reports whether a task stops only while its volume is copied. The start gate keeps its successor waiting for that long.
func (e *evictions) yields(t *draft) bool {
	return !e.spec.isJob() && t.mayRun() && e.cluster.MustYield(t.Task)
}

// violatesConstraints reports whether a task's node has changed, so that it no longer fits. That is no rolling update, and must not be able
// to roll the service back.
func (e *evictions) violatesConstraints(t *draft) bool {
	// As in Swarm, a paused node keeps its tasks.
	active := t.node.Spec.Availability == api.NodeSpec_ACTIVE && !isDown(t.node)
	finishesJob := e.spec.isJob() && t.mayRun()
	if !active || finishesJob {
		return false
	}
	// If the node fails only the service's new placement, the task is outdated, and waits for its turn.
	return e.cluster.Evicts(t.node, t.placement()) && e.cluster.Evicts(t.node, e.spec.Task.Placement)
}
