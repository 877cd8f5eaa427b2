package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// leftNode says why a task of a global service is stopped. It also describes any task of a job that was stopped on its node.
const leftNode = "the node is no longer eligible for the service"

// global is stage 3 for a service or job that has one slot on each node that fits.
type global struct {
	spec      *serviceSpec
	rollout   *rollout
	templates *templates
	evictions *evictions
	runBegan  time.Time // for a job
	clock     clock
	cluster   Cluster
}

// leaveNodes freezes the slots whose nodes take no new task, and stops the tasks on nodes that no longer belong to the service. No
// successor could take over from such a task, so this is not paced.
func (g global) leaveNodes(slots []*slot, e *editor) {
	for _, s := range slots {
		n := g.cluster.Node(s.NodeID)
		s.outgoing = g.awaitsPromotion(s)
		s.frozen = !g.fits(n)
		if s.outgoing { // it is restarted with the spec that it has
			s.frozen = !takesTasks(n)
		}
		switch {
		case n == nil && !g.spec.isJob(): // a job keeps the slot of a removed node, since it counts for the outcome of the run
			s.vacate(g.clock)
		case s.current != nil && g.mustLeave(s):
			g.leave(s, e)
		}
	}
}

// fits reports whether a node may get a new task with the present spec.
func (g global) fits(n *api.Node) bool {
	return takesTasks(n) && g.cluster.Matches(n, g.spec.Task.Placement)
}

// awaitsPromotion reports whether a new constraint excludes the node of a slot, but has canaries that are not promoted yet. A mistyped
// constraint would otherwise stop all tasks at once.
func (g global) awaitsPromotion(s *slot) bool {
	t := s.current
	aboutToBegin := g.rollout.status == nil && g.rollout.config.GetCanary() > 0 // stage 4 comes after this one
	if t == nil || !t.outdated || t.node == nil || !aboutToBegin && !g.rollout.unpromoted {
		return false
	}
	return g.cluster.Evicts(t.node, g.spec.Task.Placement)
}

// mustLeave reports whether a task's node no longer belongs to the service.
func (g global) mustLeave(s *slot) bool {
	t := s.current
	if g.evictions.reason(t) != "" {
		return true
	}
	// A new placement evicts the task, too. A job that must not run twice finishes its work.
	return !s.outgoing && !g.spec.mustNotRepeat(t) && g.cluster.Evicts(t.node, g.spec.Task.Placement)
}

// leave stops the tasks of a slot.
func (g global) leave(s *slot, e *editor) {
	t := s.current
	s.stopAllBut(t, leftNode, g.clock)
	switch {
	case t.SlotState.Final: // it stays ended if the node fits again
	case task.Ended(t.Task) && (g.spec.isJob() || !g.spec.mayRestart(t)):
		e.finish(t)
	case g.spec.isJob(): // the run must not wait for it
		t.abort(leftNode, g.clock)
	default: // the slot is vacant, and is filled if the node fits again
		t.stop(leftNode, g.clock)
		s.current = nil
	}
}

// vacancies returns the slots that should have a task, and have none. It changes nothing.
func (g global) vacancies(table *slotTable) (vacant []task.Slot) {
	known := table.index()
	for _, n := range g.cluster.Workers() {
		at := task.Slot{NodeID: n.ID}
		hasTask := known[at] != nil && known[at].current != nil
		joinedAfterRunBegan := g.spec.isJob() && store.Time(n.Meta.CreatedAt).After(g.runBegan)
		if hasTask || joinedAfterRunBegan || !g.fits(n) {
			continue
		}
		// While the rollout is held up, the task gets the earlier spec. A node that only the new spec allows waits until it goes on.
		next := g.templates.forAddedSlot()
		if !next.earlier || g.cluster.Matches(n, next.spec.Placement) {
			vacant = append(vacant, at)
		}
	}
	return vacant
}
