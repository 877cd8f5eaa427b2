package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

const (
	// massOutageDelay is how long tasks stay where they are if most nodes went down at about the same time. It is then more likely that the
	// managers are cut off than that all these nodes have failed.
	massOutageDelay = time.Minute
	// noticeDelay is how long it takes to see a mass outage, since the nodes' heartbeats come at different times.
	noticeDelay = 5 * time.Second
	// orphanDelay is how long a node may be down before its tasks are given up, so that others can have their addresses. It is Swarm's.
	orphanDelay = 24 * time.Hour
)

// advanceUnreachable handles a slot whose node is down. Nobody knows whether its container runs.
func (r *reconciler) advanceUnreachable(s *slot) {
	t := s.current
	switch {
	case r.boundToNode(t), r.expectsNodesBack() && !r.isLost(t.node):
		t.SlotState.Wait = api.SlotState_NODE_DOWN
	case task.Running(t.Task):
		r.beginHandover(s, "")
	default:
		r.replace(s, "its node is down")
	}
}

// expectsNodesBack reports whether the service waits longer than usual for nodes. Otherwise successors are prepared while it waits.
func (r *reconciler) expectsNodesBack() bool {
	return r.spec.NodeLoss.GetDelay() != nil || r.massOutage()
}

// boundToNode reports whether a task waits for its node, however long that is down.
func (r *reconciler) boundToNode(t *instance) bool {
	sticks := r.spec.Sticky && r.homeOf(t) == t.NodeID
	runsOnce := condition(t) == api.RestartPolicy_NONE && !t.outdated
	return r.isGlobal() || sticks || t.mayRun() && (r.exclusive() || runsOnce)
}

func (r *reconciler) fateOnLostNode(incumbent, successor *instance) fate {
	if r.downFor(incumbent.node, orphanDelay) && !r.exclusive() && r.isLost(incumbent.node) && task.Assigned(successor.Task) {
		return stops
	}
	if tookOver(successor) && !r.hasTheData(incumbent) {
		return stops // its engine stops it as soon as it is back
	}
	// A drain or a move had begun before the node fell silent.
	if r.boundToNode(incumbent) && !successor.mayRun() && !tookOver(successor) {
		return reinstated
	}
	return stays
}

// isLost reports whether a node has been down for so long that its tasks may start elsewhere. Who drains it says so.
func (r *reconciler) isLost(n *api.Node) bool { return isDrained(n) || r.downFor(n, r.lossDelay()) }

func (r *reconciler) downFor(n *api.Node, d time.Duration) bool {
	return isDown(n) && r.reached(store.Time(n.Status.Since).Add(d))
}

func (r *reconciler) lossDelay() time.Duration {
	switch {
	case r.spec.NodeLoss.GetDelay() != nil:
		return duration(r.spec.NodeLoss.Delay)
	case r.massOutage():
		return massOutageDelay
	}
	return min(noticeDelay, duration(r.spec.Task.Restart.Delay)) // never later than Swarm, which waits for the restart delay
}

// findMassOutage reports whether most engines went down a short while ago.
func (r *reconciler) findMassOutage() bool {
	gone, left := 0, 0
	for _, n := range r.Cluster.Workers() {
		switch {
		case n.Status.State == api.NodeStatus_READY:
			left++
		case isDown(n) && r.Now.Sub(store.Time(n.Status.Since)) < 2*massOutageDelay:
			gone++
		}
	}
	outage := gone > 1 && gone > left
	r.watchesNodes = r.watchesNodes || outage
	return outage
}
