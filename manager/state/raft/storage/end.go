package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
)

const (
	endName  = "end"
	endMagic = "HOLDLEND"
	endSize  = 32
)

// logEnd is the content of log/end: the log was synced up to this offset in this segment. Segment 0 means that
// the log is being created.
type logEnd struct {
	segment uint64
	offset  int64
}

func (e logEnd) encode() []byte {
	b := make([]byte, endSize)
	le := binary.LittleEndian
	copy(b, endMagic)
	le.PutUint32(b[8:], formatVersion)
	le.PutUint64(b[12:], e.segment)
	le.PutUint64(b[20:], uint64(e.offset)) //nolint:gosec // a file's size
	le.PutUint32(b[endSize-4:], checksum(0, b[:endSize-4]))
	return b
}

// write makes log/end durable. Everything up to its offset must be synced before.
func (e logEnd) write(d Dir) error {
	f, err := createDurable(d.FS, logDir(d.Path), endName, e.encode())
	if err != nil {
		return err
	}
	return f.Close()
}

// readEnd returns false if the file does not exist.
func readEnd(d Dir) (logEnd, bool, error) {
	path := filepath.Join(logDir(d.Path), endName)
	b, err := readFile(d.FS, path, nil)
	if errors.Is(err, fs.ErrNotExist) {
		return logEnd{}, false, nil
	}
	if err != nil {
		return logEnd{}, false, fmt.Errorf("raft log: %w", err)
	}
	le := binary.LittleEndian
	switch {
	case len(b) != endSize || string(b[:8]) != endMagic:
		return logEnd{}, false, &DamageError{File: path, Reason: "it is not a log end file"}
	case checksum(0, b[:endSize-4]) != le.Uint32(b[endSize-4:]):
		return logEnd{}, false, &DamageError{File: path, Reason: "wrong checksum"}
	case le.Uint32(b[8:]) != formatVersion:
		return logEnd{}, false, &VersionError{File: path, What: "version", Have: le.Uint32(b[8:])}
	}
	return logEnd{segment: le.Uint64(b[12:]), offset: int64(le.Uint64(b[20:]))}, true, nil //nolint:gosec // as it was written
}

// checkEnd returns an error if there were newer segments than those with these numbers. If there are none, it
// also returns an error if there is a snapshot, because then there was a log.
func checkEnd(d Dir, numbers []uint64) (logEnd, error) {
	end, there, err := readEnd(d)
	if err != nil {
		return end, err
	}
	gone := func(format string, args ...any) (logEnd, error) {
		return end, &InconsistentError{Dir: logDir(d.Path), Reason: fmt.Sprintf(format, args...)}
	}
	switch n := len(numbers); {
	case n > 0 && !there:
		if _, err := ReadIdentity(d); err != nil { // older versions did not create the file: report the version
			return end, err
		}
		return gone("the file %s, which records where the log ends, is missing", endName)
	case end.segment > 0 && (n == 0 || numbers[n-1] < end.segment):
		return gone("the newest segment, %s, is missing", segmentName(end.segment))
	case n > 0:
		return end, nil
	}
	return end, eachSnapshot(d, func(f snapFile) error {
		if f.kind == snapTemporary {
			return nil
		}
		_, err := gone("the log is missing, but the snapshot %s exists", f.name)
		return err
	})
}

// checkSnapshots returns an error if there is a snapshot of an entry after the end of the log. The end of the
// log is then missing. A received snapshot counts only once the log has had its marker.
func checkSnapshots(d Dir, last uint64) error {
	return eachSnapshot(d, func(f snapFile) error {
		if f.kind != snapNamed || f.index <= last {
			return nil
		}
		return &InconsistentError{Dir: logDir(d.Path), Reason: fmt.Sprintf(
			"it ends at entry %d, but the snapshot %s is at entry %d: the newer entries are missing", last, f.name, f.index)}
	})
}
