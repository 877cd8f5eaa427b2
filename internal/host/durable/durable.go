// Package durable writes files that must survive a crash.
package durable

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
)

// WriteFile replaces a file, which only its owner can read. After a crash there is the old content or the new. When it returns nil, the new
// content is on disk.
func WriteFile(path string, data []byte) error {
	return Write(path, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}

// Write is like WriteFile, for what fill writes. Until then the file is hidden, as .NAME.RANDOM.tmp.
func Write(path string, fill func(*os.File) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*.tmp")
	if err != nil {
		return err
	}
	if err = fill(f); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return SyncDir(filepath.Dir(path))
}

// RemoveUnfinished removes what a crash during Write has left in a folder. Nobody may be writing there.
func RemoveUnfinished(dir string) error {
	entries, err := os.ReadDir(dir)
	unfinished := regexp.MustCompile(`^\..+\.[0-9]+\.tmp$`)
	for _, e := range entries {
		if unfinished.MatchString(e.Name()) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())), SyncDir(dir))
		}
	}
	return err
}

// SyncDir makes the names of new and removed files in a folder survive a crash.
func SyncDir(path string) error {
	if runtime.GOOS == "windows" { // it cannot sync a directory
		return nil
	}
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// MkdirAll is os.MkdirAll, and makes the names of the directories that it creates survive a crash.
func MkdirAll(path string, perm os.FileMode) error {
	path = filepath.Clean(path)
	parent := filepath.Dir(path)
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) || parent == path {
		return os.MkdirAll(path, perm)
	}
	if err := MkdirAll(parent, perm); err != nil {
		return err
	}
	if err := os.MkdirAll(path, perm); err != nil {
		return err
	}
	return SyncDir(parent)
}
