package storage

import (
	"io/fs"
	"os"
	"sort"

	"holdfast/internal/host/durable"
)

// OS returns the real disk. Its files use fdatasync where the platform has it, which is enough: it writes the
// content and the length.
func OS() FS { return osFS{} }

type osFS struct{}

func (osFS) MkdirAll(path string, perm fs.FileMode) error { return os.MkdirAll(path, perm) }

func (osFS) Create(path string) (File, error) {
	return openOS(path, os.O_RDWR|os.O_CREATE|os.O_EXCL)
}

func (osFS) OpenAppend(path string) (File, error) { return openOS(path, os.O_RDWR) }

func (osFS) Open(path string) (File, error) { return openOS(path, os.O_RDONLY) }

func openOS(path string, flag int) (File, error) {
	f, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (osFS) ReadDir(path string) ([]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	names, err := f.Readdirnames(-1)
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return nil, err
	}
	sort.Strings(names)
	return names, nil
}

func (osFS) Rename(oldPath, newPath string) error { return os.Rename(oldPath, newPath) }

// Remove returns before the disk space is free: for a large file that takes longer than a write to the log may wait.
func (osFS) Remove(path string) error {
	if f, err := os.Open(path); err == nil { //nolint:gosec // the storage's own file
		defer func() { go f.Close() }() //nolint:errcheck // nothing was written
	}
	return os.Remove(path)
}

func (osFS) SyncDir(path string) error { return durable.SyncDir(path) }

// osFile adapts an os.File to File.
type osFile struct{ *os.File }

func (f osFile) Sync() error { return dataSync(f.File) }

func (f osFile) Size() (int64, error) {
	st, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return st.Size(), nil
}
