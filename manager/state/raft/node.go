package raft

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sync/errgroup"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
)

// ErrRemoved is returned by Run when this member was removed from the cluster.
var ErrRemoved = errors.New("this manager was removed from its cluster")

// errStopped returns the error of calls that are made after Run has ended.
func errStopped() error {
	return errkind.New(errkind.NoLeader, "this manager is stopping").WithHint("try another manager")
}

// Node is one member of the raft group.
type Node struct {
	cfg       Config
	machine   state.Machine
	transport Transport
	identity  storage.Identity
	log       *storage.Log
	memory    *entryLog

	core      *core           // owned by the loop
	peers     []holdfast.Peer // as the transport knows them; owned by the loop
	committed uint64          // commit index found when the log was opened
	torn      int64           // bytes of a torn end, dropped when the log was opened

	inbox    inbox
	calls    *workQueue[func(*core)]
	wake     chan struct{} // signaled when the store has transactions to propose
	appender *appender
	applier  *applier
	stopped  chan struct{} // closed when Run ends
	failed   chan error    // an error that must end Run

	leading atomic.Bool
	behind  atomic.Bool
	leader  atomic.Uint64
	// leaderLost is when leader has last become 0. It is only shown to people, and decides nothing.
	leaderLost atomic.Pointer[time.Time]
	noLeader   atomic.Pointer[error] // why there is no leader; valid while leader is 0
	applied    atomic.Uint64         // last applied index that raft knows of
	watchers   watchers
	cluster    cluster
	group      group

	leaderCalls leaderCalls
	snapshots   snapshots
	space       space
	damages     atomic.Uint64
}

var _ state.Proposer = (*Node)(nil)

// Identity returns the identity of this member, as its log records it.
func (n *Node) Identity() storage.Identity { return n.identity }

// Committed returns the commit index that was known when the log was opened.
func (n *Node) Committed() uint64 { return n.committed }

// Replayed reports whether everything is applied that was known to be committed when the log was opened.
func (n *Node) Replayed() bool { return n.applied.Load() >= n.committed }

// Torn returns how many bytes of a torn end were dropped when the log was opened: what remained of a write that
// a crash interrupted before it was synced.
func (n *Node) Torn() int64 { return n.torn }

// Log returns the counters of the log.
func (n *Node) Log() storage.Metrics { return n.log.Metrics() }

// Run takes part in the raft group until ctx ends, this member is removed (ErrRemoved), or the disk or the
// store fails. It then closes the log, except after a failure. Call it only once.
func (n *Node) Run(ctx context.Context) error {
	defer close(n.stopped)
	n.setPeers()
	// Most members that start have a leader, which they hear from at once. If all were down, they should not wait for long.
	for range n.cfg.ElectionTicks * 8 / 10 {
		n.core.raw.TickQuiesced() // this only advances the time since it heard from a leader
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return n.appender.run(groupCtx) })
	group.Go(func() error { return n.applier.run(groupCtx) })
	group.Go(func() error { return n.loop(groupCtx) })
	for _, run := range []func(context.Context){n.saver, n.memory.readAhead, n.scrubber, n.watchSpace} {
		group.Go(func() error {
			run(groupCtx)
			return nil
		})
	}
	err := group.Wait()
	n.markStopped()
	if err != nil && !errors.Is(err, ErrRemoved) {
		return err // leave the log as it is: its end may be torn, and Close would mark it as complete
	}
	return errors.Join(err, n.log.Close())
}

// loop is the only goroutine that uses core.
func (n *Node) loop(ctx context.Context) error {
	ticker := time.NewTicker(n.cfg.Tick)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-n.failed:
			return err
		case <-ticker.C:
			n.core.tick()
		case <-n.wake:
		case <-n.inbox.wake:
		case <-n.calls.wake:
			runtime.Gosched() // on a busy machine, more calls are about to arrive, and share a message to the peers
		case <-n.appender.responses.wake:
		case <-n.applier.results.wake:
		}
		if err := n.turn(); err != nil {
			return err
		}
	}
}

