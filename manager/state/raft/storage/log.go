package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync/atomic"
	"time"
)

// Log is a log that is open for appending. Append, Compact and Close must be called from one goroutine. The other
// methods may be called from any.
type Log struct {
	dir   Dir
	limit int64 // size at which a new segment is started

	file     File
	header   *segmentHeader // of the newest segment
	segments []segment      // oldest first; the last one is being written
	size     int64          // of the newest segment
	synced   int64          // everything before this offset is synced
	zeroedTo int64          // if this offset is above size, the file has zeros up to it
	chain    uint32
	pos      position
	enc      encoder
	err      error // final: all later calls return it

	marks   syncedMarks
	reader  reader
	metrics counters
}

// counters are the values behind Metrics, which any goroutine may read.
type counters struct {
	bytes, segments, last, writes, written, syncs, syncTime, dirSyncs, reads atomic.Int64
}

// Metrics returns the current counters. It may be called from any goroutine.
func (l *Log) Metrics() Metrics {
	c := &l.metrics
	return Metrics{
		Bytes:    c.bytes.Load(),
		Segments: c.segments.Load(),
		LastSize: c.last.Load(),
		Writes:   c.writes.Load(),
		Written:  c.written.Load(),
		Syncs:    c.syncs.Load(),
		SyncTime: time.Duration(c.syncTime.Load()),
		DirSyncs: c.dirSyncs.Load(),
		Reads:    c.reads.Load(),
	}
}

// Append writes a batch with one write, and makes it durable with one sync unless it is NoSync. An empty batch
// does nothing. If the segment is full, or if the batch has a marker, the batch starts a new segment. This costs a rename and a sync of the
// folder too, and a sync of the old segment if its end is not synced.
//
// Any error is final, even that of a batch that does not fit the log. All later calls return it, and whether
// the batch was written is unknown until the log is opened again. Append blocks on the disk. The caller may
// reuse the batch.
func (l *Log) Append(b Batch) error {
	if l.err != nil {
		return l.err
	}
	if b.HardState == nil && len(b.Entries) == 0 && b.Snapshot == nil {
		return nil
	}
	next, err := l.pos.after(&b)
	if err != nil {
		return l.fail(fmt.Errorf("append to raft log: %w", err))
	}
	offset := l.size
	if l.needsNewSegment(&b) {
		offset, err = segmentHeaderSize, l.roll(&b)
	} else {
		err = l.append(&b)
	}
	if err != nil {
		return l.fail(fmt.Errorf("append to raft log: %w", err))
	}
	l.pos = next
	l.reader.written(&b, l.header, offset, l.size-offset)
	if b.Snapshot != nil && b.Snapshot.Received {
		noteEntry(l.segments, 0)
	}
	if n := len(b.Entries); n > 0 {
		for i := range b.Entries {
			// Indexes go up by one, except where an entry replaces earlier ones.
			if i == 0 || b.Entries[i].GetIndex() <= b.Entries[i-1].GetIndex() {
				noteEntry(l.segments, b.Entries[i].GetIndex())
			}
		}
		l.segments[len(l.segments)-1].maxIndex = b.Entries[n-1].GetIndex()
	}
	return nil
}

// needsNewSegment reports whether a batch must start a new segment. A marker does, so that Compact can remove the entries before it. They
// may contain purged secrets, and a quiet cluster would take months to fill the segment.
func (l *Log) needsNewSegment(b *Batch) bool {
	isFull, hasOldKey := l.size >= l.limit, l.dir.Keys.newest() != l.header.dataKey
	return isFull || hasOldKey || b.Snapshot != nil || l.reader.damaged.Load() == l.header.number
}

func (l *Log) append(b *Batch) error {
	l.enc.reset(0)
	if err := l.enc.batch(b); err != nil {
		return err
	}
	if err := l.writeBatch(); err != nil {
		return err
	}
	if err := l.writeZeros(int64(len(l.enc.buf))); err != nil || b.NoSync {
		return err
	}
	return l.syncAll()
}

// writeBatch writes the encoded batch to the newest segment.
func (l *Log) writeBatch() error {
	crc := l.enc.finish(l.header, l.size, l.synced)
	if err := l.write(l.enc.buf); err != nil {
		return err
	}
	l.advance(int64(len(l.enc.buf)), crc)
	return nil
}

func (l *Log) write(b []byte) error {
	n, err := l.file.Write(b)
	l.metrics.writes.Add(1)
	l.metrics.written.Add(int64(n))
	if err == nil && n < len(b) {
		err = io.ErrShortWrite
	}
	return err
}

func (l *Log) sync() error {
	began := time.Now()
	defer func() { l.metrics.syncTime.Add(int64(time.Since(began))) }()
	l.metrics.syncs.Add(1)
	return l.file.Sync()
}

// syncAll syncs the newest segment, and records that all its batches are durable.
func (l *Log) syncAll() error {
	if err := l.sync(); err != nil {
		return err
	}
	l.synced = l.size
	l.marks.swap(syncedMark{segment: l.header.crc, offset: l.synced})
	return nil
}

