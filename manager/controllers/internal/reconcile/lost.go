package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

const (
	// massOutageDelay is how long tasks stay where they are if most nodes went down at about the same time. It is then more likely that the
	// managers are cut off than that all these nodes have failed.
	massOutageDelay = time.Minute
	// massOutageSpread is the most time between the first and the last of these nodes.
	massOutageSpread = 30 * time.Second
	// noticeDelay is how long it takes to see a mass outage, since the nodes' heartbeats come at different times.
	noticeDelay = 5 * time.Second
	// OrphanDelay is how long a node may be down before its tasks are given up, so that others can have their addresses. It is Swarm's.
	OrphanDelay = 24 * time.Hour
)

// advanceUnreachable handles a slot whose node is down. Nobody knows whether its container runs.
func (r *reconciler) advanceUnreachable(s *slot) {
	t := s.current
	switch {
	case r.boundToNode(t) && len(t.Networks) > 0 && !r.isJob() && !r.exclusive() && r.goneForGood(t.node):
		r.giveUp(s)
	case r.boundToNode(t), r.expectsNodesBack() && !r.isLost(t.node):
		t.SlotState.Wait = api.SlotState_NODE_DOWN
	case task.Running(t.Task):
		r.beginHandover(s, "")
	default:
		r.replace(s, "its node is down")
	}
}

// goneForGood reports whether a node has been down for so long that its tasks must release their addresses.
func (r *reconciler) goneForGood(n *api.Node) bool { return r.downFor(n, OrphanDelay) && r.isLost(n) }

// giveUp stops a task that has waited for its node in vain. The slot goes on waiting, without an address.
func (r *reconciler) giveUp(s *slot) {
	const why = "its node is down"
	if t := s.current; condition(t) == api.RestartPolicy_NONE && t.mayRun() && !t.outdated {
		r.abort(t, why)
		return
	}
	r.replace(s, why)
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
	// If there is no node for its successor, it may as well go on when its own is back, unless it holds addresses.
	if !r.exclusive() && r.goneForGood(incumbent.node) && (task.Assigned(successor.Task) || len(incumbent.Networks) > 0) {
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

// findMassOutage reports whether most engines went down together, a short while ago. Nodes that fail one after another are no such case.
func (r *reconciler) findMassOutage() bool {
	var gone []time.Time
	left := 0
	for _, n := range r.Cluster.Workers() {
		switch since := store.Time(n.Status.Since); {
		case n.Status.State == api.NodeStatus_READY:
			left++
		case isDown(n) && r.Now.Sub(since) < 2*massOutageDelay:
			gone = append(gone, since)
		}
	}
	slices.SortFunc(gone, time.Time.Compare)
	most := max(left+1, 2)
	for last := most - 1; last < len(gone); last++ {
		if gone[last].Sub(gone[last-most+1]) <= massOutageSpread {
			r.watchesNodes = true
			return true
		}
	}
	return false
}
