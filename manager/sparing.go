package manager

import (
	"errors"
	"io"
	"os"
	"syscall"
)

// sparing returns a function that writes a backup like save. If dir is on the disk of the state directory, it fails before the backup takes
// the space that the log and the next snapshot need.
func (m *Manager) sparing(dir string, save func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		if isOnSameDisk(dir, m.cfg.StateDir) {
			w = sparingWriter{w, m.member.Node.Spare}
		}
		return save(w)
	}
}

func isOnSameDisk(a, b string) bool {
	deviceOf := func(path string) any {
		if info, err := os.Stat(path); err == nil {
			if s, ok := info.Sys().(*syscall.Stat_t); ok {
				return s.Dev
			}
		}
		return path
	}
	return deviceOf(a) == deviceOf(b)
}

type sparingWriter struct {
	to    io.Writer
	spare func() (bytes uint64, ok bool)
}

// Write implements io.Writer.
func (w sparingWriter) Write(b []byte) (int, error) {
	if spare, ok := w.spare(); ok && uint64(len(b)) > spare {
		return 0, errors.New("the backup would take the space that the manager needs; free some space, or put --backup-dir on another disk")
	}
	return w.to.Write(b)
}
