package reconcile

import (
	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// leftNode says why a task of a global service is stopped.
const leftNode = "the node is no longer eligible for the service"

// scaleGlobal keeps one slot on each node that fits. It returns those that have a current task.
func (r *reconciler) scaleGlobal() []*slot {
	r.watchesNodes = true
	known := make(map[string]*slot, len(r.slots))
	for _, s := range r.slots {
		known[s.NodeID] = s
		n := r.Cluster.Node(s.NodeID)
		s.frozen = !takesTasks(n) || !r.Cluster.Matches(n, r.spec.Task.Placement)
		switch {
		case n == nil && !r.isJob():
			r.removeAll(s)
		case s.current != nil && r.mustLeave(s.current):
			r.leave(s)
		}
	}
	for _, n := range r.Cluster.Workers() {
		s := known[n.ID]
		joinedAfterRun := r.isJob() && store.Time(n.Meta.CreatedAt).After(store.Time(r.service.JobStatus.GetLastExecution()))
		hasTask := s != nil && s.current != nil
		if hasTask || joinedAfterRun || !r.fitsAddedSlot(n) {
			continue
		}
		if s == nil {
			s = r.addSlot(task.Slot{NodeID: n.ID})
		}
		r.occupy(s)
	}
	return r.occupied()
}

// fitsAddedSlot reports whether a node gets a task of a global service.
func (r *reconciler) fitsAddedSlot(n *api.Node) bool {
	if !takesTasks(n) || !r.Cluster.Matches(n, r.spec.Task.Placement) {
		return false
	}
	// A node that only the new spec allows waits until the update goes on.
	next := r.forAddedSlot()
	return !next.earlier || r.Cluster.Matches(n, next.spec.Placement)
}

func takesTasks(n *api.Node) bool {
	return n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
}

// mustLeave reports whether a global task's node no longer belongs to the service. No successor could take over, so nothing is paced.
func (r *reconciler) mustLeave(t *instance) bool {
	return r.displacement(t) != "" || !r.mustNotRepeat(t) && r.Cluster.Evicts(t.node, r.spec.Task.Placement)
}

// leave stops the tasks of a global slot.
func (r *reconciler) leave(s *slot) {
	t := s.current
	for _, other := range s.tasks {
		if other != t {
			r.stop(other, leftNode)
		}
	}
	switch {
	case t.SlotState.Final: // it stays ended if the node fits again
	case task.Ended(t.Task) && (r.isJob() || !r.mayRestart(t)):
		r.finish(t)
	case r.isJob(): // the run must not wait for it
		r.abort(t, leftNode)
	default:
		r.stop(t, leftNode)
		s.current = nil
	}
}
