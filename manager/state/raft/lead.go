package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"holdfast/errkind"
	"holdfast/manager/state"
)

// propose passes the store's transactions to raft, only a few entries at a time, so that waiting transactions
// are packed together.
func (c *core) propose() {
	if c.transferring || c.diskStalled() { // raft would drop the entries, or they would be lost with the leadership
		return
	}
	for c.leading && c.window.hasRoom() {
		data := c.machine.Next(c.term)
		if data == nil {
			return
		}
		if err := c.raw.Propose(data); err != nil {
			c.machine.Refused(c.term)
			return
		}
		c.window.proposed(c.now(), len(data))
	}
}

// countCommitted takes this leader's committed entries out of the window.
func (c *core) countCommitted(entries []*pb.Entry) {
	for _, e := range entries {
		if c.leading && e.GetTerm() == c.term && e.GetType() == pb.EntryNormal && len(e.GetData()) > 0 {
			c.window.committed(c.now())
		}
	}
}

// maxTransferTries is how often a voter is asked to take over. A voter that still has to apply a membership
// change does not campaign, and raft does not ask again.
const maxTransferTries = 2

// startTransfer hands leadership to another voter: to the one with the given raft ID, or to the best if that is 0. done is set to nil once this member no longer leads, or to
// an error if nobody took over and this member continues to lead.
func (c *core) startTransfer(to uint64, done *state.Outcome) {
	c.updateLeadership()
	if !c.transferring {
		c.transferTo = to
	}
	switch {
	case !c.leading:
		done.Set(nil)
	case c.transferring:
		c.transfers = append(c.transfers, done)
	case c.transferToBest():
		c.transfers, c.transferTries = append(c.transfers, done), 1
		c.updateLeadership()
	default:
		c.transferTo = 0
		done.Set(c.noSuccessor(to))
	}
}

// noSuccessor returns the error of a transfer that cannot start. to is the raft ID of the member that was asked for, or 0.
func (c *core) noSuccessor(to uint64) error {
	err := errkind.New(errkind.Refused, "no other voting manager is reachable to take over leadership")
	if p, ok := c.machine.Applied().Peer(to); ok {
		err = errkind.New(errkind.Refused, "cannot be reached, so it cannot become the leader").On("member", p.Hostname)
	}
	return err.WithHint("see which managers cannot be reached with: ctl member ls")
}

// retryTransfer asks again after raft has given up a transfer, or ends the transfer after the last try.
func (c *core) retryTransfer() {
	if c.transferTries < maxTransferTries && c.transferToBest() {
		c.transferTries++
		return
	}
	c.endTransfers(errkind.New(errkind.Refused, "the chosen manager did not take over leadership in time").
		WithHint("try again"))
}

func (c *core) endTransfers(err error) {
	for _, done := range c.transfers {
		done.Set(err)
	}
	c.transfers, c.transferTo = nil, 0
}

// transferToBest starts to hand leadership to the reachable voter that has the most entries. It returns false
// if there is none.
func (c *core) transferToBest() bool {
	var best, match uint64
	c.raw.WithProgress(func(id uint64, typ etcdraft.ProgressType, pr tracker.Progress) {
		if id == c.id || typ != etcdraft.ProgressTypePeer || !c.reachable(id) || c.transferTo != 0 && id != c.transferTo {
			return
		}
		if best == 0 || pr.Match > match { // of equal voters the one with the lowest ID, which comes first
			best, match = id, pr.Match
		}
	})
	if best == 0 {
		return false
	}
	c.raw.TransferLeader(best)
	c.transferring = true
	return true
}
