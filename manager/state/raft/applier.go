package raft

import (
	"context"
	"errors"
	"fmt"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
)

// applyTask is one task of the applier: entries to apply, a snapshot to install, or a request to take a
// snapshot.
type applyTask struct {
	message  *pb.Message
	install  *installTask
	snapshot bool
}

type installTask struct {
	marker storage.Marker
	done   chan error
}

// applier is the only caller of the store's Apply and Restore.
type applier struct {
	machine state.Machine
	dir     storage.Dir

	queue   *workQueue[applyTask]
	results *workQueue[applyResult]
	after   func(applyTask) // called after each task, on the applier's goroutine
}

// applyResult reports applied entries, or an installed snapshot, to the loop.
type applyResult struct {
	entries     []*pb.Entry
	responses   []*pb.Message
	index, term uint64 // of an installed snapshot
}

// run does the queued tasks until ctx ends. An error is final.
func (a *applier) run(ctx context.Context) error {
	for {
		for _, w := range a.queue.take() {
			if ctx.Err() != nil {
				return nil
			}
			if err := a.do(w); err != nil {
				return err
			}
			a.after(w)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-a.queue.wake:
		}
	}
}

func (a *applier) do(w applyTask) error {
	if w.snapshot {
		return nil // a.after takes the snapshot
	}
	if w.install != nil {
		err := a.restore(w.install.marker)
		if err == nil {
			a.results.put(applyResult{index: w.install.marker.Index, term: w.install.marker.Term})
		}
		w.install.done <- err
		return err
	}
	entries, err := committed(w.message.GetEntries())
	if err != nil {
		return err
	}
	if err := a.machine.Apply(entries); err != nil {
		return err
	}
	a.results.put(applyResult{entries: w.message.GetEntries(), responses: w.message.GetResponses()})
	return nil
}

// checkReceived returns ErrAhead if a received snapshot lacks entries that were applied here. It is called
// while nothing is being applied and before the log refers to the snapshot, so that this member still has all
// its entries.
func (a *applier) checkReceived(marker storage.Marker) error {
	r, err := storage.OpenReceived(a.dir, marker.Index, marker.Term)
	if err != nil {
		return fmt.Errorf("open snapshot at entry %d: %w", marker.Index, err)
	}
	has, err := a.machine.Holds(r)
	if err = errors.Join(err, r.Close()); err != nil {
		return fmt.Errorf("read snapshot at entry %d: %w", marker.Index, err)
	}
	if !has {
		return errAhead(fmt.Sprintf("the leader's snapshot at entry %d does not contain these entries", marker.Index))
	}
	return nil
}

// restore replaces the store's state with the log's snapshot. It checks that the snapshot has the index, the
// term and the membership that its marker says.
func (a *applier) restore(marker storage.Marker) error {
	r, err := storage.OpenSnapshot(a.dir, marker.Index, marker.Term)
	if err != nil {
		return storage.WithRemedy(fmt.Errorf("open snapshot at entry %d: %w", marker.Index, err))
	}
	err = a.machine.Restore(r)
	if closeErr := r.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return storage.WithRemedy(fmt.Errorf("load snapshot at entry %d: %w", marker.Index, err))
	}
	at := a.machine.Applied()
	if at.Index != marker.Index || at.Term != marker.Term {
		return fmt.Errorf("snapshot at entry %d of term %d contains the state at entry %d of term %d",
			marker.Index, marker.Term, at.Index, at.Term)
	}
	if err := confState(at.Peers).Equivalent(pb.EnsureConfState(marker.ConfState)); err != nil {
		return fmt.Errorf("the membership in the snapshot at entry %d differs from that in the log: %w", marker.Index, err)
	}
	return nil
}

// save writes a complete and durable snapshot file and returns its marker. If rest is set, save calls it after each part, with
// the time that the part took.
func save(dir storage.Dir, image state.Image, rest func(time.Duration)) (storage.Marker, error) {
	at := image.Applied()
	marker := storage.Marker{Index: at.Index, Term: at.Term, ConfState: confState(at.Peers)}
	w, err := storage.CreateSnapshot(dir, at.Index, at.Term)
	if err != nil {
		return marker, err
	}
	var sections state.SectionWriter = w
	if rest != nil {
		sections = &restingWriter{SnapshotWriter: w, rest: rest, since: time.Now()}
	}
	if err := image.Save(sections); err != nil {
		if abortErr := w.Abort(); abortErr != nil {
			return marker, fmt.Errorf("%w (and its file was not removed: %w)", err, abortErr)
		}
		return marker, err
	}
	return marker, w.Commit()
}

// restingWriter writes a snapshot in parts. It syncs each of them, because a large sync at the end would hold up those of the
// log, and then rests, so that a large snapshot takes no more than half of a processor and of the disk from the writers.
type restingWriter struct {
	*storage.SnapshotWriter
	rest  func(time.Duration)
	since time.Time // start of the part
	bytes int       // in the part
}

// Record implements state.SectionWriter.
func (w *restingWriter) Record(b []byte) error {
	const part = 2 << 20
	if err := w.SnapshotWriter.Record(b); err != nil {
		return err
	}
	w.bytes += len(b)
	if w.bytes < part {
		return nil
	}
	if err := w.Sync(); err != nil {
		return err
	}
	w.rest(time.Since(w.since))
	w.since, w.bytes = time.Now(), 0
	return nil
}
