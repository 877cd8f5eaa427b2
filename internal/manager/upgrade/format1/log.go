package format1

import (
	"fmt"
	"io/fs"
)

// Kinds of records.
const (
	kindHardState = 1 // index is the commit index
	kindEntry     = 2 // body is a raftpb.Entry
	kindMarker    = 3 // index and term name a snapshot
	kindBase      = 4 // begins a segment; index is the last entry before it
	kindOpened    = 5 // the manager started
	kindClosed    = 6 // the manager stopped
)

// markerReceived is the subtype of the marker for a snapshot that the leader sent.
const markerReceived = 1

// raftLog is the result of replaying the records of all segments.
type raftLog struct {
	identity
	snapshot record   // the newest marker; its index is 0 if there is none
	entries  []record // without gaps, and without those that were overwritten
	last     uint64   // index of the last entry
	commit   uint64
	torn     uint64
}

func readLog(files fs.FS) (*raftLog, error) {
	names, err := fs.Glob(files, segmentFiles) // sorted, which is the order of their numbers
	if err != nil || len(names) == 0 {
		return nil, damaged("raft/log has no segments")
	}
	l := &raftLog{}
	var previous *segment
	for i, name := range names {
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, err
		}
		if previous, err = l.addSegment(data, previous, i == len(names)-1); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	if l.commit > l.last {
		return nil, damaged("entries up to %d were committed, but the log ends at %d", l.commit, l.last)
	}
	if beforeFirst := l.last - uint64(len(l.entries)); beforeFirst > l.snapshot.index {
		return nil, damaged("entries %d to %d are missing: a segment before %s was removed", l.snapshot.index+1, beforeFirst, names[0])
	}
	return l, nil
}

func (l *raftLog) addSegment(data []byte, previous *segment, newest bool) (*segment, error) {
	s, err := openSegment(data)
	if err != nil {
		return nil, err
	}
	if previous != nil && (s.number != previous.number+1 || s.previousChain != previous.chain) {
		return nil, damaged("the segment before it is missing, truncated, or from another log")
	}
	l.identity = s.identity
	l.torn, err = s.scan(newest, l.add)
	return s, err
}

func (l *raftLog) add(r record) error {
	switch r.kind {
	case kindBase:
		if l.last != 0 && r.index != l.last {
			return damaged("the segment continues after entry %d, but the log ends at %d", r.index, l.last)
		}
		l.last = r.index
	case kindHardState:
		l.commit = r.index
	case kindEntry:
		if r.index <= l.commit || r.index > l.last+1 {
			return damaged("entry %d does not fit a log that ends at %d and is committed up to %d", r.index, l.last, l.commit)
		}
		// A new leader overwrites uncommitted entries: this one replaces all from its index on.
		for len(l.entries) > 0 && l.entries[len(l.entries)-1].index >= r.index {
			l.entries = l.entries[:len(l.entries)-1]
		}
		l.entries, l.last = append(l.entries, r), r.index
	case kindMarker:
		l.snapshot = r
		// A snapshot from the leader replaces the whole log, also entries with higher indexes.
		if r.subtype == markerReceived || l.last == 0 {
			l.entries, l.last = nil, r.index
		}
	case kindOpened, kindClosed:
	default:
		return damaged("unknown kind of record: %d", r.kind)
	}
	return nil
}
