package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
)

// Open reads the log, loads its snapshot, and returns a node that is ready to run.
func Open(cfg Config) (*Node, error) {
	cfg.setDefaults()
	log, st, err := storage.Open(cfg.Dir, storage.Options{SegmentSize: cfg.SegmentSize, Check: cfg.check})
	if err != nil {
		return nil, err
	}
	n := &Node{
		cfg: cfg, identity: st.Identity, log: log, committed: st.HardState.GetCommit(), torn: st.Dropped,
		inbox: newInbox(), calls: newWorkQueue[func(*core)](),
		space: space{due: make(chan struct{}, 1)}, wake: make(chan struct{}, 1), stopped: make(chan struct{}), failed: make(chan error, 1),
	}
	if n.machine, n.transport, err = cfg.Build(n, st.Identity); err == nil {
		err = n.load(st)
	}
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	n.reportOpened(st)
	return n, nil
}

// reportOpened logs what was left out when the log was opened.
func (n *Node) reportOpened(st *storage.State) {
	if st.Lost > 0 {
		n.damages.Add(1)
		n.cfg.Logger.Error("the disk has lost synced writes at the end of the raft log; they are gone unless another manager has them; "+
			"check the disk", "file", st.EndFile, "offset", st.EndOffset, "bytes", st.Lost, "last_entry", st.LastIndex())
	} else if st.Dropped > 0 {
		n.cfg.Logger.Warn("dropped an incomplete write at the end of the raft log; this is normal after a power failure, "+
			"but acknowledged writes are missing here if the disk has lost synced data",
			"file", st.EndFile, "offset", st.EndOffset, "bytes", st.Dropped, "last_entry", st.LastIndex())
	}
	if st.Skipped != nil {
		n.damages.Add(1)
		n.cfg.Logger.Error("skipped a damaged part of the raft log, which the snapshot has replaced; check the disk", "err", st.Skipped)
	}
}

// check returns an error if the store cannot read the log or its snapshot.
func (c *Config) check(st *storage.State) error {
	if c.CheckSnapshot != nil && !st.Snapshot.IsZero() {
		r, err := storage.OpenSnapshot(c.Dir, st.Snapshot.Index, st.Snapshot.Term)
		if err != nil {
			return err
		}
		_, record, err := r.Next()
		if err == nil {
			err = c.CheckSnapshot(record)
		}
		if err = errors.Join(err, r.Close()); err != nil {
			return err
		}
	}
	for _, e := range st.Entries {
		if c.CheckEntry == nil || e.GetType() != pb.EntryNormal {
			continue
		}
		if err := c.CheckEntry(e.GetData()); err != nil {
			return fmt.Errorf("log entry %d: %w", e.GetIndex(), err)
		}
	}
	return nil
}

func (n *Node) load(st *storage.State) error {
	var err error
	if n.memory, err = newEntryLog(st, n.log.Entries, n.replaceDamaged); err != nil {
		return err
	}
	n.applier = &applier{
		machine: n.machine, dir: n.cfg.Dir,
		queue: newWorkQueue[applyTask](), results: newWorkQueue[applyResult](), after: n.afterApply,
	}
	n.appender = &appender{
		log: n.log, memory: n.memory, dir: n.cfg.Dir, keep: n.cfg.Settings, isLow: n.space.isLow.Load, hard: st.HardState,
		id: n.identity.RaftID, send: n.transport.Send,
		queue: newWorkQueue[appendTask](), responses: newWorkQueue[[]*pb.Message](),
		checkReceived: n.applier.checkReceived, install: n.install, snapshotDone: n.snapshotDone, applied: n.applied.Load,
	}
	if !st.Snapshot.IsZero() {
		if err := n.applier.restore(st.Snapshot); err != nil {
			return err
		}
		n.snapshots.size = n.snapshotSize(st.Snapshot)
	}
	// The loaded snapshot is good, so the others are not needed. Remove them now, with everything that a crash
	// left incomplete, because no new snapshot is in progress yet.
	if err := storage.RemoveSnapshots(n.cfg.Dir, st.Snapshot); err != nil {
		return err
	}
	n.snapshots.last, n.snapshots.queue = st.Snapshot.Index, newWorkQueue[state.Image]()
	n.applied.Store(st.Snapshot.Index)
	opened := time.Now()
	n.core, err = newCore(coreConfig{
		id: n.identity.RaftID, electionTicks: n.cfg.ElectionTicks, storage: n.memory,
		applied: st.Snapshot.Index, appliedTerm: st.Snapshot.Term, machine: n.machine,
		process: binary.BigEndian.Uint64(randomID()), peerProcess: n.transport.Process,
		now: func() time.Duration { return time.Since(opened) }, logger: raftLogger{n.cfg.Logger},
	})
	return err
}
