package managerengine

import (
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

const (
	// successorTimeout is how long a demotion waits for another engine to work. Scripts promote one engine and demote the other at once.
	// The calling engine gives up after 20 seconds.
	successorTimeout = 10 * time.Second
	// probeTimeout keeps an engine that hangs from using up the time of the others.
	probeTimeout = 2 * time.Second
)

// checkLastEngine refuses a demotion after which no engine's socket would serve the swarm, as Docker does. An engine that demotes another
// one evidently works, so only the demotion of the caller can be the last.
func (c Calls) checkLastEngine(ctx context.Context, callerID string, old *api.Node, spec *api.NodeSpec) error {
	demotesItself := old.ID == callerID && kinds.IsManagerEngine(old) && spec.DesiredRole != api.NodeRole_MANAGER
	if !demotesItself || c.Feeder.awaitSuccessor(ctx, old.ID) {
		return nil
	}
	// A node that the engine has left behind has the same hostname, so the command needs the ID.
	return errkind.New(errkind.Refused, "attempting to demote the last manager of the swarm").
		WithHint("no other manager engine works. To run the cluster without one, use: ctl node demote %s", old.ID)
}

// awaitSuccessor reports whether a manager engine other than the given one works, or does so within successorTimeout.
func (f *Feeder) awaitSuccessor(ctx context.Context, nodeID string) bool {
	ctx, cancel := context.WithTimeout(ctx, successorTimeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(retryPause) {
		others, _ := store.Nodes.FindAll(f.Store.Root(), store.ByRole(api.NodeRole_MANAGER)) // the table has this index
		others = slices.DeleteFunc(others, func(n *api.Node) bool {
			return n.ID == nodeID || !kinds.IsManagerEngine(n) || n.Status.State == api.NodeStatus_DOWN
		})
		if len(others) == 0 {
			return false
		}
		if slices.ContainsFunc(others, func(n *api.Node) bool { return f.works(ctx, n) }) {
			return true
		}
	}
	return false
}

// works reports whether an engine receives its feed, and answers now. The node's status is not enough, because the node of an engine that
// has left stays ready until it has missed its heartbeats.
func (f *Feeder) works(ctx context.Context, n *api.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return f.Feeds(n.ID) && f.answersAt(ctx, n.ID, n.ManagerEngine.Addr)
}
