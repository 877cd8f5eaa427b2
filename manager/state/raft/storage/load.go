package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
)

// segment is what the log remembers of a segment file.
type segment struct {
	number    uint64
	header    *segmentHeader // nil if it cannot be read
	size      int64
	maxIndex  uint64 // highest index of a live entry in it; 0 if it has none
	truncated bool   // entries above maxIndex were replaced or discarded
}

// loaded is a log that was read from disk.
type loaded struct {
	state    *State
	pos      position
	segments []segment // oldest first
	places   places
	header   *segmentHeader
	tail     *scanner // scanner of the newest segment, without the segment's data
	torn     int64    // bytes after tail.end
	temps    []string // names of temporary files

	damage  error  // the first damage that was skipped, or nil
	damaged uint64 // number of the last segment with such damage
}

// Exists reports whether dir has a log. A Create that did not finish leaves none. If there was a log once and
// it is gone, Exists returns an InconsistentError that names what is missing. It changes nothing on disk.
func Exists(d Dir) (bool, error) {
	numbers, _, err := listSegments(d)
	if err == nil && len(numbers) == 0 {
		_, err = checkEnd(d, nil)
	}
	return len(numbers) > 0, WithRemedy(err)
}

// Verify checks the log and its snapshot, and changes nothing on disk. A torn end is not an error: see
// State.Dropped. The errors are those of Open and OpenSnapshot. The log must not be open for appending at the
// same time.
func Verify(d Dir) (*State, error) {
	ld, err := load(d)
	if err != nil {
		return nil, WithRemedy(err)
	}
	if m := ld.state.Snapshot; !m.IsZero() {
		if err := verifySnapshot(d, m.Index, m.Term); err != nil {
			return nil, WithRemedy(err)
		}
	}
	return ld.state, nil
}

// listSegments returns the numbers of the segments, in order, and the names of temporary files. It ignores
// other files.
func listSegments(d Dir) (numbers []uint64, temps []string, err error) {
	names, err := d.FS.ReadDir(logDir(d.Path))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("raft log: %w", err)
	}
	for _, name := range names {
		if n, ok := parseSegmentName(name); ok {
			numbers = append(numbers, n)
		} else if base, ok := strings.CutSuffix(name, tempSuffix); ok {
			if _, ok := parseSegmentName(base); ok || base == endName {
				temps = append(temps, name)
			}
		}
	}
	return numbers, temps, nil
}

// load reads and checks the whole log. It changes nothing.
func load(d Dir) (*loaded, error) {
	numbers, temps, err := listSegments(d)
	if err != nil {
		return nil, err
	}
	end, err := checkEnd(d, numbers)
	if err != nil {
		return nil, err
	}
	if len(numbers) == 0 {
		return nil, fmt.Errorf("%s: %w", logDir(d.Path), ErrNoLog)
	}
	ld := &loaded{temps: temps}
	err = ld.read(d, numbers, end)
	if err != nil && ld.damage != nil {
		return nil, ld.damage // the snapshot does not replace the damaged part
	}
	if err != nil {
		return nil, err
	}
	ld.torn = int64(len(ld.tail.data)) - ld.tail.end
	ld.state.Dropped = max(ld.tail.written()-ld.tail.end, 0)
	ld.state.Lost = max(syncedOffset(d, ld.header)-ld.tail.end, 0)
	ld.tail.data = nil
	ld.segments[len(ld.segments)-1].size = ld.tail.end
	ld.state.EndFile, ld.state.EndOffset, ld.state.Skipped = ld.tail.file, ld.tail.end, ld.damage
	ld.state.Identity = ld.header.identity
	ld.state.Clean = ld.tail.closed && ld.torn == 0
	return ld, nil
}

// read replays the segments with these numbers, and checks the result.
func (ld *loaded) read(d Dir, numbers []uint64, end logEnd) (err error) {
	r := &replay{}
	for i, n := range numbers {
		isLast := i == len(numbers)-1
		ld.segments = append(ld.segments, segment{number: n})
		err := ld.openSegment(d, r, end, isLast)
		if err == nil {
			err = ld.scan(r)
		}
		_, hasOtherVersion := errors.AsType[*VersionError](err)
		if err != nil && (isLast || hasOtherVersion) {
			return err
		}
		if err != nil {
			ld.skip(r, err, n)
		}
	}
	ld.pos = r.pos
	if ld.state, err = r.finish(logDir(d.Path), segmentName(numbers[0])); err != nil {
		return err
	}
	return checkSnapshots(d, ld.state.LastIndex())
}

