package raft

import (
	"context"
	"time"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
)

// Steps drives a node without Run and without goroutines, for a simulator with its own clock, network and disk.
// Each method does one piece of the work of Run's goroutines. Call all methods from one goroutine; they block
// only on the disk. After an error, or to simulate a crash, drop the node and open its folder again.
type Steps struct{ n *Node }

// Steps returns the steps of a node. Do not call Run on such a node.
func (n *Node) Steps() *Steps {
	n.appender.install = func(_ context.Context, marker storage.Marker) error {
		// As with Run, all earlier entries are applied before the snapshot is installed.
		for n.applier.queue.len() > 0 {
			w := n.applier.queue.takeSome(1)[0]
			if err := n.applier.do(w); err != nil {
				return err
			}
			n.afterApply(w)
		}
		return n.applier.do(applyTask{install: &installTask{marker: marker, done: make(chan error, 1)}})
	}
	var readings time.Duration // they stand for the time between two ticks
	n.core.now = func() time.Duration {
		readings++
		return time.Duration(n.core.clock)*n.cfg.Tick + readings*time.Millisecond
	}
	n.setPeers()
	return &Steps{n}
}

// Tick advances the clock by one tick. Call Turn after it.
func (s *Steps) Tick() { s.n.core.tick() }

// Turn processes received messages, finished work and calls, and queues the work that follows. It returns
// ErrRemoved once this member knows that it was removed.
func (s *Steps) Turn() error {
	if err := s.n.turn(); err != nil {
		return err
	}
	select {
	case err := <-s.n.failed:
		return err
	default:
		return nil
	}
}

// Append does up to most of the pending log writes, merged where possible.
func (s *Steps) Append(most int) error {
	for work := s.n.appender.queue.takeSome(most); len(work) > 0; {
		n, err := s.n.appender.write(context.Background(), work)
		if err != nil {
			return err
		}
		work = work[n:]
	}
	return nil
}

// Apply does one pending apply. A snapshot may be due after it: see Save.
func (s *Steps) Apply() error {
	for _, w := range s.n.applier.queue.takeSome(1) {
		if err := s.n.applier.do(w); err != nil {
			return err
		}
		s.n.afterApply(w)
	}
	return nil
}

// Save reads the old entries that followers need, and writes the snapshot that is due, if any. Its marker then becomes a pending log write.
func (s *Steps) Save() {
	s.n.memory.readPieces()
	for _, image := range s.n.snapshots.queue.takeSome(1) {
		if !s.n.saveSnapshot(image, nil) {
			s.n.snapshotFailed()
		}
	}
}

// Waiting returns how much work is pending for Append, Apply and Save.
func (s *Steps) Waiting() (appends, applies, saves int) {
	return s.n.appender.queue.len(), s.n.applier.queue.len(), s.n.snapshots.queue.len() + s.n.memory.unread.len()
}

// ReadIndex is like Node.ReadIndex, but returns before the outcome is known.
func (s *Steps) ReadIndex() *state.Outcome {
	r := &read{ctx: context.Background(), done: state.NewOutcome()}
	s.n.core.reads.add(r)
	return r.done
}

// Change is like Node.Change, but takes the ID of the change and returns before the outcome is known.
func (s *Steps) Change(id []byte, change state.ChangeType, peer holdfast.Peer) (*state.Outcome, error) {
	call, err := newChange(id, change, peer)
	if err != nil {
		return nil, err
	}
	s.n.core.startChange(call)
	return call.done, nil
}

// Transfer is like Node.Transfer, but returns before the outcome is known.
func (s *Steps) Transfer() *state.Outcome {
	done := state.NewOutcome()
	s.n.core.startTransfer(0, done)
	return done
}

// Log returns raft's view of the log. It is read-only. Unlike raft, the caller waits for entries that must be read from the files.
func (s *Steps) Log() etcdraft.Storage { return waitingLog{s.n.memory} }

type waitingLog struct{ *entryLog }

// Entries implements etcdraft.Storage.
func (l waitingLog) Entries(lo, hi, maxSize uint64) (all []*pb.Entry, _ error) {
	for next := lo; next < hi; next = lo + uint64(len(all)) {
		entries, err := l.entryLog.Entries(next, hi, maxSize)
		if err != nil {
			return nil, err
		}
		if len(entries) == 0 {
			l.readPieces()
		}
		all = append(all, entries...)
		l.mu.Lock()
		hi = l.endWithin(lo, hi, maxSize)
		l.mu.Unlock()
	}
	return all, nil
}

// Status is like Node.Status.
func (s *Steps) Status() Status { return s.n.core.status() }