// advance records that a batch was written to the newest segment.
func (l *Log) advance(n int64, crc uint32) {
	l.size += n
	l.chain = extendChain(l.chain, crc)
	l.updateMetrics()
}

func (l *Log) updateMetrics() {
	l.segments[len(l.segments)-1].size = l.size
	total := int64(0)
	for i := range l.segments {
		total += l.segments[i].size
	}
	l.metrics.bytes.Store(total)
	l.metrics.last.Store(l.size)
	l.metrics.segments.Store(int64(len(l.segments)))
	l.reader.setSegments(l.segments)
}

// roll starts a new segment whose first batch contains b. The old segment is synced before the new one gets its
// name, so the existence of the new one proves that the old one is complete.
func (l *Log) roll(b *Batch) error {
	if err := l.finishSegment(); err != nil {
		return err
	}
	h := &segmentHeader{
		identity:  l.header.identity,
		number:    l.header.number + 1,
		prevSize:  l.size,
		prevChain: l.chain,
	}
	chain, err := l.enc.segment(l.dir.Keys, h, &l.pos, b)
	if err != nil {
		return err
	}
	f, err := createDurable(l.dir.FS, logDir(l.dir.Path), segmentName(h.number), l.enc.buf)
	if errors.Is(err, fs.ErrNotExist) && makeFolders(l.dir) == nil { // somebody has removed the folder
		f, err = createDurable(l.dir.FS, logDir(l.dir.Path), segmentName(h.number), l.enc.buf)
	}
	if err != nil {
		return err
	}
	old := l.file
	l.file, l.header, l.chain = f, h, chain
	l.size, l.synced = int64(len(l.enc.buf)), int64(len(l.enc.buf))
	l.segments = append(l.segments, segment{number: h.number, header: h})
	l.metrics.writes.Add(1)
	l.metrics.written.Add(l.size)
	l.metrics.syncs.Add(1)
	l.metrics.dirSyncs.Add(1)
	l.updateMetrics()
	return errors.Join(old.Close(), l.writeEnd())
}

// writeEnd records the end of the log in log/end. Everything must be synced before.
func (l *Log) writeEnd() error {
	l.metrics.dirSyncs.Add(1)
	return logEnd{segment: l.header.number, offset: l.size}.write(l.dir)
}

// Compact removes the oldest segments, as long as they have no live entry above index. All entries above index
// stay, and so does the term of the entry at index. The caller decides which entries are needed; index must not
// be above that of the latest snapshot marker. The newest segment always stays, so entries at and below index
// may still be there when the log is opened again. Segments are removed one by one, oldest first, each durably
// before the next, so that a crash leaves no gap.
//
// Compact blocks on the disk if there is something to remove. An error of the disk is final, as for Append; an
// index that is too high is not.
func (l *Log) Compact(index uint64) error {
	if l.err != nil {
		return l.err
	}
	if index > l.pos.marker.Index {
		return fmt.Errorf("compact raft log to %d: the latest snapshot is at %d", index, l.pos.marker.Index)
	}
	l.reader.compact(index)
	for len(l.segments) > 1 && l.segments[0].removable(index) {
		path := segmentPath(l.dir, l.segments[0].number)
		l.segments = append(l.segments[:0], l.segments[1:]...)
		l.updateMetrics() // also tells readers that the segment is gone, or they would take the missing file for damage
		if err := l.dir.FS.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return l.fail(fmt.Errorf("compact raft log: %w", err))
		}
		l.metrics.dirSyncs.Add(1)
		if err := l.dir.FS.SyncDir(logDir(l.dir.Path)); err != nil {
			return l.fail(fmt.Errorf("compact raft log: %w", err))
		}
	}
	return nil
}

// removable reports whether a segment can be removed when entries up to index are not needed.
//
// The entry at index may be the last live one in this segment, with those after it replaced. Then only this
// segment has its term, which is needed as the term before the first entry. So the segment stays until index is
// higher.
func (s *segment) removable(index uint64) bool {
	return s.maxIndex < index || s.maxIndex == index && !s.truncated
}

// Close syncs the log, writes and syncs a closing mark, and closes the file. After a final error it only closes
// the file, and returns that error. Later calls return ErrClosed.
func (l *Log) Close() error {
	if errors.Is(l.err, ErrClosed) {
		return l.err
	}
	err := l.err
	if err == nil {
		err = l.finishSegment()
	}
	if err == nil {
		l.enc.reset(0)
		l.enc.close(l.enc.open(kindClosed, 0, 0, 0))
		err = l.writeBatch()
	}
	if err == nil {
		err = l.syncAll()
	}
	if err == nil {
		err = errors.Join(removeSynced(l.dir), l.writeEnd())
	}
	l.err = fmt.Errorf("raft log: %w", ErrClosed)
	if err = errors.Join(err, l.file.Close()); err != nil {
		return fmt.Errorf("close raft log: %w", err)
	}
	return nil
}

func (l *Log) fail(err error) error {
	l.err = err
	return err
}
