package storage

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"path/filepath"
	"sync"
)

const (
	syncedName  = "synced"
	syncedMagic = "HOLDSYNC"
	syncedSize  = 24
)

// syncedMark is the content of log/synced. Unlike log/end, that file is only evidence: a log that falls short of it is still opened, so
// that the other members can replace what it has lost.
type syncedMark struct {
	segment uint32 // the checksum of the segment's header, so that the mark fits no segment of another log
	offset  int64
}

// syncedMarks passes the mark from the goroutine that appends to the one that calls RecordSynced.
type syncedMarks struct {
	mu      sync.Mutex
	pending syncedMark // zero once it is recorded
}

func (m *syncedMarks) swap(next syncedMark) (was syncedMark) {
	m.mu.Lock()
	defer m.mu.Unlock()
	was, m.pending = m.pending, next
	return was
}

// RecordSynced notes in log/synced how far the log has been synced, so that the next Open can report State.Lost. It does nothing if no
// batch was synced since the last call. Append does not wait for it, and its errors do not affect the log. It must be called from one
// goroutine at a time, and not during or after Close.
func (l *Log) RecordSynced() error {
	mark := l.marks.swap(syncedMark{})
	if mark == (syncedMark{}) {
		return nil
	}

	// Overwriting the file needs no commit of the file system's journal, which could delay the syncs of the log.
	f, err := l.dir.FS.OpenAppend(syncedPath(l.dir))
	isNew := errors.Is(err, fs.ErrNotExist)
	if isNew {
		f, err = l.dir.FS.Create(syncedPath(l.dir))
	}
	if err != nil {
		return err
	}

	_, err = f.Write(mark.encode())
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil || !isNew {
		return err
	}
	return l.dir.FS.SyncDir(logDir(l.dir.Path))
}

func syncedPath(d Dir) string { return filepath.Join(logDir(d.Path), syncedName) }

func (m syncedMark) encode() []byte {
	le := binary.LittleEndian
	b := le.AppendUint32([]byte(syncedMagic), m.segment)
	b = le.AppendUint64(b, uint64(m.offset)) //nolint:gosec // a file's size
	return le.AppendUint32(b, checksum(0, b))
}

// syncedOffset returns the offset up to which log/synced says that a segment was synced. It returns 0 if the file is about another
// segment, or is missing or incomplete, as a crash can leave it.
func syncedOffset(d Dir, segment *segmentHeader) int64 {
	b, err := readFile(d.FS, syncedPath(d), nil)
	if err != nil || len(b) != syncedSize {
		return 0
	}
	mark := syncedMark{segment: segment.crc, offset: int64(binary.LittleEndian.Uint64(b[12:]))} //nolint:gosec // as it was written
	if string(mark.encode()) != string(b) {
		return 0
	}
	return mark.offset
}

// removeSynced removes log/synced, when log/end is about to take its place. Writing that file syncs the folder.
func removeSynced(d Dir) error {
	if _, err := readFile(d.FS, syncedPath(d), nil); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return d.FS.Remove(syncedPath(d))
}
