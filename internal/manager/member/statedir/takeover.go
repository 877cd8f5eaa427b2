package statedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"holdfast/internal/host/durable"
)

// Names in a state directory while its manager takes a swarm over, and afterwards.
const (
	preparedFolder = "take-over"  // a whole state directory, which no engine may know yet
	acceptedFolder = "taken-over" // the same once the engines have accepted it, until its files are in their place
	tookOverFile   = "took-over"
)

// Prepared returns the path of the state directory with which the manager goes on if it takes a swarm over.
func Prepared(path string) string { return filepath.Join(path, preparedFolder) }

// IsComplete reports whether Create has finished in a directory.
func IsComplete(path string) bool {
	d := Dir{path: path}
	return d.has(raftFolder) && d.checkCreated(Init, Restore) == nil
}

// TookOver reports whether the engines of a swarm have accepted the manager with a state directory.
func TookOver(path string) bool {
	d := Dir{path: path}
	return d.has(tookOverFile) || d.has(acceptedFolder)
}

func (d *Dir) has(name string) bool {
	_, err := os.Stat(d.file(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// Adopt makes the prepared state the directory's own.
func (d *Dir) Adopt() error {
	if err := errors.Join(os.Rename(d.file(preparedFolder), d.file(acceptedFolder)), durable.SyncDir(d.path)); err != nil {
		return fmt.Errorf("state directory: %w", err)
	}
	return d.finishAdopting()
}

// finishAdopting completes Adopt, also after a crash. Whoever opens the directory calls it.
func (d *Dir) finishAdopting() error {
	if !d.has(acceptedFolder) {
		return nil
	}
	for _, name := range []string{nodeIDFile, certificateFile, keysFile, raftFolder} {
		if next := filepath.Join(acceptedFolder, name); d.has(next) {
			if err := errors.Join(d.remove(name), os.Rename(d.file(next), d.file(name))); err != nil {
				return fmt.Errorf("state directory: %w", err)
			}
		}
	}
	if err := errors.Join(d.remove(swarmFolder, servedFile), d.write(tookOverFile, nil)); err != nil {
		return err
	}
	return d.remove(acceptedFolder)
}

// handedBackFile is in the directory of a stopped manager from the moment at which its state may have reached the manager engines.
const handedBackFile = "handed-back"

// IsHandedBack reports whether the state was handed back to Docker while its manager was stopped.
func (d *Dir) IsHandedBack() bool { return d.has(handedBackFile) }

// SetHandedBack sets what IsHandedBack reports.
func (d *Dir) SetHandedBack(handedBack bool) error {
	if handedBack {
		return d.write(handedBackFile, nil)
	}
	return d.remove(handedBackFile)
}

// standInFile marks the copy of a state that an offline hand-back works on.
const standInFile = "stand-in"

// IsStandIn reports whether this directory is the copy for an offline hand-back. A manager on it runs no controllers. It only tells the
// workers the addresses of their new managers.
func (d *Dir) IsStandIn() bool { return d.has(standInFile) }

// MarkStandIn makes IsStandIn true for the directory of a stopped manager.
func MarkStandIn(path string) error {
	d := Dir{path: path}
	return d.write(standInFile, nil)
}