// openSegment reads the file of the last segment in the list, checks its header, and makes it the one that scan replays.
func (ld *loaded) openSegment(d Dir, r *replay, end logEnd, isLast bool) error {
	seg := &ld.segments[len(ld.segments)-1]
	var buf []byte
	if ld.tail != nil {
		buf = ld.tail.data
	}
	path := segmentPath(d, seg.number)
	buf, err := readFile(d.FS, path, buf)
	if err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	h, err := decodeSegmentHeader(path, buf)
	if err != nil {
		return err
	}
	if err := ld.checkBelongs(path, seg.number, h); err != nil {
		return err
	}
	if err := ld.checkFollows(path, h); err != nil {
		ld.skip(r, err, seg.number-1)
	}
	if err := h.open(path, buf, d.Keys); err != nil {
		return err
	}
	seg.header, seg.size, ld.header = h, int64(len(buf)), h
	ld.tail = &scanner{file: path, data: buf, header: h, last: isLast, synced: h.created}
	if seg.number == end.segment {
		ld.tail.synced = max(h.created, end.offset)
	}
	return nil
}

// skip continues after damage in a segment, without the entries before the damage. replay.finish refuses the log if those are needed.
func (ld *loaded) skip(r *replay, damage error, segment uint64) {
	ld.damage, ld.damaged, ld.places = cmp.Or(ld.damage, damage), segment, nil
	noteEntry(ld.segments, 0)
	r.skip()
}

// checkBelongs returns an error if a header is that of another segment, or of another log.
func (ld *loaded) checkBelongs(path string, number uint64, h *segmentHeader) error {
	switch {
	case h.number != number:
		return h.damaged(path, "its header belongs to segment %d", h.number)
	case ld.header != nil && h.identity != ld.header.identity:
		return h.damaged(path, "it belongs to another log: %+v, not %+v", h.identity, ld.header.identity)
	}
	return nil
}

func (h *segmentHeader) damaged(path, format string, args ...any) error {
	return &DamageError{File: path, Record: h.firstSeq, Reason: fmt.Sprintf(format, args...)}
}

// checkFollows returns an error if a segment does not continue the one that was read before it.
func (ld *loaded) checkFollows(path string, h *segmentHeader) error {
	if len(ld.segments) == 1 {
		return nil
	}
	switch prev := ld.segments[len(ld.segments)-2]; {
	case h.number != prev.number+1:
		return h.damaged(path, "the segment before it, %s, is missing", segmentName(h.number-1))
	case prev.header == nil: // it was skipped
	case h.prevSize != prev.size || h.firstSeq != ld.tail.next || h.prevChain != ld.tail.chain && ld.damaged != prev.number:
		return h.damaged(path, "it does not continue %s: that file had %d bytes (checksum %08x, next record %#x) and now has %d (%08x, %#x)",
			segmentName(prev.number), h.prevSize, h.prevChain, h.firstSeq, prev.size, ld.tail.chain, ld.tail.next)
	}
	return nil
}

// scan replays the segment that was read last, and keeps track of which segments have live entries.
func (ld *loaded) scan(r *replay) error {
	begin := true
	skip := func(damage error) {
		ld.skip(r, damage, ld.header.number)
		begin = false
	}
	return ld.tail.scan(skip, func(rec *record) error {
		if err := r.record(rec, begin); err != nil {
			return err
		}
		begin = false
		switch {
		case rec.kind == kindEntry:
			noteEntry(ld.segments, rec.index)
			ld.places = ld.places.add(rec.index, ld.header, ld.tail.end, ld.tail.length)
		case rec.kind == kindMarker && rec.typ == markerReceived:
			noteEntry(ld.segments, 0)
			ld.places = nil
		}
		return nil
	})
}

// noteEntry records that an entry with this index was written to the last segment. Index 0 means that all
// entries so far were discarded.
func noteEntry(segments []segment, index uint64) {
	for i := range segments {
		if s := &segments[i]; s.maxIndex >= index {
			s.maxIndex, s.truncated = max(index, 1)-1, true
		}
	}
	last := &segments[len(segments)-1]
	last.maxIndex, last.truncated = index, false
}

// readFile reads a whole file into buf, which it enlarges if needed.
func readFile(fsys FS, path string, buf []byte) (_ []byte, err error) {
	f, err := fsys.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > MaxSegmentSize+2*MaxBatchSize {
		return nil, &DamageError{File: path, Reason: fmt.Sprintf("the file is %d bytes long, more than any segment", size)}
	}
	if int64(cap(buf)) < size {
		buf = make([]byte, size)
	}
	buf = buf[:size]
	if _, err := io.ReadFull(f, buf); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	return buf, nil
}
