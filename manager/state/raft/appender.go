package raft

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state/raft/storage"
)

// appendTask is one task of the appender: a log write from raft, or the marker of a local snapshot whose file
// is complete.
type appendTask struct {
	message  *pb.Message
	snapshot *storage.Marker
}

// appender owns the log on disk. Its methods do I/O but start no goroutine: run calls them from its own, and a
// simulator from another.
type appender struct {
	log    *storage.Log
	memory *entryLog // raft's view of the log
	dir    storage.Dir
	keep   func() Settings
	isLow  func() bool // reports whether space is running out; may be nil

	queue         *workQueue[appendTask]
	id            uint64                                                 // of this member
	send          func([]*pb.Message)                                    // to other members
	responses     *workQueue[[]*pb.Message]                              // for this member; one item for each written message
	checkReceived func(marker storage.Marker) error                      // fails if a received snapshot lacks applied entries
	install       func(ctx context.Context, marker storage.Marker) error // replaces the store's state
	snapshotDone  func(marker storage.Marker)                            // called when a snapshot is in use, or not needed
	applied       func() uint64                                          // last applied index that raft knows of

	hard *pb.HardState // last hard state written
}

// run does the queued tasks until ctx ends. Messages that are queued together share one write and one sync. An
// error is final.
func (a *appender) run(ctx context.Context) error {
	for {
		work := a.queue.take()
		for len(work) > 0 && ctx.Err() == nil {
			n, err := a.write(ctx, work)
			if err != nil && errors.Is(err, ctx.Err()) {
				return nil
			}
			if err != nil {
				return fmt.Errorf("write log: %w", err)
			}
			work = work[n:]
		}
		select {
		case <-ctx.Done():
			return nil
		case <-a.queue.wake:
		}
	}
}

// write does the first n tasks: all messages up to the next snapshot, or a single snapshot.
func (a *appender) write(ctx context.Context, work []appendTask) (n int, err error) {
	switch first := work[0]; {
	case first.snapshot != nil:
		return 1, a.localSnapshot(*first.snapshot)
	case !etcdraft.IsEmptySnap(first.message.GetSnapshot()):
		return 1, a.receivedSnapshot(ctx, first.message)
	}
	var messages []*pb.Message
	for _, w := range work {
		if w.snapshot != nil || !etcdraft.IsEmptySnap(w.message.GetSnapshot()) {
			break
		}
		messages = append(messages, w.message)
	}
	return len(messages), a.writeMessages(messages)
}

// writeMessages writes messages without snapshots as one batch.
//
// raft asks for a sync whenever a message has responses. A response confirms that a vote, or the entries up to
// an index, are on disk. So a write that only raises the commit index needs no sync: the entries were synced
// before, and a commit index that is lost in a crash is learned again.
func (a *appender) writeMessages(messages []*pb.Message) error {
	var batch storage.Batch
	sync := false
	for _, m := range messages {
		// Raft drops its copy of the entries when it gets the responses, so they must be here by then. To be earlier than the disk is safe:
		// only a response makes an entry count as durable.
		if err := a.memory.append(m.GetEntries()); err != nil {
			return err
		}
		batch.Entries = merge(batch.Entries, m.GetEntries())
		if hs := hardState(m); hs != nil {
			sync = sync || hs.GetTerm() != a.hard.GetTerm() || hs.GetVote() != a.hard.GetVote()
			batch.HardState, a.hard = hs, hs
		}
		sync = sync || len(m.GetEntries()) > 0
	}
	batch.NoSync = !sync
	if sync {
		runtime.Gosched() // the leader's entries are on their way to the others: let them go before the disk blocks this thread
	}
	if err := a.log.Append(batch); err != nil {
		return err
	}
	for _, m := range messages {
		a.respond(m.GetResponses())
	}
	return nil
}

// respond delivers the responses to a write. Those for other members are sent at once: the leader waits for them.
func (a *appender) respond(responses []*pb.Message) {
	var own, others []*pb.Message
	for _, m := range responses {
		if m.GetTo() == a.id {
			own = append(own, m)
		} else {
			others = append(others, m)
		}
	}
	a.send(others)
	a.responses.put(own)
}

// merge appends entries to those before them, and drops entries that are overwritten, which need not be
// written.
func merge(before, entries []*pb.Entry) []*pb.Entry {
	if len(entries) == 0 || len(before) == 0 {
		return append(before, entries...)
	}
	first := before[0].GetIndex()
	if entries[0].GetIndex() <= first {
		return append(before[:0:0], entries...)
	}
	n := min(entries[0].GetIndex()-first, uint64(len(before)))
	return append(before[:n:n], entries...)
}

