package raft

import (
	"context"
	"sync"

	"holdfast/api/holdfast"
)

// WaitFor blocks until ok returns true. It calls ok whenever entries are applied or the leader changes. It
// returns an error when ctx ends or the node stops.
func (n *Node) WaitFor(ctx context.Context, ok func() bool) error {
	return n.waitFor(ctx, &n.watchers, ok)
}

// WaitForCluster is WaitFor for a condition that depends only on the leader, on the members, on Replayed, and on the objects that
// Config.ClusterVersion covers. Other writes do not wake it, so use it for conditions that may take long.
func (n *Node) WaitForCluster(ctx context.Context, ok func() bool) error {
	return n.waitFor(ctx, &n.cluster.watchers, ok)
}

// cluster is what the callers of WaitForCluster were last woken for. The applier owns it.
type cluster struct {
	watchers watchers
	version  uint64
	peers    []holdfast.Peer
}

// notifyApplied wakes those whom a task of the applier concerns.
func (n *Node) notifyApplied(w applyTask) {
	n.watchers.notify()
	if n.cfg.ClusterVersion != nil {
		version, peers := n.cfg.ClusterVersion(), n.machine.Applied().Peers
		if w.install == nil && version == n.cluster.version && samePeers(peers, n.cluster.peers) {
			return
		}
		n.cluster.version, n.cluster.peers = version, peers
	}
	n.cluster.watchers.notify()
}

// notifyAll wakes the callers of WaitFor and of WaitForCluster.
func (n *Node) notifyAll() {
	n.watchers.notify()
	n.cluster.watchers.notify()
}

// samePeers reports whether two lists are the same one. A membership is never changed in place.
func samePeers(a, b []holdfast.Peer) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

func (n *Node) waitFor(ctx context.Context, w *watchers, ok func() bool) error {
	for {
		changed := w.wait()
		if ok() {
			return nil
		}
		n.cfg.Wait(ctx, changed, n.stopped)
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		default:
			return errStopped()
		}
	}
}

// watchers wakes goroutines that wait for a change.
type watchers struct {
	mu      sync.Mutex
	changed chan struct{}
}

func (w *watchers) wait() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	return w.changed
}

func (w *watchers) notify() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}
