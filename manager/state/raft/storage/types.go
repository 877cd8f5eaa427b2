package storage

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// Identity identifies the member that a log belongs to. It is stored in the header of each segment. The caller
// of Open must check that it is the expected one.
type Identity struct {
	ClusterID string // at most 128 bytes
	NodeID    string // at most 128 bytes
	RaftID    uint64
}

// Marker refers to a snapshot file. The last marker in the log says which snapshot to load.
type Marker struct {
	Index     uint64
	Term      uint64
	ConfState *raftpb.ConfState

	// Received is set for a snapshot from the leader. Its marker discards every entry before it in the log,
	// whatever the index. A local marker keeps the entries above its index, and those at or below it until they
	// are compacted.
	Received bool
}

// IsZero reports whether the marker refers to no snapshot.
func (m Marker) IsZero() bool { return m.Index == 0 }

// Batch is the content of one write and one sync. Its records are written in this order: snapshot marker,
// entries, hard state. Append copies what it needs, so the caller may reuse the batch.
type Batch struct {
	// HardState is the new hard state; nil keeps the old one. Its term and commit index must not decrease.
	HardState *raftpb.HardState

	// Entries are added to the log. Each replaces the entries at and above its index. That index must be at
	// most one above the index of the entry before it, in the log or the batch, and must be above the commit
	// index and the latest marker's index.
	Entries []*raftpb.Entry

	// Snapshot is the marker of a snapshot file that is complete and synced. After this batch, the commit index
	// must be at least the marker's index. That index must not be below the latest marker's: drop a local
	// snapshot that a received one has overtaken. The index of a local snapshot must be that of an entry in the
	// log, unless the log is empty.
	Snapshot *Marker

	// NoSync writes without a sync. It is allowed for a hard state in which only the commit index has changed,
	// because losing that in a crash is harmless. It does not move the offset up to which the log is known to
	// be synced.
	NoSync bool
}

// State is what Open found in a log.
type State struct {
	Identity  Identity
	HardState *raftpb.HardState // never nil

	// Snapshot is the last marker in the log, or zero if there is none. Load the file that it refers to, never
	// the newest file in the folder.
	Snapshot Marker

	// Entries are all live entries in the log, without a gap, from FirstIndex on. FirstIndex is at most
	// Snapshot.Index+1. It may be lower, even lower than the index that was given to Compact, since only whole
	// segments are removed. After a received snapshot it is Snapshot.Index+1. If there are entries, the index
	// of the last one is at least Snapshot.Index.
	Entries []*raftpb.Entry

	// FirstIndex is the index of Entries[0], or of the next entry if there are none.
	FirstIndex uint64

	// PrevTerm is the term of the entry at FirstIndex-1: 0 if FirstIndex is 1, and the snapshot's term if that
	// is the snapshot's index.
	PrevTerm uint64

	Clean   bool  // the log ends with the mark that Close writes
	Dropped int64 // bytes of a torn end that were dropped, not counting the zeros after it
	Lost    int64 // bytes after the end that had been synced, as far as RecordSynced has noted that

	// EndFile and EndOffset say where the log ends, and so where the dropped bytes began.
	EndFile   string
	EndOffset int64

	// Skipped is the first damage that was skipped because it affects only entries that the snapshot has replaced, or nil.
	Skipped error
}

// LastIndex returns the index of the last entry, or FirstIndex-1 if there are none.
func (s *State) LastIndex() uint64 { return s.FirstIndex + uint64(len(s.Entries)) - 1 }

// Options configures a log. The zero value works.
type Options struct {
	// SegmentSize is the size at which a new segment is started, at most MaxSegmentSize. 0 means
	// DefaultSegmentSize.
	SegmentSize int64

	// Check is called with the content of the log before Open writes to it. If it returns an error, Open fails
	// and does not change the log. It may be nil.
	Check func(*State) error
}

// Limits. A log or snapshot that exceeds one is refused before memory is
// allocated for it.
const (
	DefaultSegmentSize = 64 << 20
	MaxSegmentSize     = 1 << 30
	MaxBatchSize       = 256 << 20 // one Append, encoded
	MaxRecordSize      = 16 << 20  // one record of a snapshot section
	MaxSections        = 256       // sections of a snapshot
	MaxSectionName     = 64        // bytes of a section's name
)

// Metrics are the counters of a log since it was opened, and its size on disk.
type Metrics struct {
	Bytes    int64 // on disk, all segments
	Segments int64
	LastSize int64 // of the segment being written
	Writes   int64 // write calls
	Written  int64 // bytes written
	Syncs    int64 // syncs of a segment file
	SyncTime time.Duration
	DirSyncs int64 // syncs of the folder
	Reads    int64 // read calls of Entries
}
