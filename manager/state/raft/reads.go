package raft

import (
	"context"
	"encoding/binary"

	etcdraft "go.etcd.io/raft/v3"

	"holdfast/errkind"
	"holdfast/manager/state"
)

// reads holds the ReadIndex calls. Each waits until everything that was committed when it began is applied
// here.
type reads struct {
	process   uint64      // identifies this process, since answers to the previous one may still arrive
	seq       uint64      // of the last read index request
	waiting   []*read     // not requested yet
	asked     []readBatch // requested and not answered, oldest first
	confirmed []*read     // index known, but not applied yet

	newest  uint64 // the highest index that a leader has answered with
	awaited uint64 // such an index, until this member has committed it
	lagging int    // the ticks for which it has been awaited
}

type read struct {
	ctx   context.Context //nolint:containedctx // a read is one call's
	done  *state.Outcome
	index uint64
}

type readBatch struct {
	seq   uint64
	reads []*read
	ticks int
}

func (r *reads) add(rd *read) { r.waiting = append(r.waiting, rd) }

// canReadIndex reports whether there is a leader that can answer a read index request, of this member or of a
// peer.
//
// If this member leads, it must have applied an entry of its own term. Otherwise raft would answer a sole voter
// with the commit index that it knew when it began to lead, which may be too low after a crash. A leader whose
// disk hangs does not answer either: the heartbeats sent for each answer would keep it leader.
func (c *core) canReadIndex() bool {
	return c.leader != 0 && (!c.leading || c.ownTermApplied() && !c.diskStalled())
}

// ask sends one read index request for all waiting calls. A call never joins a request that was sent before it.
func (r *reads) ask(raw *etcdraft.RawNode) {
	r.waiting = dropCanceled(r.waiting)
	if len(r.waiting) == 0 || len(r.asked) >= maxPendingReads {
		return
	}
	r.seq++
	raw.ReadIndex(r.context())
	r.asked = append(r.asked, readBatch{seq: r.seq, reads: r.waiting})
	r.waiting = nil
}

// context returns the context of the last request, which identifies its answer.
func (r *reads) context() []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, 16), r.process)
	return binary.BigEndian.AppendUint64(b, r.seq)
}

// confirm handles raft's answer to a request.
func (r *reads) confirm(rs etcdraft.ReadState, applied uint64) {
	if len(rs.RequestCtx) != 16 || binary.BigEndian.Uint64(rs.RequestCtx) != r.process {
		return
	}
	seq := binary.BigEndian.Uint64(rs.RequestCtx[8:])
	for i, b := range r.asked {
		if b.seq != seq {
			continue
		}
		r.asked = append(r.asked[:i:i], r.asked[i+1:]...)
		r.newest = max(r.newest, rs.Index)
		for _, rd := range b.reads {
			rd.index = rs.Index
		}
		r.confirmed = append(r.confirmed, b.reads...)
		r.finish(applied)
		return
	}
}

// finish ends the calls whose index is applied.
func (r *reads) finish(applied uint64) {
	keep := r.confirmed[:0]
	for _, rd := range r.confirmed {
		if rd.index <= applied {
			rd.done.Set(nil)
		} else {
			keep = append(keep, rd)
		}
	}
	r.confirmed = keep
}

// tick repeats requests that were not answered in time. They get a new context, so that a late answer to the
// old request is not taken for an answer to the new one.
func (r *reads) tick(electionTicks int) {
	keep := r.asked[:0]
	for _, b := range r.asked {
		b.ticks++
		if b.ticks > electionTicks/2 {
			r.waiting = append(r.waiting, b.reads...)
			continue
		}
		keep = append(keep, b)
	}
	r.asked = keep
	r.waiting = dropCanceled(r.waiting)
	r.confirmed = dropCanceled(r.confirmed)
}

// noteCommit counts a tick in which this member may lack entries that a leader has reported as committed.
func (r *reads) noteCommit(commit uint64) {
	r.lagging++
	if commit >= r.awaited {
		r.awaited, r.lagging = r.newest, 0
	}
}

// isBehind reports whether this member has long lacked committed entries, for example because it has no room for the leader's snapshot.
// It follows the leader all the same, so nothing else would send its clients to another member.
//
// A follower whose disk hangs does learn what is committed, but cannot apply it.
func (c *core) isBehind() bool {
	const timeouts = 3
	limit := timeouts * c.electionTicks
	return c.reads.lagging > limit || (c.stalled > limit && !c.leading)
}

// ErrBehind returns the error for calls that need a current state while Node.Behind is true.
func ErrBehind() error {
	return errkind.New(errkind.NoLeader, "this manager has not caught up with the leader").
		WithHint("nothing was done: try another manager, and see: ctl cluster status")
}

// failConfirmed ends the calls whose index is known, but not applied yet.
func (r *reads) failConfirmed(err error) {
	for _, rd := range r.confirmed {
		rd.done.Set(err)
	}
	r.confirmed = nil
}

// askAgain repeats all unanswered requests, with a new context.
func (r *reads) askAgain() {
	for _, b := range r.asked {
		r.waiting = append(r.waiting, b.reads...)
	}
	r.asked = nil
}

// fail ends all calls that have no answer from a leader yet.
func (r *reads) fail(err error) {
	for _, rd := range r.waiting {
		rd.done.Set(err)
	}
	for _, b := range r.asked {
		for _, rd := range b.reads {
			rd.done.Set(err)
		}
	}
	r.waiting, r.asked = nil, nil
}

// dropCanceled returns the calls whose context has not ended.
func dropCanceled(reads []*read) []*read {
	keep := reads[:0]
	for _, rd := range reads {
		if rd.ctx.Err() == nil {
			keep = append(keep, rd)
		}
	}
	return keep
}
