package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
)

// snapshots records when the next snapshot is due. Only one is written at a time.
type snapshots struct {
	mu      sync.Mutex
	last    uint64 // index of the newest snapshot in the log
	size    uint64 // of its file, in bytes
	since   uint64 // bytes of entries applied after it
	writing bool
	written uint64 // the part of since that the snapshot being written contains
	queue   *workQueue[state.Image]
}

// takeSnapshot starts a snapshot if enough was applied since the last one, if w asks for one, or if the log has
// a damaged segment to get rid of. It is called between two calls of Apply, so that the image is the state at one index.
func (n *Node) takeSnapshot(w applyTask) {
	if w.install != nil { // the state is that of a snapshot on disk, which the appender has yet to report as the last one
		return
	}
	s := &n.snapshots
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.since
	for _, e := range w.message.GetEntries() {
		s.since += uint64(len(e.GetData()))
	}
	if s.since/measureAfterBytes != before/measureAfterBytes {
		n.space.measureSoon()
	}
	due := n.cfg.Settings().isSnapshotDue(n.machine.Applied().Index-s.last, s.since, s.size)
	if s.writing || !due && !w.snapshot && !n.log.Damaged() {
		return
	}
	s.writing, s.written = true, s.since
	s.queue.put(n.machine.Image())
}

// bytesPerInterval is the size of a snapshot for which the interval in entries doubles. It is large, so that replaying the further entries
// adds little to the time that loading the snapshot takes.
const bytesPerInterval = 256 << 20

// isSnapshotDue reports whether some entries with some bytes are worth a new snapshot, after one of a size. Both limits grow with that
// size, so that the cost of snapshots for each write stays bounded. A restart replays the entries, which limits the growth.
func (s Settings) isSnapshotDue(entries, bytes, size uint64) bool {
	interval := s.SnapshotInterval + s.SnapshotInterval*size/bytesPerInterval
	return entries >= interval || bytes >= max(s.SnapshotBytes, size/2)
}

// TakeSnapshot starts a snapshot, unless one is being written.
func (n *Node) TakeSnapshot() { n.applier.queue.put(applyTask{snapshot: true}) }

// saver writes snapshots until ctx ends. A failure loses nothing, but the log keeps growing. The next attempt
// follows after an increasing pause.
func (n *Node) saver(ctx context.Context) {
	pause := backoff.NewExponentialBackOff()
	pause.InitialInterval, pause.MaxInterval = time.Second, time.Minute
	rest := func(d time.Duration) {
		select {
		case <-ctx.Done():
		case <-time.After(d):
		}
	}
	for ctx.Err() == nil {
		for _, image := range n.snapshots.queue.take() {
			if saved := n.cfg.Saving(); n.saveSnapshot(image, rest) {
				saved()
				pause.Reset()
				continue
			}
			select {
			case <-ctx.Done():
			case <-time.After(pause.NextBackOff()):
			}
			n.snapshotFailed()
		}
		select {
		case <-ctx.Done():
		case <-n.snapshots.queue.wake:
		}
	}
}

// saveSnapshot removes the files of snapshots before the last one, writes a new one, and passes its marker to the appender. It
// returns false if that failed. See save for rest.
func (n *Node) saveSnapshot(image state.Image, rest func(time.Duration)) bool {
	// last moves only once a marker is durable. The index in memory moves earlier, so it could remove the snapshot that a restart needs.
	n.snapshots.mu.Lock()
	last := n.snapshots.last
	n.snapshots.mu.Unlock()
	if err := storage.RemoveOldSnapshots(n.cfg.Dir, last); err != nil {
		n.cfg.Logger.Error("cannot remove old snapshots", "before", last, "err", err)
		return false
	}
	marker, err := save(n.snapshotDir(image.Applied().Index), image, rest)
	if err != nil {
		n.cfg.Logger.Error("snapshot failed", "index", marker.Index, "err", err)
		return false
	}
	n.appender.queue.put(appendTask{snapshot: &marker})
	return true
}

