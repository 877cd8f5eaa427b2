package storage

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"go.etcd.io/raft/v3/raftpb"
)

// place says where the batch is that contains the live entries from first to last.
type place struct {
	first, last    uint64
	segment        *segmentHeader
	offset, length int64
}

// places lists the batches that have live entries, in the order of their indexes and without a gap.
type places []place

// add records that an entry was written to a batch. The entry replaces those at and above its index.
func (ps places) add(index uint64, segment *segmentHeader, offset, length int64) places {
	for len(ps) > 0 && ps[len(ps)-1].first >= index {
		ps = ps[:len(ps)-1]
	}
	if len(ps) > 0 {
		newest := &ps[len(ps)-1]
		if newest.segment == segment && newest.offset == offset {
			newest.last = index
			return ps
		}
		newest.last = index - 1
	}
	return append(ps, place{first: index, last: index, segment: segment, offset: offset, length: length})
}

// from returns the places of the entry at index and of all later ones.
func (ps places) from(index uint64) places {
	return ps[sort.Search(len(ps), func(i int) bool { return ps[i].last >= index }):]
}

// reader is the part of a Log that Entries shares with the goroutine that appends.
type reader struct {
	mu     sync.Mutex
	places places
	// unread contains the entries that the last call of Entries has decoded and not returned. A batch can be much larger than
	// what one call asks for, and the next call usually continues in it.
	unread []*raftpb.Entry

	damaged atomic.Uint64 // number of the newest segment that could not be read, or 0
}

// written records where a batch was written.
func (r *reader) written(b *Batch, segment *segmentHeader, offset, length int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b.Snapshot != nil && b.Snapshot.Received {
		r.places, r.unread = nil, nil
	}
	for _, e := range b.Entries {
		if n := len(r.unread); n > 0 && e.GetIndex() <= r.unread[n-1].GetIndex() {
			r.unread = nil
		}
		r.places = r.places.add(e.GetIndex(), segment, offset, length)
	}
}

// compact forgets the batches that have no live entry above index.
func (r *reader) compact(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.places, r.unread = slices.Clone(r.places.from(index+1)), nil
}

// Entries reads the entries from lo up to, but not including, hi from the log's files. It may be called from any goroutine,
// and blocks on the disk.
//
// It returns ErrCompacted if the log does not have all of these entries. Any other error means that a segment cannot be read.
// Such an error is not final: the log stops appending to that segment, and Damaged reports true until Compact has removed it.
func (l *Log) Entries(lo, hi uint64) ([]*raftpb.Entry, error) {
	r := &l.reader
	r.mu.Lock()
	defer r.mu.Unlock()
	entries := make([]*raftpb.Entry, 0, hi-lo)
	for next := lo; next < hi; {
		if len(r.unread) == 0 || r.unread[0].GetIndex() != next {
			at := r.places.from(next)
			if len(at) == 0 || at[0].first > next {
				return nil, ErrCompacted
			}
			batch, err := l.readBatch(at[0])
			if err != nil {
				r.damaged.Store(max(r.damaged.Load(), at[0].segment.number))
				return nil, fmt.Errorf("read entry %d of the raft log: %w", next, err)
			}
			r.unread = batch[next-at[0].first:]
		}
		n := min(hi-next, uint64(len(r.unread)))
		entries = append(entries, r.unread[:n]...)
		clear(r.unread[:n])
		r.unread, next = r.unread[n:], next+n
	}
	return entries, nil
}

// Damaged reports whether the log still has a segment that Entries could not read. It may be called from any goroutine.
func (l *Log) Damaged() bool { return l.reader.damaged.Load() != 0 }

// readBatch reads, checks and decrypts one batch, and returns its live entries.
func (l *Log) readBatch(at place) ([]*raftpb.Entry, error) {
	path := filepath.Join(logDir(l.dir.Path), segmentName(at.segment.number))
	f, err := l.dir.FS.Open(path)
	if err != nil {
		return nil, err
	}
	l.metrics.reads.Add(1)
	data := make([]byte, at.length)
	_, err = io.ReadFull(io.NewSectionReader(f, at.offset, at.length), data)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("read %s at offset %d: %w", path, at.offset, err)
	}
	s := &scanner{file: path, data: data, base: at.offset, header: at.segment, end: at.offset}
	h, damage := s.batchAt(at.offset)
	if damage != nil {
		return nil, damage
	}
	s.next = h.seq
	entries := make([]*raftpb.Entry, at.last-at.first+1)
	err = s.records(h, func(rec *record) (err error) {
		// If the batch has several entries with one index, the last of them is the live one.
		if rec.kind == kindEntry && at.first <= rec.index && rec.index <= at.last {
			entries[rec.index-at.first], err = decodeEntry(rec)
		}
		return err
	})
	if err == nil && slices.Contains(entries, nil) {
		err = s.damaged(at.offset, "the batch lacks some of the entries %d to %d", at.first, at.last)
	}
	return entries, err
}
