package raft

import (
	"fmt"
	"slices"
	"sync"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/manager/state/raft/storage"
)

// entryOverhead is more than the size of an encoded entry without its data.
const entryOverhead = 40

// slot is what an entryLog knows of one entry.
type slot struct {
	term  uint64
	data  uint64    // size of the entry's data
	entry *pb.Entry // nil if the entry has to be read from the files
}

// entryLog is the log as raft reads it. It implements etcdraft.Storage. It keeps the term of every entry in memory, but of the
// applied entries themselves only the newest. Older ones are only needed for a follower that lags behind: see readahead.go.
// All methods may be called from any goroutine.
type entryLog struct {
	// read reads the entries from lo up to hi from the files.
	read func(lo, hi uint64) ([]*pb.Entry, error)
	// failed is called for the first of a series of reads that fail because of the files.
	failed func(error)

	mu       sync.Mutex
	hard     *pb.HardState // as it was when the log was opened
	snapshot *pb.SnapshotMetadata
	offset   uint64 // index of slots[0], which only provides the term before the first entry
	slots    []slot

	released uint64 // entries up to this index are not in memory
	applied  uint64 // entries up to this index are applied
	kept     uint64 // size of the entries above released and up to applied
	lost     uint64 // entries up to this index count as compacted, because one of them could not be read

	pieces []*piece           // of released entries, the most recently used one last
	unread *workQueue[*piece] // those of them that readAhead has to read
}

// newEntryLog returns raft's view of a log that was read from disk.
func newEntryLog(st *storage.State, read func(lo, hi uint64) ([]*pb.Entry, error), failed func(error)) (*entryLog, error) {
	l := &entryLog{read: read, failed: failed, hard: st.HardState, unread: newWorkQueue[*piece]()}
	l.restart(st.FirstIndex-1, st.PrevTerm)
	l.snapshot = metadataOf(st.Snapshot)
	if err := l.append(st.Entries); err != nil {
		return nil, fmt.Errorf("load log: %w", err)
	}
	l.release(st.Snapshot.Index, 0)
	return l, nil
}

func metadataOf(m storage.Marker) *pb.SnapshotMetadata {
	return &pb.SnapshotMetadata{Index: new(m.Index), Term: new(m.Term), ConfState: proto.CloneOf(pb.EnsureConfState(m.ConfState))}
}

// restart drops all entries. The next one follows the entry with this index and term.
func (l *entryLog) restart(index, term uint64) {
	l.offset, l.slots = index, []slot{{term: term}}
	l.released, l.applied, l.kept = index, index, 0
}

func (l *entryLog) last() uint64 { return l.offset + uint64(len(l.slots)) - 1 }

func (l *entryLog) at(index uint64) *slot { return &l.slots[index-l.offset] }

// InitialState implements etcdraft.Storage.
func (l *entryLog) InitialState() (*pb.HardState, *pb.ConfState, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.hard, l.snapshot.GetConfState(), nil
}

// FirstIndex implements etcdraft.Storage.
func (l *entryLog) FirstIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.offset + 1, nil
}

// LastIndex implements etcdraft.Storage.
func (l *entryLog) LastIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last(), nil
}

// Term implements etcdraft.Storage.
func (l *entryLog) Term(index uint64) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case index < l.offset:
		return 0, etcdraft.ErrCompacted
	case index > l.last():
		return 0, etcdraft.ErrUnavailable
	}
	return l.at(index).term, nil
}

// Snapshot implements etcdraft.Storage.
func (l *entryLog) Snapshot() (*pb.Snapshot, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &pb.Snapshot{Metadata: proto.CloneOf(l.snapshot)}, nil
}