// snapshotFailed allows the next snapshot to start.
func (n *Node) snapshotFailed() {
	n.snapshots.mu.Lock()
	defer n.snapshots.mu.Unlock()
	n.snapshots.writing = false
}

// snapshotDone is called when a snapshot has become the one to load, or is not needed.
func (n *Node) snapshotDone(marker storage.Marker) {
	s := &n.snapshots
	s.mu.Lock()
	defer s.mu.Unlock()
	if marker.Index >= s.last {
		s.last, s.size = marker.Index, n.snapshotSize(marker)
	}
	if marker.Received {
		s.since, s.written = 0, 0
	} else {
		s.since -= s.written
		s.writing, s.written = false, 0
	}
	n.cfg.Logger.Debug("snapshot is in place", "index", marker.Index, "received", marker.Received)
	n.calls.put(func(c *core) { c.log.unreadable = false })
	n.space.measureSoon()
}

// snapshotSize returns the size of a snapshot file, or 0 if it cannot be read. It only affects when the next
// snapshot is taken.
func (n *Node) snapshotSize(marker storage.Marker) uint64 {
	size, err := storage.SnapshotSize(n.cfg.Dir, marker.Index, marker.Term)
	if err != nil {
		n.cfg.Logger.Warn("cannot read the size of a snapshot", "index", marker.Index, "err", err)
	}
	return size
}

// SnapshotFile opens the snapshot file that a message refers to, to send it to a peer. If the file cannot be
// read, a new snapshot is taken.
func (n *Node) SnapshotFile(m *pb.Message) (io.ReadCloser, int64, error) {
	meta := m.GetSnapshot().GetMetadata()
	f, size, err := storage.OpenSnapshotFile(n.cfg.Dir, meta.GetIndex(), meta.GetTerm())
	if err != nil {
		n.replaceUnreadable(meta.GetIndex(), err)
		return nil, 0, err
	}
	return ownFile{SnapshotFile: f, failed: func(err error) { n.replaceUnreadable(meta.GetIndex(), err) }}, size, nil
}

// replaceUnreadable requests a new snapshot to replace one whose file cannot be read.
func (n *Node) replaceUnreadable(index uint64, err error) {
	n.calls.put(func(c *core) {
		if c.markUnreadable(index) {
			n.damages.Add(1)
			n.cfg.Logger.Error("cannot read this manager's own snapshot file: taking a new snapshot", "index", index, "err", err)
		}
		if c.log.unreadable {
			n.TakeSnapshot()
		}
	})
}

// ownFile is a snapshot file that is being sent. It reports read errors to failed.
type ownFile struct {
	*storage.SnapshotFile
	failed func(error)
}

// Read implements io.Reader.
func (f ownFile) Read(p []byte) (int, error) {
	n, err := f.SnapshotFile.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		f.failed(err)
	}
	return n, err
}

// ReceiveSnapshot reads a snapshot file from a peer, checks it and makes it durable, and passes the message to
// raft after that.
func (n *Node) ReceiveSnapshot(m *pb.Message, file io.Reader) error {
	meta := m.GetSnapshot().GetMetadata()
	w, err := storage.ReceiveSnapshot(n.snapshotDir(meta.GetIndex()), meta.GetIndex(), meta.GetTerm())
	if err != nil {
		return fmt.Errorf("receive snapshot at entry %d: %w", meta.GetIndex(), err)
	}
	if _, err := io.Copy(w, file); err != nil {
		return errors.Join(fmt.Errorf("receive snapshot at entry %d: %w", meta.GetIndex(), err), w.Abort())
	}
	if err := w.Commit(); err != nil {
		return fmt.Errorf("receive snapshot at entry %d: %w", meta.GetIndex(), err)
	}
	n.Receive([]*pb.Message{m})
	return nil
}
