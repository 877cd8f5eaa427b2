package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// tick advances the clock by one unit of time.
func (c *core) tick() {
	c.clock++
	if c.pendingAppends > 0 {
		c.stalled++
	} else {
		c.stalled = 0
	}
	if c.diskStalled() {
		if c.leading && !c.transferring {
			c.transferToBest()
		}
	} else {
		c.raw.Tick()
		if c.soleVoter() {
			c.campaign()
		}
		c.succeed()
	}
	c.updateLeadership()
	if c.leader == 0 || c.leading && c.diskStalled() {
		c.leaderless++
	} else {
		c.leaderless = 0
	}
	c.reads.tick(c.electionTicks)
	if c.leaderless > c.electionTicks {
		c.reads.fail(c.noLeader())
	}
	c.reads.noteCommit(c.raw.BasicStatus().GetCommit())
	if c.isBehind() {
		c.reads.failConfirmed(ErrBehind())
	}
	if c.isBehind() && c.diskStalled() { // its raft clock has stopped, so it would not notice that its leader is gone
		c.reads.fail(ErrBehind())
	}
	c.checkLearners()
	c.retrySnapshots()
	c.log.dropIdlePieces()
}

// diskStalled reports whether a log write is pending and none has finished for an election timeout. A leader
// with a stalled disk hands over leadership. If that fails it does what every member with a stalled disk does:
// it stops its raft clock and sends nothing that shows that it is alive, so that it is voted out.
func (c *core) diskStalled() bool { return c.stalled > c.electionTicks }

// soleVoter reports whether this member is the only voter in the applied membership, and neither leads nor
// campaigns. It then need not wait for anyone before it campaigns. A running campaign is not restarted, since
// on a disk that is slower than a tick it would never finish.
func (c *core) soleVoter() bool {
	st := c.raw.BasicStatus()
	if st.RaftState != etcdraft.StateFollower || st.Lead != 0 {
		return false
	}
	voters, self := 0, false
	c.raw.WithProgress(func(id uint64, typ etcdraft.ProgressType, _ tracker.Progress) {
		if typ == etcdraft.ProgressTypePeer {
			voters++
			self = self || id == c.id
		}
	})
	return voters == 1 && self
}

// campaign starts an election. raft refuses while a membership change is not applied; the next tick tries
// again.
func (c *core) campaign() {
	err := c.raw.Campaign()
	_ = err
}

// reachable reports whether a member was heard from within an election timeout. Followers hear from each other
// only in elections, which are up to two timeouts apart, so without a leader a longer time counts. raft's own flag
// cannot be used here: raft clears it at each quorum check.
func (c *core) reachable(id uint64) bool {
	ticks := c.electionTicks
	if c.leader == 0 {
		ticks = max(ticks, min(c.leaderless, 3*c.electionTicks))
	}
	return id == c.id || c.heardWithin(id, ticks)
}

func (c *core) heardWithin(id uint64, ticks int) bool {
	at, ok := c.heard[id]
	return ok && c.clock-at <= ticks
}
