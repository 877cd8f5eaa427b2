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
	bound, holdsAddresses := r.boundToNode(t), len(t.Networks) > 0
	mayBeGivenUp := bound && holdsAddresses && !r.isJob() && !r.exclusive()
	switch {
	case mayBeGivenUp && r.goneForGood(t.node):
		r.giveUp(s)
	case bound, r.expectsNodesBack() && !r.isLost(t.node):
		t.SlotState.Wait = api.SlotState_NODE_DOWN
	case task.Running(t.Task): // if the node is back before the successor runs, no container restarts
		r.beginHandover(s, r.successorOf(t), "")
	default:
		r.replace(s, "its node is down")
	}
}

// goneForGood reports whether a node has been down for so long that its tasks must release their addresses.
func (r *reconciler) goneForGood(n *api.Node) bool { return r.downFor(n, OrphanDelay) && r.isLost(n) }

// giveUp stops a task that has waited for its node in vain. The slot goes on waiting, without an address.
func (r *reconciler) giveUp(s *slot) {
	const why = "its node is down"
	if t := s.current; r.runsOnce(t) && t.mayRun() {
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
	at := r.homeOf(t)
	sticks := r.spec.Sticky && at.id == t.NodeID && r.heirOf(at) == nil
	return r.isGlobal() || sticks || t.mayRun() && (r.exclusive() || r.runsOnce(t))
}

func (r *reconciler) fateOnLostNode(incumbent, successor *instance) fate {
	// If there is no node for its successor, it may as well go on when its own is back, unless it holds addresses.
	if !r.exclusive() && r.goneForGood(incumbent.node) && (task.Assigned(successor.Task) || len(incumbent.Networks) > 0) {
		return stops
	}
	onSameMachine := r.hasHomes() && r.heirOf(r.homeOf(incumbent)).GetID() == successor.NodeID
	if tookOver(successor) && (onSameMachine || !r.hasTheData(incumbent)) {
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
	if d >= OrphanDelay && r.ClockDistrusted { // what follows such a long time cannot be undone
		return false
	}
	return isDown(n) && r.passed(store.Time(n.Status.Since).Add(d))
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
// It does not count for a service that runs on none of the other nodes, and has no data to lose: waiting would only keep that down.
func (r *reconciler) findMassOutage() bool {
	serves := func(t *api.Task) bool { return task.Wanted(t) && task.Up(t, r.Cluster.Node(t.NodeID)) }
	if !r.hasHomes() && !r.isJob() && !slices.ContainsFunc(r.Tasks, serves) {
		return false
	}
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
	most := max(left+1, 2) // a single node is no mass outage, even if it was the only one
	for last := most - 1; last < len(gone); last++ {
		if gone[last].Sub(gone[last-most+1]) <= massOutageSpread {
			return true
		}
	}
	return false
}
