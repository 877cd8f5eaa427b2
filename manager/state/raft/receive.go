package raft

import (
	"errors"
	"fmt"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/errkind"
)

// ErrLogLost is returned by Run if the log lacks entries that this member has acknowledged. The acknowledgement
// counted for a quorum, so the member must not continue without them.
var ErrLogLost = errors.New("entries that this manager acknowledged are missing from its log")

// ErrAhead is returned by Run if this member has committed entries that the cluster has lost. Another member
// must have forgotten them, and then helped to elect a leader that never had them.
var ErrAhead = errors.New("this manager has committed entries that the cluster has lost")

func errLogLost(commit, last uint64) error {
	return (&errkind.Error{
		Kind: errkind.Refused, Err: ErrLogLost,
		Msg: fmt.Sprintf("%v: it acknowledged entries up to %d, but its log ends at entry %d", ErrLogLost, commit, last),
	}).WithHint("remove this manager from the cluster, and rejoin it with an empty state directory")
}

func errAhead(why string) error {
	return (&errkind.Error{
		Kind: errkind.Refused, Err: ErrAhead,
		Msg: fmt.Sprintf("%v: %s; the state directory of another manager was probably replaced by an older copy", ErrAhead, why),
	}).WithHint("keep a copy of this manager's state directory, which may be the only one with these entries; " +
		"then remove this manager from the cluster, and rejoin it with an empty state directory")
}

func errConflict(index, term uint64) error {
	return errAhead(fmt.Sprintf("the leader has a different entry at index %d, with term %d", index, term))
}

// receive handles a message from a peer. It drops messages that are only valid within a member, and proposals,
// since followers do not forward them. After an error this member must stop.
func (c *core) receive(m *pb.Message) error {
	if m.GetTo() != c.id || m.GetFrom() == c.id || !wellFormed(m) {
		return nil
	}
	c.heard[m.GetFrom()] = c.clock
	delete(c.refused, m.GetFrom())
	if err := c.checkConflict(m); err != nil {
		return err
	}
	switch m.GetType() {
	case pb.MsgSnap:
		// raft adopts a snapshot's membership as soon as the message is stepped. Older changes that are still
		// being applied would then be added to it.
		c.pendingSnapshot = m
		return nil
	case pb.MsgReadIndex:
		// A follower drops the request. raft would forward it with the peer as its sender, which the leader's transport does not accept.
		c.updateLeadership()
		if !c.leading || !c.canReadIndex() {
			if c.leading && len(c.earlyReads) < maxEarlyReads { // otherwise the peer asks again later
				c.earlyReads = append(c.earlyReads, m)
			}
			return nil
		}
	case pb.MsgHeartbeat:
		// The leader sends a member only commit indexes that the member has acknowledged.
		last, err := c.log.LastIndex()
		if err != nil {
			return err
		}
		if m.GetTerm() >= c.term && m.GetCommit() > last {
			return errLogLost(m.GetCommit(), last)
		}
	}
	c.step(m)
	return nil
}

// checkConflict returns ErrAhead if a leader sends an entry that differs from the one committed here at the
// same index. raft does not check this: it would acknowledge its own entry, and the leader would take that for
// an acknowledgement of the other.
func (c *core) checkConflict(m *pb.Message) error {
	if m.GetTerm() < c.term {
		return nil // a former leader may have entries that were never committed
	}
	switch m.GetType() {
	case pb.MsgApp:
		if err := c.checkConflictAt(m.GetIndex(), m.GetLogTerm()); err != nil {
			return err
		}
		for _, e := range m.GetEntries() {
			if err := c.checkConflictAt(e.GetIndex(), e.GetTerm()); err != nil {
				return err
			}
		}
	case pb.MsgSnap:
		meta := m.GetSnapshot().GetMetadata()
		return c.checkConflictAt(meta.GetIndex(), meta.GetTerm())
	}
	return nil
}

func (c *core) checkConflictAt(index, term uint64) error {
	// Raft's own commit index may be ahead of the appender. There, c.log may still have an entry that is about to be replaced, and
	// comparing that would stop a healthy member.
	if index > max(c.stableCommit, c.applied) {
		return nil
	}
	own, err := c.log.Term(index)
	if errors.Is(err, etcdraft.ErrCompacted) {
		snap, err := c.log.entryLog.Snapshot()
		if err == nil && term > snap.GetMetadata().GetTerm() { // terms never decrease
			return errConflict(index, term)
		}
		return err
	}
	if err == nil && own != term {
		return errConflict(index, term)
	}
	return err
}

// stepSnapshot steps the waiting snapshot once nothing is being applied.
func (c *core) stepSnapshot() {
	if m := c.pendingSnapshot; m != nil && c.pendingApplies == 0 {
		c.pendingSnapshot = nil
		c.step(m)
	}
}

// step ignores raft's errors. They only say that a message does not fit the current state, for example because
// its sender was removed.
func (c *core) step(m *pb.Message) {
	err := c.raw.Step(m)
	_ = err
}

// wellFormed reports whether a peer may send this message, and whether it has all parts that raft relies on.
func wellFormed(m *pb.Message) bool {
	switch typ := m.GetType(); {
	case etcdraft.IsLocalMsg(typ), etcdraft.IsLocalMsgTarget(m.GetFrom()), m.GetFrom() == 0:
		return false
	case typ == pb.MsgProp, typ == pb.MsgTransferLeader, typ == pb.MsgForgetLeader:
		return false
	case typ == pb.MsgReadIndex: // it has no term
		return len(m.GetEntries()) == 1
	case m.GetTerm() == 0: // raft would take it for a local message
		return false
	case typ == pb.MsgSnap:
		meta := m.GetSnapshot().GetMetadata()
		return meta.GetIndex() > 0 && meta.GetTerm() > 0 && meta.GetTerm() <= m.GetTerm()
	case typ == pb.MsgApp:
		index, term := m.GetIndex(), m.GetLogTerm()
		for _, e := range m.GetEntries() {
			if e.GetIndex() != index+1 || e.GetTerm() < term || e.GetTerm() > m.GetTerm() {
				return false
			}
			index, term = e.GetIndex(), e.GetTerm()
		}
	}
	return true
}
