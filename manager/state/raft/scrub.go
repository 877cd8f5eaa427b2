package raft

import (
	"context"
	"time"

	"holdfast/manager/state/raft/storage"
)

const (
	// scrubPause is the time between two reads of the scrubber, and between two checks that the files exist.
	scrubPause = time.Second
	// After each pass, the scrubber rests for scrubRest times as long as the pass took, and for at least minScrubRest.
	scrubRest    = 10
	minScrubRest = 30 * time.Second
)

// scrubber reads the log and the snapshot back at a low rate until ctx ends. While this member runs, it has the whole state in memory, so
// a new snapshot repairs any damage. At the next start it would be too late.
func (n *Node) scrubber(ctx context.Context) {
	pause := func() error {
		select {
		case <-ctx.Done():
		case <-time.After(scrubPause):
			n.checkFiles()
			n.recordSynced()
		}
		return ctx.Err()
	}
	for rest := minScrubRest; ; {
		for range rest / scrubPause {
			if pause() != nil {
				return
			}
		}
		began := time.Now()
		n.checkContents(ctx, pause)
		rest = max(minScrubRest, scrubRest*time.Since(began))
	}
}

// recordSynced leaves the evidence by which the next start notices that the disk has lost synced writes.
func (n *Node) recordSynced() {
	if err := n.log.RecordSynced(); err != nil {
		n.cfg.Logger.Warn("cannot record how far the raft log is synced", "err", err)
	}
}

// checkFiles starts a repair if a file is missing.
func (n *Node) checkFiles() {
	if err := n.log.CheckFiles(); err != nil {
		n.replaceDamaged(err)
	} else if n.log.Damaged() {
		n.TakeSnapshot() // the last one could not replace entries that were not applied yet
	}
	n.checkSnapshot(func(index, term uint64) error { return storage.CheckSnapshotExists(n.cfg.Dir, index, term) })
}

// checkContents starts a repair if a file is damaged. pause fails once ctx has ended.
func (n *Node) checkContents(ctx context.Context, pause storage.Pause) {
	if err := n.log.CheckContents(pause); err != nil && ctx.Err() == nil {
		n.replaceDamaged(err)
	}
	n.checkSnapshot(func(index, term uint64) error {
		if err := storage.CheckSnapshot(n.cfg.Dir, index, term, pause); ctx.Err() == nil {
			return err
		}
		return nil
	})
}

// checkSnapshot runs a check on the current snapshot, if there is one, and replaces the snapshot if the check fails.
func (n *Node) checkSnapshot(check func(index, term uint64) error) {
	index, term := n.memory.snapshotAt()
	if index == 0 {
		return
	}
	if err := check(index, term); err != nil {
		n.replaceUnreadable(index, err)
	}
}

// replaceDamaged is called when a part of the log cannot be read. A snapshot takes its place.
func (n *Node) replaceDamaged(err error) {
	n.damages.Add(1)
	n.cfg.Logger.Error("cannot read this manager's own raft log: taking a snapshot to replace the damaged part", "err", err)
	n.TakeSnapshot()
}
