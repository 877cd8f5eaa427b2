package statedir

import (
	"errors"
	"fmt"
	"os"

	"holdfast/internal/durable"
	"holdfast/manager/state/raft/storage"
)

// Names in a state folder while a new log replaces the old one, and after that.
const (
	nextRaftFolder = "raft.new"
	oldRaftFolder  = "raft.old"
)

// ReplaceLog lets write make a new log, and puts that in the place of the old one, which gets another name.
func (d *Dir) ReplaceLog(write func(storage.Dir) error) error {
	next := d.Raft()
	next.Path = d.file(nextRaftFolder)
	if err := os.RemoveAll(next.Path); err != nil { // of an attempt that was interrupted
		return fmt.Errorf("state folder: %w", err)
	}
	if err := write(next); err != nil {
		return err
	}
	err := os.RemoveAll(d.file(oldRaftFolder))
	if err == nil {
		err = os.Rename(d.file(raftFolder), d.file(oldRaftFolder))
	}
	if err == nil {
		err = os.Rename(d.file(nextRaftFolder), d.file(raftFolder))
	}
	if err == nil {
		err = durable.SyncDir(d.path)
	}
	if err != nil {
		return fmt.Errorf("state folder: %w", err)
	}
	return nil
}

// finishReplacing puts the new log in its place if a crash has interrupted ReplaceLog. Whoever opens the folder calls it.
func (d *Dir) finishReplacing() error {
	_, err := os.Stat(d.file(raftFolder))
	if !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := os.Rename(d.file(nextRaftFolder), d.file(raftFolder)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("state folder: %w", err)
	}
	return nil
}
