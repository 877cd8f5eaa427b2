package raft

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"holdfast/manager/state/raft/storage"
)

// The log can be compacted only after a snapshot, and the new snapshot needs room beside the old one. So a member that let its disk fill
// up could never free it. It therefore keeps track of what the next snapshot needs, takes that snapshot early when space runs low, and
// keeps a reserve for the writes that must go on meanwhile.
const (
	reserveShare = 8 // of the file system
	maxReserve   = 256 << 20

	measureEvery      = time.Second
	measureAfterBytes = 256 << 10 // of applied entries
	// shortPause is the time between the snapshots with which a member that is short of space finds out whether its state has shrunk.
	shortPause = 5 * time.Second
)

// Space is the state of a member's disk. It is zero if that is unknown.
type Space struct {
	Free   uint64 // bytes, including those of snapshots that are replaced or being written
	Needed uint64 // for the next snapshot and the reserve
	// Reserve is the part of Needed that is kept for the writes that must go on while the member is short.
	Reserve uint64
}

// IsShort reports whether the next snapshot may not fit.
func (s Space) IsShort() bool { return s.Free < s.Needed }

// space is what a node knows of its disk.
type space struct {
	last  atomic.Pointer[Space]
	isLow atomic.Bool   // less than another reserve is left before the member is short
	due   chan struct{} // signaled when it is time to measure again

	mu      sync.Mutex
	refused struct{ index, bytes uint64 } // of the last snapshot that did not fit; it has at least these bytes
}

// Space returns the state of the disk as it was last measured.
func (n *Node) Space() Space {
	if s := n.space.last.Load(); s != nil {
		return *s
	}
	return Space{}
}

// Spare returns how many bytes others can write to the disk before this member runs low on space. ok is false if that is unknown.
func (n *Node) Spare() (bytes uint64, ok bool) {
	free, reserve, ok := n.disk()
	return free - min(free, max(n.Space().Needed, reserve)+reserve), ok
}

// disk returns the free bytes of the file system, and how many of them are kept for the log.
func (n *Node) disk() (free, reserve uint64, ok bool) {
	if n.cfg.Disk == nil {
		return 0, 0, false
	}
	free, size, err := n.cfg.Disk()
	return free, min(size/reserveShare, maxReserve), err == nil && size > 0
}

func (s *space) measureSoon() {
	select {
	case s.due <- struct{}{}:
	default:
	}
}

// watchSpace measures the disk until ctx ends, and takes the snapshots that make room on it.
func (n *Node) watchSpace(ctx context.Context) {
	if n.cfg.Disk == nil {
		return
	}
	ticker := time.NewTicker(measureEvery)
	defer ticker.Stop()
	for asked := time.Now(); ; {
		if n.measureSpace(time.Since(asked) >= shortPause) {
			asked = time.Now()
			n.TakeSnapshot()
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-n.space.due:
		}
	}
}

// measureSpace updates the result of Space. It reports whether a snapshot should be taken now.
func (n *Node) measureSpace(hasPaused bool) (wantsSnapshot bool) {
	n.snapshots.mu.Lock()
	last, size, since, isWriting := n.snapshots.last, n.snapshots.size, n.snapshots.since, n.snapshots.writing
	n.snapshots.mu.Unlock()
	others := storage.OtherSnapshotBytes(n.cfg.Dir, last) // first: a snapshot that grows meanwhile must not count twice
	free, reserve, ok := n.disk()
	if !ok {
		return false
	}
	now := Space{Free: free + others, Needed: max(size+since, n.space.refusedAfter(last)) + reserve, Reserve: reserve}
	isLow := free < now.Needed+reserve
	n.space.isLow.Store(isLow)
	if before := n.space.last.Swap(&now); now.IsShort() != (before != nil && before.IsShort()) {
		n.reportSpace(now)
	}
	if isLow && others > 0 && !isWriting {
		storage.RemoveOldSnapshots(n.cfg.Dir, last) //nolint:errcheck,gosec // the next snapshot tries again, and reports it
	}
	return isLow && !isWriting && since > 0 && (since >= reserve/8 || now.IsShort() && hasPaused)
}

func (n *Node) reportSpace(s Space) {
	if s.IsShort() {
		n.cfg.Logger.Warn("the disk lacks space for the next snapshot; free some blocks or inodes, or enlarge the disk",
			"free", s.Free, "needed", s.Needed)
	} else {
		n.cfg.Logger.Info("the disk has space for the next snapshot again", "free", s.Free, "needed", s.Needed)
	}
	if n.cfg.SpaceChanged != nil {
		n.cfg.SpaceChanged()
	}
}

// refusedAfter returns the least size of a snapshot that did not fit, unless the snapshot at an index has made it unnecessary.
func (s *space) refusedAfter(index uint64) (bytes uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refused.index <= index {
		return 0
	}
	return s.refused.bytes
}

// snapshotDir returns the directory for writing the snapshot at an index. A write fails if it would leave less than half of the reserve,
// or of what is left of that. So a state that has shrunk can free the disk however full that is.
func (n *Node) snapshotDir(index uint64) storage.Dir {
	dir, written := n.cfg.Dir, uint64(0)
	before, reserve, _ := n.disk()
	kept := min(before, reserve) / 2
	dir.FS = admittingFS{dir.FS, func(bytes uint64) error {
		written += bytes
		if free, _, ok := n.disk(); !ok || free >= bytes+kept {
			return nil
		}
		n.space.mu.Lock()
		defer n.space.mu.Unlock()
		n.space.refused.index, n.space.refused.bytes = index, written
		n.space.measureSoon()
		return fmt.Errorf("the snapshot would take the space that the log needs: %w", syscall.ENOSPC)
	}}
	return dir
}

// admittingFS asks before each write to the files that it creates.
type admittingFS struct {
	storage.FS
	admit func(bytes uint64) error
}

// Create implements storage.FS.
func (a admittingFS) Create(path string) (storage.File, error) {
	f, err := a.FS.Create(path)
	if err != nil {
		return nil, err
	}
	return admittingFile{f, a.admit}, nil
}

type admittingFile struct {
	storage.File
	admit func(bytes uint64) error
}

// Write implements io.Writer.
func (f admittingFile) Write(b []byte) (int, error) {
	if err := f.admit(uint64(len(b))); err != nil {
		return 0, err
	}
	return f.File.Write(b)
}
