package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// gone handles the report that the process of a peer has ended. If that was the leader, this member does not wait until it has not heard
// from it for an election timeout. It forgets the leader, so that it votes for another one, and soon campaigns itself. One member
// that is wrong about the leader does no harm: the others still hear from it, and do not vote for another.
func (c *core) gone(id uint64) {
	c.updateLeadership()
	if id == 0 || c.leader != id || c.leading {
		return
	}
	if err := c.raw.ForgetLeader(); err != nil {
		return // the next one is elected after the election timeout
	}
	c.updateLeadership()
	c.campaignAt = c.clock + c.turnToSucceed(id)
}

// turnToSucceed returns in how many ticks this member campaigns after the leader is gone. The voters take turns, since none would win if all
// campaigned at once. If the first cannot win, because its log is too short, the next one does.
func (c *core) turnToSucceed(leader uint64) int {
	ticks := 1 // the others also have to notice
	c.raw.WithProgress(func(id uint64, typ etcdraft.ProgressType, _ tracker.Progress) {
		if typ == etcdraft.ProgressTypePeer && id != leader && id < c.id {
			ticks += 2
		}
	})
	return ticks
}

// succeed campaigns if it is this member's turn, and nobody else leads.
func (c *core) succeed() {
	if st := c.raw.BasicStatus(); c.campaignAt == c.clock && st.Lead == 0 && st.RaftState == etcdraft.StateFollower {
		c.campaign()
	}
}
