package storage

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
)

// segment is what the log remembers of a segment file.
type segment struct {
	number    uint64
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
	r := &replay{}
	var buf []byte
	for i, n := range numbers {
		path := filepath.Join(logDir(d.Path), segmentName(n))
		if buf, err = readFile(d.FS, path, buf); err != nil {
			return nil, fmt.Errorf("raft log: %w", err)
		}
		h, err := decodeSegmentHeader(path, buf)
		if err != nil {
			return nil, err
		}
		if err := ld.checkFollows(path, n, h); err != nil {
			return nil, err
		}
		if err := h.open(path, buf, d.Keys); err != nil {
			return nil, err
		}
		ld.header = h
		ld.tail = &scanner{file: path, data: buf, header: h, last: i == len(numbers)-1, synced: h.created}
		if n == end.segment {
			ld.tail.synced = max(h.created, end.offset)
		}
		ld.segments = append(ld.segments, segment{number: n, size: int64(len(buf))})
		if err := ld.scan(r); err != nil {
			return nil, err
		}
	}
	ld.pos = r.pos
	ld.state, err = r.finish(logDir(d.Path), segmentName(numbers[0]))
	if err != nil {
		return nil, err
	}
	if err := checkSnapshots(d, ld.state.LastIndex()); err != nil {
		return nil, err
	}
	ld.torn = int64(len(buf)) - ld.tail.end
	ld.tail.data = nil
	ld.segments[len(ld.segments)-1].size = ld.tail.end
	ld.state.Identity = ld.header.identity
	ld.state.Clean = ld.tail.closed && ld.torn == 0
	ld.state.Dropped = ld.torn
	return ld, nil
}

// checkFollows returns an error if a segment does not continue the one that was read before it.
func (ld *loaded) checkFollows(path string, number uint64, h *segmentHeader) error {
	damaged := func(format string, args ...any) error {
		return &DamageError{File: path, Record: h.firstSeq, Reason: fmt.Sprintf(format, args...)}
	}
	if h.number != number {
		return damaged("its header belongs to segment %d", h.number)
	}
	if ld.tail == nil {
		return nil
	}
	prev := ld.segments[len(ld.segments)-1]
	switch {
	case number != prev.number+1:
		return damaged("the segment before it, %s, is missing", segmentName(number-1))
	case h.identity != ld.header.identity:
		return damaged("it belongs to another log: %+v, not %+v", h.identity, ld.header.identity)
	case h.prevSize != prev.size || h.prevChain != ld.tail.chain || h.firstSeq != ld.tail.next:
		return damaged("it does not continue %s: that file had %d bytes (checksum %08x, next record %#x) and now has %d (%08x, %#x)",
			segmentName(prev.number), h.prevSize, h.prevChain, h.firstSeq, prev.size, ld.tail.chain, ld.tail.next)
	}
	return nil
}

// scan replays the segment that was read last, and keeps track of which segments have live entries.
func (ld *loaded) scan(r *replay) error {
	begin := true
	return ld.tail.scan(func(rec *record) error {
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
