package statedir

import (
	"bytes"
	"errors"
	"io/fs"
	"os"

	"holdfast/internal/host/durable"
)

// Repair writes the lock, the node ID and the data keys again if their files are missing or have changed. Without them, the manager could
// not start again. It returns the names of the files that it has written. Only one goroutine may call it, and not during Close.
func (d *Dir) Repair(nodeID string) (repaired []string, err error) {
	for _, file := range []struct {
		name   string
		repair func() (bool, error)
	}{
		{lockFile, d.repairLock}, // first: if another manager has taken the directory, the files are no longer ours
		{nodeIDFile, func() (bool, error) { return repairFile(d.file(nodeIDFile), []byte(nodeID+"\n")) }},
		{keysFile, d.Vault.repair},
	} {
		done, err := file.repair()
		if err != nil {
			return repaired, err
		}
		if done {
			repaired = append(repaired, file.name)
		}
	}
	return repaired, nil
}

// repairLock locks the directory again if the locked file is no longer in it.
func (d *Dir) repairLock() (repaired bool, err error) {
	held, err := d.lock.Stat()
	if err != nil {
		return false, err
	}
	named, err := os.Stat(d.file(lockFile))
	if err == nil && os.SameFile(held, named) || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	file, err := takeLock(d.path)
	if err != nil {
		return false, err
	}
	old := d.lock
	d.lock = file
	return true, old.Close()
}

func (v *Vault) repair() (repaired bool, err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return repairFile(v.path, v.content)
}

func repairFile(path string, content []byte) (repaired bool, err error) {
	if stored, err := os.ReadFile(path); err == nil && bytes.Equal(stored, content) { //nolint:gosec // the directory's own file
		return false, nil
	}
	return true, durable.WriteFile(path, content)
}
