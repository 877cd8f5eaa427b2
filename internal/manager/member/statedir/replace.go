package statedir

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/internal/host/durable"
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
		return fmt.Errorf("state directory: %w", err)
	}
	if err := write(next); err != nil {
		return err
	}
	err := os.Rename(d.file(oldRaftFolder), d.file(oldRaftFolder+time.Now().UTC().Format(".20060102T150405.000Z"))) // it may be the way back
	if err == nil || errors.Is(err, os.ErrNotExist) {
		err = os.Rename(d.file(raftFolder), d.file(oldRaftFolder))
	}
	if err == nil {
		err = os.Rename(d.file(nextRaftFolder), d.file(raftFolder))
	}
	if err == nil {
		err = durable.SyncDir(d.path)
	}
	if err != nil {
		return fmt.Errorf("state directory: %w", err)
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
		return fmt.Errorf("state directory: %w", err)
	}
	return nil
}

// HasOtherLogs reports whether there are logs beside the present one, which need data keys, too.
func (d *Dir) HasOtherLogs() (bool, error) {
	entries, err := os.ReadDir(d.path)
	return slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return e.Name() == swarmFolder || strings.HasPrefix(e.Name(), oldRaftFolder)
	}), err
}
