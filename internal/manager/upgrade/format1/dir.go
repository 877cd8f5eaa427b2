package format1

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"holdfast/errkind"
	"holdfast/internal/cli/display"
)

const (
	segmentFiles  = "raft/log/????????????????.log"
	snapshotFiles = "raft/snap/snap-*.snap"

	// Each file begins with a magic word and the number of the format.
	segmentMagic  = "HOLDFLOG\x01\x00\x00\x00"
	snapshotMagic = "HOLDSNAP\x01\x00\x00\x00"
)

// Holds reports whether a directory has state in log format 1. One such file is enough, so that a damaged directory is recognised too.
func Holds(dir string) bool {
	files := os.DirFS(dir)
	return anyBeginsWith(files, segmentFiles, segmentMagic) || anyBeginsWith(files, snapshotFiles, snapshotMagic)
}

func anyBeginsWith(files fs.FS, pattern, magic string) bool {
	names, err := fs.Glob(files, pattern)
	if err != nil {
		return false
	}
	for _, name := range names {
		f, err := files.Open(name)
		if err != nil {
			continue // whoever opens the directory reports it
		}
		start := make([]byte, len(magic))
		_, err = io.ReadFull(f, start)
		if errors.Join(err, f.Close()) == nil && string(start) == magic {
			return true
		}
	}
	return false
}

// Read checks the log and the snapshot in a directory, and returns the state at the end of the log. It fails with errkind.Refused while
// a manager runs there, and with errkind.Invalid if the directory is damaged or has another format.
func Read(dir string) (*State, error) {
	if _, err := os.ReadDir(dir); err != nil {
		return nil, errkind.New(errkind.Invalid, "cannot read the old state directory: %v", err).
			WithHint("pass the old manager's state directory, and run the command as a user who can read it")
	}
	if !Holds(dir) {
		return nil, errkind.New(errkind.Invalid, "%s holds no readable state in log format 1", dir).
			WithHint("a directory in the current format needs no migration; check it with: managerd verify --state-dir %s", display.ShellWord(dir))
	}
	lock, err := os.Open(filepath.Join(dir, "lock"))
	if err == nil {
		defer lock.Close()
		// A shared lock needs no permission to write, and conflicts with a manager's exclusive one.
		err = unix.Flock(int(lock.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	}
	switch {
	case errors.Is(err, unix.EWOULDBLOCK):
		return nil, errkind.New(errkind.Refused, "%s is in use by a running manager", dir).WithHint("stop all managers of the cluster first")
	case err != nil && !errors.Is(err, fs.ErrNotExist): // a copy may lack the lock file
		return nil, errkind.New(errkind.Invalid, "cannot find out whether a manager runs in %s: %v", dir, err)
	}
	s, err := read(os.DirFS(dir))
	if err != nil {
		return nil, errkind.New(errkind.Invalid, "cannot read %s: %v", dir, err).
			WithHint("keep this directory, and migrate another manager's state directory or an intact copy")
	}
	return s, nil
}

func damaged(format string, args ...any) error {
	return errkind.New(errkind.Invalid, "damaged: "+format, args...)
}

func u32(b []byte) uint32 { return binary.LittleEndian.Uint32(b) }
func u64(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }

// checksum continues a checksum over more bytes.
func checksum(sum uint32, b []byte) uint32 {
	return crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), b)
}

// checkHeader checks the header of a file, and returns its checksum, which is in its last four bytes.
func checkHeader(data []byte, magic string, size int) (uint32, error) {
	if len(data) < size || string(data[:len(magic)]) != magic {
		return 0, damaged("the file has no header of log format 1")
	}
	sum := checksum(0, data[:size-4])
	if sum != u32(data[size-4:]) {
		return 0, damaged("wrong checksum of the header")
	}
	return sum, nil
}
