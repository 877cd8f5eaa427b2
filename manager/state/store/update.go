package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/pipeline"
)

// Update runs fn on HEAD, turns its changelist into StoreActions, and proposes them through raft. It returns when they are committed and
// applied here; applying them publishes their events. fn runs under the write lock and may run several times, so it must do nothing but
// read and change tx.
//
// If fn fails or changes nothing, Update returns its error or the revision that it read. It does so only after it has
// made sure that fn read the committed state of some moment during the call.
//
// errkind.NoLeader means that nothing was done and nothing will be done. errkind.UnknownOutcome means that the changes
// may still be committed, for example because ctx ended. If ctx holds a state.Request that was already carried out,
// Update returns the first outcome and does not run fn.
//
// There is one exception: with a context from WithQueued, Update returns after proposing, and Settle does the waiting.
func (s *MemoryStore) Update(ctx context.Context, fn func(*Tx) error) (Result, error) {
	if s.opts.Full != nil && s.queue.Full() {
		s.opts.Full()
	}

	var slow checks
	defer slow.end(s)
	for began := s.measured(); ; {
		r, err := s.runOnHead(ctx, fn, &slow)
		if err != nil {
			return Result{}, err
		}
		r.times.began, r.times.ran = began, s.measured()

		res, again, err := s.await(ctx, &r, &slow)
		if again {
			continue
		}
		if done := state.RequestFrom(ctx).Done; done != nil && err == nil && len(res.IDs) > 0 {
			done(res.Revision)
		}
		return res, err
	}
}

// run is the result of the part of Update that holds the write lock. Its outcome says which of the other fields is set.
type run struct {
	outcome outcome

	proposal *pipeline.Pending
	retry    retry
	reading  reading

	times struct{ began, locked, ran time.Time } // when each of the Stages began
}

// outcome says how a run has ended.
type outcome int

const (
	noRoom      outcome = iota // the queue was full, so the function did not run
	retried                    // the request is known, so the function did not run
	needsChecks                // the function has asked for checks that are too slow for the write lock
	onlyRead                   // the function has failed or changed nothing
	proposed                   // the transaction is in the queue
)

// reading is what a function has read, and what it has made of that. It is valid only after confirm.
type reading struct {
	term     uint64
	revision uint64
	resets   int               // how often HEAD was reset to ROOT before
	newest   *pipeline.Pending // the last uncommitted transaction on HEAD, or nil

	err      error
	recorded *state.Outcome // see Tx
}

// runOnHead takes the steps that need the write lock: it recognizes a retry, runs fn, admits the changes and proposes them.
func (s *MemoryStore) runOnHead(ctx context.Context, fn func(*Tx) error, slow *checks) (r run, err error) {
	if err := s.queue.WaitRoom(ctx, s.wait); err != nil {
		return run{}, err
	}
	if ctx.Err() != nil {
		return run{}, nothingDone(ctx)
	}
	req := state.RequestFrom(ctx)
	req.Digest = bytes.Clone(req.Digest) // the caller may reuse the slice

	s.lock()
	defer s.unlock()

	// Lost takes no write lock, so it leaves HEAD in place, with the changes of the transactions that it has failed.
	h := s.head
	if h == nil || !s.queue.Leads(h.Term) {
		return run{}, pipeline.ErrNotLeading("this manager is not the leader")
	}
	if s.queue.Full() {
		return run{outcome: noRoom}, nil
	}
	r = run{outcome: onlyRead, reading: reading{term: h.Term, revision: h.Revision}}
	r.times.locked = s.measured()
	r.reading.newest, r.reading.resets = s.queue.Newest()

	// Apply publishes without the write lock. The transaction must read this very root: HEAD forgets what it has, so an earlier root
	// would lack committed changes.
	root := s.root.Load()
	if !h.Ahead.Follow(root.Position) {
		return run{}, pipeline.ErrNotLeading("the write was based on a state that was replaced") // Apply is about to reset HEAD
	}

	isNew, err := s.recognize(req, &r)
	if err != nil || !isNew {
		return r, err
	}

	tx := s.begin(root, req, slow)
	defer func() {
		if r.outcome != proposed {
			tx.discard()
		}
	}()
	r.proposal, r.reading.err = s.transact(tx, fn)
	r.reading.recorded = tx.recorded

	switch {
	case errors.Is(r.reading.err, errLost):
		return run{}, pipeline.ErrNotLeading(errLost.Error())
	case r.proposal != nil:
		r.outcome = proposed
	case len(slow.todo) > 0:
		r.outcome = needsChecks
	}
	return r, nil
}