// Entries implements etcdraft.Storage. It reports entries that cannot be read as compacted, so that raft sends a snapshot in
// their place. Any other error would make raft panic.
//
// It never waits for the disk. It returns no entries if the first one has yet to be read from the files. raft then asks again when the
// follower answers the next heartbeat.
func (l *entryLog) Entries(lo, hi, maxSize uint64) ([]*pb.Entry, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case lo <= max(l.offset, l.lost):
		return nil, etcdraft.ErrCompacted
	case hi > l.last()+1:
		return nil, etcdraft.ErrUnavailable
	}
	hi = l.endWithin(lo, hi, maxSize)
	if lo <= l.released {
		return l.releasedEntries(lo, hi), nil
	}
	entries := make([]*pb.Entry, 0, hi-lo)
	for i := lo; i < hi; i++ {
		entries = append(entries, l.at(i).entry)
	}
	return entries, nil
}

// endWithin returns the end, at most hi, of the entries from lo on that fit into a size. The first entry always fits.
func (l *entryLog) endWithin(lo, hi, maxSize uint64) uint64 {
	for i, size := lo, uint64(0); i < hi; i++ {
		size += l.at(i).data + entryOverhead
		if size > maxSize && i > lo {
			return i
		}
	}
	return hi
}

// lastLost returns the index that a snapshot must reach to replace the entries that could not be read.
func (l *entryLog) lastLost() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// append adds entries, which replace those at and above the index of the first.
func (l *entryLog) append(entries []*pb.Entry) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range entries {
		switch index := e.GetIndex(); {
		case index <= l.offset:
		case index <= l.applied || index > l.last()+1:
			return fmt.Errorf("entry %d does not fit a log that ends at %d and is applied up to %d", index, l.last(), l.applied)
		default:
			clear(l.slots[index-l.offset:])
			l.slots = append(l.slots[:index-l.offset], slot{term: e.GetTerm(), data: uint64(len(e.GetData())), entry: e})
		}
	}
	return nil
}

// release records that raft knows the entries up to an index to be applied, and drops the oldest of them from memory until at
// most keep bytes remain. raft applies only entries that are on disk. It cannot do without the others: it panics if it fails to
// read an entry that is not applied.
func (l *entryLog) release(applied, keep uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.applied < min(applied, l.last()) {
		l.applied++
		l.kept += l.at(l.applied).data + entryOverhead
	}
	for l.kept > keep {
		l.releaseOldest()
	}
}

func (l *entryLog) releaseOldest() {
	l.released++
	s := l.at(l.released)
	s.entry, l.kept = nil, l.kept-s.data-entryOverhead
}

// setSnapshot makes a snapshot the one that raft sends. One from the leader also replaces all entries. It returns false, and
// changes nothing, if the snapshot is not newer than the current one.
func (l *entryLog) setSnapshot(m storage.Marker) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if m.Index <= l.snapshot.GetIndex() {
		return false
	}
	l.snapshot = metadataOf(m)
	if m.Received {
		l.restart(m.Index, m.Term)
	}
	return true
}

// snapshotIndex returns the index of the current snapshot, or 0.
func (l *entryLog) snapshotIndex() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.snapshot.GetIndex()
}

// snapshotAt returns the index and the term of the current snapshot.
func (l *entryLog) snapshotAt() (index, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.snapshot.GetIndex(), l.snapshot.GetTerm()
}

// firstWithin returns the lowest index from which the entries up to last are within both limits. It is last+1 if none are.
func (l *entryLog) firstWithin(last, entries, bytes uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := last + 1
	for first > l.offset+1 && last+1-first < entries && l.at(first-1).data <= bytes {
		first--
		bytes -= l.at(first).data
	}
	return first
}

// compact drops the entries up to an index, which must be applied.
func (l *entryLog) compact(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if index <= l.offset {
		return
	}
	for l.released < min(index, l.applied) {
		l.releaseOldest()
	}
	l.released, l.applied = max(l.released, index), max(l.applied, index)
	l.offset, l.slots = index, slices.Clone(l.slots[index-l.offset:])
	l.slots[0].entry = nil
}