// hardState returns the hard state in a message, or nil if it has not changed.
func hardState(m *pb.Message) *pb.HardState {
	if m.GetTerm() == 0 && m.GetVote() == 0 && m.GetCommit() == 0 {
		return nil
	}
	return &pb.HardState{Term: new(m.GetTerm()), Vote: new(m.GetVote()), Commit: new(m.GetCommit())}
}

// atLeast returns a hard state with a commit index of at least index. Applied entries are committed, even if
// the message that says so is still queued.
func atLeast(hs *pb.HardState, index uint64) *pb.HardState {
	return &pb.HardState{Term: new(hs.GetTerm()), Vote: new(hs.GetVote()), Commit: new(max(hs.GetCommit(), index))}
}

// writeMarker writes the marker of a snapshot and the entries after it. It always writes a hard state whose
// commit index covers the snapshot; hs is the new one, or nil if raft has not changed it.
func (a *appender) writeMarker(marker *storage.Marker, hs *pb.HardState, entries []*pb.Entry) error {
	if hs != nil {
		a.hard = hs
	}
	a.hard = atLeast(a.hard, marker.Index)
	return a.log.Append(storage.Batch{HardState: a.hard, Entries: entries, Snapshot: marker})
}

// receivedSnapshot makes a snapshot from the leader the start of the log. Its file is complete and durable. The
// store's state is replaced before raft gets the responses, because raft then takes the snapshot for applied.
func (a *appender) receivedSnapshot(ctx context.Context, m *pb.Message) error {
	meta := m.GetSnapshot().GetMetadata()
	marker := storage.Marker{
		Index: meta.GetIndex(), Term: meta.GetTerm(), ConfState: meta.GetConfState(), Received: true,
	}
	if err := a.checkReceived(marker); err != nil {
		return err
	}
	// The marker comes before the final name. Open takes a snapshot beyond the log's end for a log that was cut, but it completes a rename.
	if err := a.writeMarker(&marker, hardState(m), m.GetEntries()); err != nil {
		return err
	}
	if err := storage.RenameReceived(a.dir, marker.Index, marker.Term); err != nil {
		return err
	}
	if !a.memory.setSnapshot(marker) {
		return etcdraft.ErrSnapOutOfDate
	}
	if err := a.memory.append(m.GetEntries()); err != nil {
		return err
	}
	if err := a.install(ctx, marker); err != nil {
		return err
	}
	if err := a.removeOldSnapshots(); err != nil {
		return err
	}
	a.snapshotDone(marker)
	a.respond(m.GetResponses())
	return nil
}

// localSnapshot makes a snapshot of this member the one to load, and then compacts the log. If a snapshot from
// the leader came first, it is newer, and the local one is dropped. The files of older snapshots stay until the next one is
// written: to remove a large file takes long, and would hold up the log.
func (a *appender) localSnapshot(marker storage.Marker) error {
	var err error
	switch {
	case a.memory.setSnapshot(marker):
		err = a.writeMarker(&marker, nil, nil)
	case a.log.Damaged():
		err = a.log.Append(storage.Batch{HardState: a.hard}) // a write ends the damaged segment, so that it can be removed
	default:
		a.snapshotDone(marker)
		return nil
	}
	if err != nil {
		return err
	}
	upTo := a.compactIndex(a.memory.snapshotIndex(), a.log.Damaged() || a.isLow != nil && a.isLow())
	a.memory.compact(upTo)
	if err := a.log.Compact(upTo); err != nil {
		return err
	}
	a.snapshotDone(marker)
	return nil
}

// compactIndex returns the index up to which the log is compacted after a snapshot. It keeps entries for slow
// followers, within the limits of Settings, unless keepsNone: the manager could not start again with a damaged segment, or needs
// the space. It always keeps entries that raft does not know as applied, since raft searches them for membership changes.
func (a *appender) compactIndex(snapshot uint64, keepsNone bool) uint64 {
	last := min(snapshot, a.applied())
	if keepsNone {
		return last
	}
	s := a.keep()
	return min(a.memory.firstWithin(snapshot, s.KeepEntries, s.KeepBytes)-1, last)
}

// removeOldSnapshots removes snapshot files that are older than the log's snapshot. Newer ones may be in
// progress.
func (a *appender) removeOldSnapshots() error {
	if err := storage.RemoveOldSnapshots(a.dir, a.memory.snapshotIndex()); err != nil {
		return fmt.Errorf("remove old snapshots: %w", err)
	}
	return nil
}
