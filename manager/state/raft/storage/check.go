package storage

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"syscall"
)

// CheckedAtOnce is the number of bytes that a check reads between two pauses.
const CheckedAtOnce = 1 << 20

// Pause is called by a check before each read. If it returns an error, the check ends with that error, and reports no damage.
type Pause func() error

// CheckFiles returns an error if a file of the log is missing or too short. It reads only log/end. After such an error, Damaged reports
// true, as after an error of Entries. It does not report a segment that is older than a known damaged one.
func (l *Log) CheckFiles() error {
	segments := l.reader.undamaged()
	for i, s := range segments {
		err := withFile(l.dir.FS, segmentPath(l.dir, s.number), s.checkSize)
		if err == nil && i == 0 {
			err = checkEndFile(l.dir) // a new segment replaces that file, too
		}
		if isDamage(err) && l.reader.markDamaged(s.number) {
			return err
		}
	}
	return nil
}

// CheckContents is like CheckFiles, but reads all segments, and compares their checksums.
func (l *Log) CheckContents(pause Pause) error {
	for _, s := range l.reader.undamaged() {
		err := withFile(l.dir.FS, segmentPath(l.dir, s.number), func(path string, f File) error {
			return s.checkBatches(path, paced(f, whilePresent(l.dir.FS, path, pause)))
		})
		if paused, ok := errors.AsType[pauseError](err); ok {
			return paused.error
		}
		if isDamage(err) && l.reader.markDamaged(s.number) {
			return err
		}
	}
	return nil
}

// CheckSnapshotExists returns an error if a snapshot file cannot be opened.
func CheckSnapshotExists(d Dir, index, term uint64) error {
	if _, err := SnapshotSize(d, index, term); isDamage(err) {
		return err
	}
	return nil
}

// CheckSnapshot reads a snapshot file, and returns an error if it is missing or if a checksum is wrong.
func CheckSnapshot(d Dir, index, term uint64, pause Pause) error {
	err := withFile(d.FS, snapPath(d.Path, index, term), func(path string, f File) error {
		size, err := f.Size()
		if err != nil {
			return err
		}
		r, err := newSnapshotReader(path, paced(f, whilePresent(d.FS, path, pause)), size, snapHeader{index: index, term: term}, d.Keys)
		for h := (chunkHeader{}); err == nil && h.kind != chunkTrailer; {
			h, err = r.in.next()
		}
		return err
	})
	if paused, ok := errors.AsType[pauseError](err); ok {
		return paused.error
	}
	if !isDamage(err) {
		return nil
	}
	return err
}

// isDamage reports whether an error is about a file, and not about the process, which may have run out of file descriptors.
func isDamage(err error) bool {
	return err != nil && !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) && !errors.Is(err, syscall.ENOMEM)
}

// undamaged returns the segments after the last damaged one, newest first.
func (r *reader) undamaged() []segment {
	r.mu.Lock()
	defer r.mu.Unlock()
	segments := slices.DeleteFunc(slices.Clone(r.segments), func(s segment) bool { return s.number <= r.damaged.Load() })
	slices.Reverse(segments)
	return segments
}

func withFile(fsys FS, path string, use func(path string, f File) error) error {
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(use(path, f), f.Close())
}

func checkEndFile(d Dir) error {
	_, exists, err := readEnd(d)
	if err == nil && !exists {
		return &DamageError{File: filepath.Join(logDir(d.Path), endName), Reason: "the file is missing"}
	}
	return err
}

func (s segment) checkSize(path string, f File) error {
	size, err := f.Size()
	if err == nil && size < s.size {
		return &DamageError{File: path, Offset: size, Reason: fmt.Sprintf("the file is %d bytes long and was at least %d", size, s.size)}
	}
	return err
}

// checkBatches compares the checksums of a segment. It holds one batch in memory at a time, and decrypts nothing.
func (s segment) checkBatches(path string, file io.Reader) error {
	sc := &scanner{file: path, header: s.header}
	readMore := func(n int64) error {
		have := len(sc.data)
		sc.data = slices.Grow(sc.data, int(n))[:have+int(n)]
		if _, err := io.ReadFull(file, sc.data[have:]); err != nil {
			return fmt.Errorf("read %s at offset %d: %w", path, sc.base, err)
		}
		return nil
	}
	if err := readMore(segmentHeaderSize); err != nil {
		return err
	}
	if _, err := decodeSegmentHeader(path, sc.data); err != nil {
		return err
	}
	for sc.base = segmentHeaderSize; sc.base < s.size; sc.base += int64(len(sc.data)) {
		sc.data = sc.data[:0]
		if err := readMore(batchHeaderSize); err != nil {
			return err
		}
		if h, ok := sc.headerAt(sc.base); ok { // otherwise batchAt reports the header
			if err := readMore(int64(h.length) - batchHeaderSize); err != nil { //nolint:gosec // checked by headerAt
				return err
			}
		}
		if _, damage := sc.batchAt(sc.base); damage != nil {
			return damage
		}
	}
	return nil
}

// whilePresent returns a Pause that also ends the check of a file that has been removed, because an open file keeps its space on the disk.
// If the file is still needed, that is damage.
func whilePresent(fsys FS, path string, pause Pause) Pause {
	return func() error {
		if err := pause(); err != nil {
			return pauseError{err}
		}
		return withFile(fsys, path, func(string, File) error { return nil })
	}
}

// paced returns a reader that pauses before each read of a file, and that reads from the disk instead of the kernel's cache if it can.
func paced(f File, pause Pause) io.Reader {
	if cached, ok := f.(interface{ dropCache() }); ok {
		cached.dropCache()
	}
	return bufio.NewReaderSize(pausingReader{f, pause}, CheckedAtOnce)
}

type pausingReader struct {
	file  File
	pause Pause
}

// pauseError is an error of a Pause.
type pauseError struct{ error }

// Read implements io.Reader.
func (r pausingReader) Read(p []byte) (int, error) {
	if err := r.pause(); err != nil {
		return 0, err
	}
	return r.file.Read(p[:min(len(p), CheckedAtOnce)])
}