// lock takes the write lock for a writer.
func (s *MemoryStore) lock() {
	s.mu.Lock()
	s.writers++
	s.writer.Store(s.writers)
}

func (s *MemoryStore) unlock() {
	s.writer.Store(0)
	s.mu.Unlock()
}

// begin returns a transaction on HEAD, which is ahead of a root.
func (s *MemoryStore) begin(root *root, req state.Request, slow *checks) *Tx {
	h := s.head
	now, distrusted := s.stamp(h)
	return &Tx{
		txn: root.reader(), root: root, ahead: &h.Ahead,
		base: h.Revision, term: h.Term, now: now, since: h.At, at: Timestamp(now), newID: s.opts.NewID, request: req,
		distrusted: distrusted, store: s, checks: slow,
	}
}

// transact runs fn, admits its changes and proposes them. It returns nil if there is nothing to propose.
func (s *MemoryStore) transact(tx *Tx, fn func(*Tx) error) (*pipeline.Pending, error) {
	before := Clusters.Get(tx, s.opts.ClusterID)
	err := fn(tx)
	if err == nil {
		err = tx.CheckLabels()
	}
	changelist := tx.changelist()

	// The check also comes after an error, with which dry runs end, and changes that go to other managers.
	if check := tx.request.Check; check != nil {
		if refusal := check(changelist); refusal != nil {
			err, tx.checks.todo = refusal, nil
		}
	}
	if err != nil || len(changelist) == 0 || len(tx.checks.todo) > 0 {
		return nil, err
	}

	if err := s.admit(tx, before, changelist); err != nil {
		return nil, err
	}
	return s.propose(tx, changelist, tx.storeActions(changelist))
}

// admit applies the rules that can refuse any transaction. before is the cluster object as it was before the transaction.
func (s *MemoryStore) admit(tx *Tx, before *api.Cluster, changes []state.Change) error {
	if err := s.opts.Admit(before, changes); err != nil {
		return err
	}
	if s.opts.AdmitRequest != nil {
		if err := s.opts.AdmitRequest(tx.request, changes); err != nil {
			return err
		}
	}
	return tx.checkQuota(s.head.Usage, changes)
}

// measured returns the time if somebody measures writes.
func (s *MemoryStore) measured() (now time.Time) {
	if s.opts.Committed != nil {
		now = s.opts.Clock()
	}
	return now
}

// errLost is the error of a transaction that could not be proposed.
var errLost = errors.New("leadership was lost before the write was proposed")

// propose encodes actions as a transaction, queues that for raft, and moves HEAD past it. The caller holds the write lock.
func (s *MemoryStore) propose(tx *Tx, changes []state.Change, actions []StoreAction) (*pipeline.Pending, error) {
	h := s.head
	e := changelog.ProposedEntry(s.opts.NewTxnID(), h.Position, h.Term, tx.at, tx.request, changes)
	t := e.Header()
	t.Followed = tx.followed
	t.Changes = make([]holdfast.ObjectChange, len(changes))
	for i, c := range changes {
		t.Format = max(t.Format, raisedFormat(c))
		t.Changes[i] = holdfast.ObjectChange(actions[i])
	}

	p, err := pipeline.NewPending(e, t)
	if err != nil {
		return nil, err
	}
	if e.Size > MaxTransactionBytes {
		return nil, &errkind.Error{
			Kind: errkind.Limit, Max: "4 MiB",
			Msg:  fmt.Sprintf("transaction of %d bytes is over the limit of 4 MiB", e.Size),
			Hint: "split it into smaller transactions",
		}
	}

	isQueued := s.queue.Push(p)
	if !isQueued {
		return nil, errLost
	}
	h.Advance(changelog.Position{Revision: t.Revision, TxnID: t.ID, At: e.Time()}, changes, tx.keys())
	return p, nil
}