// turn processes all pending events and carries out their effects.
func (n *Node) turn() error {
	for _, m := range n.inbox.take() {
		if err := n.core.receive(m); err != nil {
			return err
		}
	}
	for _, responses := range n.appender.responses.take() {
		n.core.appended(responses)
	}
	for _, a := range n.applier.results.take() {
		if a.index > 0 {
			n.core.restored(a.index, a.term)
		} else if err := n.core.appliedEntries(a.entries, a.responses); err != nil {
			return err
		} else {
			n.memory.release(n.core.applied, n.cfg.Settings().MemoryBytes)
		}
		wasReplayed := n.Replayed()
		n.applied.Store(n.core.applied)
		if !wasReplayed && n.Replayed() {
			n.notifyAll() // the applier has woken them before this, and on a quiet cluster nothing else would
		}
		n.setPeers()
	}
	for _, call := range n.calls.take() {
		call(n.core)
	}
	for {
		fx := n.core.ready()
		if fx.empty() {
			break
		}
		n.transport.Send(fx.messages)
		if fx.append != nil {
			n.appender.queue.put(appendTask{message: fx.append})
		}
		if fx.apply != nil {
			n.applier.queue.put(applyTask{message: fx.apply})
		}
		if fx.snapshot {
			n.applier.queue.put(applyTask{snapshot: true})
		}
	}
	n.leading.Store(n.core.leading)
	if n.core.leader == 0 {
		n.noLeader.Store(new(n.core.noLeader()))
	}
	if n.core.leader == 0 && n.leader.Load() != 0 {
		n.leaderLost.Store(new(time.Now()))
	}
	changed := n.leader.Swap(n.core.leader) != n.core.leader
	n.leaderCalls.cancelExpired(n.core.clock, changed)
	lagChanged := n.behind.Swap(n.core.isBehind()) != n.core.isBehind()
	if changed || lagChanged {
		n.notifyAll()
	}
	if lagChanged {
		n.group.watchers.notify()
	}
	n.watchGroup()
	return nil
}

// setPeers passes the applied membership to the transport if it has changed.
func (n *Node) setPeers() {
	at := n.machine.Applied()
	if samePeers(at.Peers, n.peers) {
		return
	}
	n.peers, n.group.membersChanged = at.Peers, true
	n.transport.SetPeers(at.Peers)
	if slices.Contains(at.Removed, n.identity.RaftID) {
		n.Removed()
	}
}

// install replaces the store's state with a received snapshot. The appender calls it and waits for the applier,
// or until ctx ends, since the applier stops then too.
func (n *Node) install(ctx context.Context, marker storage.Marker) error {
	w := &installTask{marker: marker, done: make(chan error, 1)}
	n.applier.queue.put(applyTask{install: w})
	select {
	case err := <-w.done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// afterApply is called by the applier after each task.
func (n *Node) afterApply(w applyTask) {
	n.takeSnapshot(w)
	n.notifyApplied(w)
}

// markStopped tells the store and all watchers that this node has stopped. Pending calls return because
// n.stopped is closed.
func (n *Node) markStopped() {
	n.machine.Stop()
	n.leading.Store(false)
	n.leader.Store(0)
	n.notifyAll()
	n.group.watchers.notify()
}

// Wake implements state.Proposer.
func (n *Node) Wake() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// Receive queues messages from a peer, in order. Messages are dropped if the queue is full.
func (n *Node) Receive(messages []*pb.Message) {
	if dropped := n.inbox.put(messages); dropped > 0 {
		n.cfg.Logger.Warn("raft messages dropped: the receive queue is full", "dropped", dropped)
	}
}

// Removed ends Run with ErrRemoved. The transport calls it when a peer reports that this member was removed.
func (n *Node) Removed() { n.Fail(ErrRemoved) }

// Fail ends Run with err. If it is called more than once, the first error counts.
func (n *Node) Fail(err error) {
	select {
	case n.failed <- err:
	default:
	}
}

// ReportUnreachable tells raft that a message to a peer could not be sent.
func (n *Node) ReportUnreachable(raftID uint64) {
	n.calls.put(func(c *core) { c.raw.ReportUnreachable(raftID) })
}

// ReportGone must be called when the process of a peer has ended.
func (n *Node) ReportGone(raftID uint64) {
	n.calls.put(func(c *core) {
		c.refused[raftID] = true
		c.gone(raftID)
	})
}

// ReportSnapshot tells raft whether a snapshot was sent successfully. It must be called for every snapshot.
func (n *Node) ReportSnapshot(raftID uint64, ok bool) {
	n.calls.put(func(c *core) { c.snapshotSent(raftID, ok) })
}
