package storage

import (
	"errors"
	"fmt"
	"io"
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

// maxReadBytes is the size up to which Entries reads neighboring batches with one call.
const maxReadBytes = 8 << 20

// oneRead returns the first places that one read can cover. It leaves out those that have no entry below hi.
func (ps places) oneRead(hi uint64) places {
	n := 1
	for n < len(ps) && ps[n].first < hi && ps[n].segment == ps[0].segment && ps[n].offset+ps[n].length-ps[0].offset <= maxReadBytes {
		n++
	}
	return ps[:n]
}

// reader is the part of a Log that Entries and the checks share with the goroutine that appends. Nobody holds its lock while waiting for
// the disk.
type reader struct {
	mu       sync.Mutex
	places   places
	segments []segment

	damaged atomic.Uint64 // number of the newest segment that could not be read, or 0
}

// written records where a batch was written.
func (r *reader) written(b *Batch, segment *segmentHeader, offset, length int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b.Snapshot != nil && b.Snapshot.Received {
		r.places = nil
	}
	for _, e := range b.Entries {
		r.places = r.places.add(e.GetIndex(), segment, offset, length)
	}
}

// compact forgets the batches that have no live entry above index.
func (r *reader) compact(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.places = slices.Clone(r.places.from(index + 1))
}

// setSegments records which segments the log has. Call it before a segment's file is removed, so that nobody reports that as damage.
func (r *reader) setSegments(segments []segment) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.segments = append(r.segments[:0], segments...)
	if r.damaged.Load() < segments[0].number {
		r.damaged.Store(0)
	}
}

// markDamaged records that a segment cannot be read. It returns false if the log no longer has that segment.
func (r *reader) markDamaged(number uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if number < r.segments[0].number {
		return false
	}
	r.damaged.Store(max(r.damaged.Load(), number))
	return true
}

// locate returns the places of the entries from lo up to hi, or nil if the log does not have all of them.
func (r *reader) locate(lo, hi uint64) places {
	r.mu.Lock()
	defer r.mu.Unlock()
	at := r.places.from(lo)
	if len(at) == 0 || at[0].first > lo || at[len(at)-1].last < hi-1 {
		return nil
	}
	return slices.Clone(at.oneRead(hi))
}

// Entries reads the entries from lo up to, but not including, hi from the log's files. It may be called from any goroutine,
// and blocks on the disk. It does not block Append.
//
// It returns ErrCompacted if the log does not have all of these entries. Any other error means that a segment cannot be read.
// Such an error is not final: the log stops appending to that segment, and Damaged reports true until Compact has removed it.
func (l *Log) Entries(lo, hi uint64) ([]*raftpb.Entry, error) {
	entries := make([]*raftpb.Entry, 0, hi-lo)
	for next := lo; next < hi; next = lo + uint64(len(entries)) {
		at := l.reader.locate(next, hi)
		if at == nil {
			return nil, ErrCompacted
		}
		read, err := l.readBatches(at)
		if err != nil && !l.reader.markDamaged(at[0].segment.number) {
			return nil, ErrCompacted // the segment was removed meanwhile
		}
		if err != nil {
			return nil, fmt.Errorf("read entry %d of the raft log: %w", next, err)
		}
		first := at[0].first
		entries = append(entries, read[next-first:min(hi-first, uint64(len(read)))]...)
	}
	return entries, nil
}

// Damaged reports whether the log still has a segment that could not be read. It may be called from any goroutine.
func (l *Log) Damaged() bool { return l.reader.damaged.Load() != 0 }

// readBatches reads, checks and decrypts neighboring batches, and returns their live entries.
func (l *Log) readBatches(ps places) ([]*raftpb.Entry, error) {
	first, last := ps[0], ps[len(ps)-1]
	path := segmentPath(l.dir, first.segment.number)
	f, err := l.dir.FS.Open(path)
	if err != nil {
		return nil, err
	}
	l.metrics.reads.Add(1)
	length := last.offset + last.length - first.offset
	data := make([]byte, length)
	_, err = io.ReadFull(io.NewSectionReader(f, first.offset, length), data)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("read %s at offset %d: %w", path, first.offset, err)
	}
	s := &scanner{file: path, data: data, base: first.offset, header: first.segment}
	entries := make([]*raftpb.Entry, last.last-first.first+1)
	for _, at := range ps {
		if err := s.liveEntries(at, entries[at.first-first.first:at.last-first.first+1]); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

// liveEntries decodes the live entries of one batch into entries.
func (s *scanner) liveEntries(at place, entries []*raftpb.Entry) error {
	h, damage := s.batchAt(at.offset)
	if damage != nil {
		return damage
	}
	s.end, s.next = at.offset, h.seq
	err := s.records(h, func(rec *record) (err error) {
		// If the batch has several entries with one index, the last of them is the live one.
		if rec.kind == kindEntry && at.first <= rec.index && rec.index <= at.last {
			entries[rec.index-at.first], err = decodeEntry(rec)
		}
		return err
	})
	if err == nil && slices.Contains(entries, nil) {
		err = s.damaged(at.offset, "the batch lacks some of the entries %d to %d", at.first, at.last)
	}
	return err
}
