package swarmdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"holdfast/errkind"
	"holdfast/internal/host/durable"
)

// checkEmpty fails unless a folder is empty, or does not exist.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && len(entries) > 0 {
		return errkind.New(errkind.Exists, "is not empty").On("directory", dir).
			WithHint("pass the \"swarm\" directory in the data root of an engine that is not part of a swarm; " +
				"docker swarm leave empties that directory")
	}
	return err
}

// install writes files into a new folder, and gives it its name when all are on disk.
func install(dir string, files map[string][]byte) (err error) {
	dir = filepath.Clean(dir)
	temporary, err := os.MkdirTemp(filepath.Dir(dir), filepath.Base(dir)+".*")
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(temporary))
		}
	}()
	for name, data := range files {
		if err := writeFile(filepath.Join(temporary, name), data); err != nil {
			return err
		}
	}
	err = filepath.WalkDir(temporary, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		return durable.SyncDir(path)
	})
	if err != nil {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) { // it is empty: Rename does not replace folders
		return err
	}
	if err := os.Rename(temporary, dir); err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(dir))
}

func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
