package raft

import (
	"slices"

	etcdraft "go.etcd.io/raft/v3"
)

// Pauses, in ticks, between attempts to send a snapshot to a member that does not accept it. The second attempt
// follows at once.
const (
	firstPause = 10
	maxPause   = 300
)

// failedSend is a member that did not accept its last snapshot.
type failedSend struct {
	id    uint64
	pause int // after the next failure
	due   int // tick at which raft is told of the last failure, and then sends again
}

// snapshotSent handles the result of sending a snapshot.
func (c *core) snapshotSent(id uint64, ok bool) {
	i := slices.IndexFunc(c.failedSends, func(f failedSend) bool { return f.id == id })
	switch {
	case ok:
		if i >= 0 {
			c.failedSends = slices.Delete(c.failedSends, i, i+1)
		}
		c.raw.ReportSnapshot(id, etcdraft.SnapshotFinish)
	case i < 0:
		c.failedSends = append(c.failedSends, failedSend{id: id, pause: firstPause})
		c.raw.ReportSnapshot(id, etcdraft.SnapshotFailure)
	default:
		f := &c.failedSends[i]
		f.due, f.pause = c.clock+f.pause, min(2*f.pause, maxPause)
	}
}

// retrySnapshots lets raft send those snapshots again whose pause is over.
func (c *core) retrySnapshots() {
	for _, f := range c.failedSends {
		if f.due == c.clock {
			c.raw.ReportSnapshot(f.id, etcdraft.SnapshotFailure)
		}
	}
}

// markUnreadable records that a snapshot file cannot be read. It returns false if that is known already, or if
// there is a newer snapshot. raft gets no snapshot until there is a new file.
func (c *core) markUnreadable(index uint64) bool {
	if c.log.snapshotIndex() != index || c.log.unreadable {
		return false
	}
	c.log.unreadable = true
	return true
}
