package reconcile

import (
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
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

// outages knows how long a service waits for a node that is down. Nobody can tell whether the containers on such a node still run.
type outages struct {
	spec       *serviceSpec
	rollout    *rollout
	homes      *homes
	clock      clock
	massOutage func() bool // computed on first use
}

func newOutages(spec *serviceSpec, r *rollout, h *homes, c clock, tasks []*api.Task, n nodes) *outages {
	massOutage := sync.OnceValue(func() bool {
		// A service that runs on none of the other nodes, and has no data to lose, would only stay down for longer if it waited.
		serves := func(t *api.Task) bool { return task.Wanted(t) && task.Up(t, n.Node(t.NodeID)) }
		gainsByWaiting := h.enabled || spec.isJob() || slices.ContainsFunc(tasks, serves)
		return gainsByWaiting && isMassOutage(n.Workers(), c.now)
	})
	return &outages{spec: spec, rollout: r, homes: h, clock: c, massOutage: massOutage}
}

// isMassOutage reports whether most engines went down together, a short while ago. Nodes that fail one after another are no such case.
func isMassOutage(workers []*api.Node, now time.Time) bool {
	var gone []time.Time
	left := 0
	for _, n := range workers {
		since := store.Time(n.Status.Since)
		switch {
		case n.Status.State == api.NodeStatus_READY:
			left++
		case isDown(n) && now.Sub(since) < 2*massOutageDelay:
			gone = append(gone, since)
		}
	}
	slices.SortFunc(gone, time.Time.Compare)
	most := max(left+1, 2) // a single node is no mass outage, even if it was the only one
	// Look for that many nodes in a row that went down close enough to each other.
	for last := most - 1; last < len(gone); last++ {
		if gone[last].Sub(gone[last-most+1]) <= massOutageSpread {
			return true
		}
	}
	return false
}

// lossDelay returns how long a node may be down before its tasks start elsewhere.
func (o *outages) lossDelay() time.Duration {
	switch {
	case o.spec.NodeLoss.GetDelay() != nil:
		return duration(o.spec.NodeLoss.Delay)
	case o.massOutage():
		return massOutageDelay
	}
	return min(noticeDelay, duration(o.spec.Task.Restart.Delay)) // never later than Swarm, which waits for the restart delay
}

// jobLossDelay returns how long a run waits for a task that is bound to a node which is down.
func (o *outages) jobLossDelay() time.Duration {
	if o.spec.isGlobal() || o.spec.NodeLoss.GetDelay() != nil {
		return o.shortJobLossDelay()
	}
	return OrphanDelay
}

// shortJobLossDelay returns how long a run waits for such a task at least.
func (o *outages) shortJobLossDelay() time.Duration { return max(o.lossDelay(), massOutageDelay) }

// expectsNodesBack reports whether the service waits longer than usual for nodes. Otherwise successors are prepared while it waits.
func (o *outages) expectsNodesBack() bool { return o.spec.NodeLoss.GetDelay() != nil || o.massOutage() }

// isLost reports whether a node has been down for so long that its tasks may start elsewhere. A user who drains it says so, too.
func (o *outages) isLost(n *api.Node) bool { return isDrained(n) || o.clock.downFor(n, o.lossDelay()) }

// goneForGood reports whether a node has been down for so long that its tasks must release their addresses.
func (o *outages) goneForGood(n *api.Node) bool {
	return o.clock.downFor(n, OrphanDelay) && o.isLost(n)
}

// boundToNode reports whether a task waits for its node, however long that is down.
func (o *outages) boundToNode(t *draft) bool {
	// A successor could be a second copy, or a second run.
	mustNotOverlap := t.mayRun() && (o.spec.exclusive() || o.rollout.runsOnce(t))
	return o.spec.isGlobal() || o.homes.isAtHome(t) || mustNotOverlap
}
