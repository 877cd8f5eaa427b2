package raft

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/membership"
	"holdfast/manager/state/raft/storage"
)

// call runs fn on the loop and waits for it.
func (n *Node) call(ctx context.Context, fn func(*core)) error {
	done := state.NewOutcome()
	n.calls.put(func(c *core) {
		fn(c)
		done.Set(nil)
	})
	return n.await(ctx, done, errStopped())
}

// await waits for the outcome of a call. A known outcome is returned even if ctx or the node has ended.
func (n *Node) await(ctx context.Context, done *state.Outcome, stopped error) error {
	n.cfg.Wait(ctx, done.Done(), n.stopped)
	if err, known := done.Known(); known {
		return err
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return stopped
}

// ReadIndex implements state.Proposer. Concurrent calls share one round trip. A member that has not yet applied
// what was committed when it started, or that is behind, returns an error, so that clients ask another one.
func (n *Node) ReadIndex(ctx context.Context) error {
	if at := n.applied.Load(); at < n.committed {
		return errkind.New(errkind.NoLeader, "this manager is starting: it has applied entry %d of %d", at, n.committed).
			WithHint("nothing was done: try again, or try another manager")
	}
	r := &read{ctx: ctx, done: state.NewOutcome()}
	n.calls.put(func(c *core) { c.reads.add(r) })
	return n.await(ctx, r.done, errStopped())
}

// Leading reports whether this member leads, as far as it knows.
func (n *Node) Leading() bool { return n.leading.Load() }

// Behind reports whether this member has long lacked committed entries, although it may know the leader. It finds that out only through
// ReadIndex.
func (n *Node) Behind() bool { return n.behind.Load() }

// LogMetrics returns the counters of the log on disk.
func (n *Node) LogMetrics() storage.Metrics { return n.log.Metrics() }

// Leader returns the leader's raft ID, as far as this member knows, or 0.
func (n *Node) Leader() uint64 { return n.leader.Load() }

// LeaderLostAt returns when this node has last noticed the loss of its leader. ok is false if it has lost none since it started.
func (n *Node) LeaderLostAt() (at time.Time, ok bool) {
	if lost := n.leaderLost.Load(); lost != nil {
		return *lost, true
	}
	return time.Time{}, false
}

// NoLeader returns the error for calls that need a leader while Leader returns 0. If too few managers can be
// reached to elect one, it names those that cannot be reached.
func (n *Node) NoLeader() error {
	if err := n.noLeader.Load(); err != nil {
		return *err
	}
	return errkind.New(errkind.NoLeader, "this manager is starting, and knows no leader yet").
		WithHint("nothing was done: try again")
}

// Change changes the membership and waits until the change is applied here. It fails with errkind.NoLeader if
// nothing was done, and with errkind.UnknownOutcome if the change may still take effect. Repeating a change
// does no harm.
func (n *Node) Change(ctx context.Context, change state.ChangeType, peer holdfast.Peer) error {
	call, err := newChange(randomID(), change, peer)
	if err != nil {
		return err
	}
	n.calls.put(func(c *core) {
		if ctx.Err() == nil {
			c.startChange(call)
		}
	})
	err = n.await(ctx, call.done, errChangeLost())
	if ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return errkind.New(errkind.UnknownOutcome, "timed out before the membership change was applied").
			WithHint("see the members with: ctl member ls")
	}
	return err
}

// Remove removes a member, if a quorum of the remaining voters can be reached. On a member that does not lead
// it fails with errkind.NoLeader. So it does on a leader that is asked to remove itself, after handing over
// leadership: the next leader can then remove it.
func (n *Node) Remove(ctx context.Context, raftID uint64) error {
	if err := n.ReadIndex(ctx); err != nil {
		return err
	}
	st, err := n.Status(ctx)
	if err != nil {
		return err
	}
	at := n.machine.Applied()
	if slices.Contains(at.Removed, raftID) {
		return nil // already done: repeating the call does no harm
	}
	if !st.Leading {
		return errkind.New(errkind.NoLeader, "this manager is not the leader").WithHint("nothing was done: try again")
	}
	if err := membership.CheckRemove(raftID, at.Peers, st.Reachable); err != nil {
		return err
	}
	if raftID == n.identity.RaftID {
		if err := n.Transfer(ctx); err != nil {
			return err
		}
		return errkind.New(errkind.NoLeader, "leadership was handed over, so that this manager can be removed").
			WithHint("nothing was removed yet: try again")
	}
	peer, _ := at.Peer(raftID)
	return n.Change(ctx, state.RemovePeer, peer)
}

// Transfer hands leadership to the reachable voter that has the most entries, and returns when this member no
// longer leads. It fails with errkind.Refused if no other voter can be reached, or if the chosen one does not
// take over. This member then continues to lead.
func (n *Node) Transfer(ctx context.Context) error { return n.TransferTo(ctx, 0) }

// TransferTo is like Transfer, for the voter with a raft ID.
func (n *Node) TransferTo(ctx context.Context, to uint64) error {
	done := state.NewOutcome()
	n.calls.put(func(c *core) { c.startTransfer(to, done) })
	if err := n.await(ctx, done, errStopped()); err != nil {
		return err
	}
	return n.WaitFor(ctx, func() bool { return !n.Leading() })
}
