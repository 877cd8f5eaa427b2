package store

import (
	"bytes"
	"context"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/pipeline"
)

// retry is a request that has been carried out before.
type retry struct {
	first   *holdfast.RequestRecord
	waiting *pipeline.Pending // the first one's transaction, if that is not committed yet
	digest  []byte            // of the retry
}

// recognize reports whether a request must be carried out. If not, it completes the run.
func (s *MemoryStore) recognize(req state.Request, r *run) (isNew bool, _ error) {
	if req.ID == "" {
		return true, nil
	}
	seen, err := wire.ParseRequestID(req.ID)
	if err != nil {
		return false, err
	}

	if waiting, first := s.known(req, seen); first != nil {
		r.outcome, r.retry = retried, retry{first: first, waiting: waiting, digest: req.Digest}
		return false, nil
	}

	// This must follow the lookup. Apply can drop the record at any time, and by an earlier floor, a forgotten request would look new and
	// run twice.
	newer, err := s.checkRequest(req.ID, seen, s.head.Revision)
	r.reading.err = newer // wrong if this member no longer leads: confirm checks that
	return newer == nil && err == nil, err
}

// known returns the record of a request that is committed or waiting, and its transaction if it is waiting. The queue
// must be checked first: a transaction is in the root's table before it leaves the queue.
func (s *MemoryStore) known(req state.Request, seen uint64) (*pipeline.Pending, *holdfast.RequestRecord) {
	if p := s.queue.ByRequest(req.ID); p != nil {
		return p, p.Entry.RequestRecord()
	}
	return nil, s.root.Load().requests.Find(req.ID, seen)
}

// checkRequest checks the revision in a request ID that is not known. It fails if the ID is so old that it may have been
// forgotten, since the request may have been carried out.
//
// newer is set if the ID claims a revision that does not exist yet, because such an ID would never be forgotten. That
// error is not final: a member that no longer leads may not know the newest revisions.
func (s *MemoryStore) checkRequest(id string, seen, head uint64) (newer, err error) {
	if seen > head {
		return errkind.Field(wire.RequestID, "refers to revision %d, but the latest revision is %d", seen, head).
			WithHint("begin the ID with a revision that the cluster has returned"), nil
	}
	if r := s.root.Load(); seen < r.requests.Floor() && !wire.IsUndated(id) {
		return nil, wire.ForgottenID(seen, r.requests.Floor(), r.Revision)
	}
	return nil, nil
}

// MayBeLate reports whether another attempt of the request may have been answered already, or may still arrive after this one.
//
// Only requests that change something are recorded. So if a retry changes nothing, the first attempt looks new when it arrives later. That
// is harmless if the request depends on a version, but a blind write would overwrite what has been written meanwhile. Such a write must
// call MayBeLate first, and change nothing if the result is true. A retry thereby also stops all attempts that are still on their way.
func (tx *Tx) MayBeLate() bool {
	seen, err := wire.ParseRequestID(tx.request.ID)
	if err != nil { // without an ID, the attempts of a request cannot be distinguished from other requests
		return true
	}

	// One revision stands for all such requests, so others with an old ID are suspected, too. Their next ID is newer.
	s := tx.store
	if tx.request.IsRetry {
		s.late = max(s.late, seen)
	}
	return seen <= s.late
}

// replay returns the outcome of the first run of a request.
func (s *MemoryStore) replay(ctx context.Context, r retry) (Result, error) {
	known := r.first
	if !bytes.Equal(known.Digest, r.digest) {
		return Result{}, wire.ReusedID(known.Revision)
	}
	if r.waiting != nil {
		if _, err := s.awaitCommit(ctx, r.waiting); err != nil {
			return Result{}, err
		}
	}
	// The record belongs to the request table: return a copy.
	return Result{Revision: known.Revision, IDs: slices.Clone(known.IDs), Replayed: true}, nil
}
