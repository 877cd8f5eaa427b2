package raft

import (
	"cmp"
	"context"
	"slices"

	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// Progress is the replication progress of a peer, as the leader sees it.
type Progress struct {
	RaftID    uint64
	Match     uint64 // newest entry that the peer has on disk
	State     string // "probe", "replicate" or "snapshot"
	Reachable bool   // heard from within an election timeout, and not known to have stopped since
}

// Status is the state of a node at one moment.
type Status struct {
	RaftID    uint64
	Term      uint64
	Leader    uint64
	Leading   bool
	Commit    uint64
	Applied   uint64
	Stalled   bool       // a write to the log takes longer than an election timeout
	Behind    bool       // see Node.Behind
	Damaged   bool       // a damaged or missing part of the log, or the snapshot, has not been replaced yet
	Damages   uint64     // how often such damage was found since the log was opened
	Followers []Progress // only set on the leader, and while there is no leader
}

// Reachable reports whether this member has recently heard from a peer. Use it only on the leader, or while
// there is no leader.
func (s Status) Reachable(raftID uint64) bool {
	if raftID == s.RaftID {
		return true
	}
	i := slices.IndexFunc(s.Followers, func(p Progress) bool { return p.RaftID == raftID })
	return i >= 0 && s.Followers[i].Reachable
}

// Status returns the current state of the node.
func (n *Node) Status(ctx context.Context) (Status, error) {
	var s Status
	if err := n.call(ctx, func(c *core) { s = c.status() }); err != nil {
		return Status{}, err // the loop may still write s
	}
	s.Damaged, s.Damages = s.Damaged || n.log.Damaged(), n.damages.Load()
	return s, nil
}

func (c *core) status() Status {
	b := c.raw.BasicStatus()
	s := Status{
		RaftID: c.id, Term: b.GetTerm(), Leader: b.Lead, Leading: c.leading,
		Commit: b.GetCommit(), Applied: c.applied, Stalled: c.diskStalled(), Damaged: c.log.unreadable, Behind: c.isBehind(),
	}
	if !c.leading && c.leader != 0 {
		return s // a follower hears only from the leader
	}
	c.raw.WithProgress(func(id uint64, _ etcdraft.ProgressType, pr tracker.Progress) {
		p := Progress{RaftID: id, Match: pr.Match, Reachable: c.reachable(id) && !c.refused[id]}
		switch pr.State {
		case tracker.StateProbe:
			p.State = "probe"
		case tracker.StateReplicate:
			p.State = "replicate"
		case tracker.StateSnapshot:
			p.State = "snapshot"
		}
		s.Followers = append(s.Followers, p)
	})
	slices.SortFunc(s.Followers, func(a, b Progress) int { return cmp.Compare(a.RaftID, b.RaftID) })
	return s
}
