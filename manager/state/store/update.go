package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/rpc/wire"
	"holdfast/manager/state"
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
	if s.opts.Full != nil && s.queue.full() {
		s.opts.Full()
	}
	var slow checks
	for began := s.measured(); ; {
		run, err := s.atHead(ctx, func(tx *Tx) (*pending, error) {
			before := Clusters.Get(tx, s.opts.ClusterID)
			tx.checks = &slow
			err := fn(tx)
			changelist := tx.changelist()
			// The check also comes after an error, with which dry runs end, and changes that go to other managers.
			if check := tx.request.Check; check != nil {
				if refusal := check(changelist); refusal != nil {
					err, slow.todo = refusal, nil
				}
			}
			if err != nil || len(changelist) == 0 || len(slow.todo) > 0 {
				return nil, err
			}
			if err := s.admit(tx, before, changelist); err != nil {
				return nil, err
			}
			actions := tx.storeActions(changelist)
			return s.propose(tx, changelist, actions)
		})
		if err != nil {
			return Result{}, err
		}
		if len(slow.todo) > 0 {
			if err := slow.run(ctx, s); err != nil {
				return Result{}, err
			}
			continue
		}
		run.began, run.ran = began, s.measured()
		res, again, err := s.awaitApply(ctx, run)
		if again {
			continue
		}
		if done := state.RequestFrom(ctx).Done; done != nil && err == nil && len(res.IDs) > 0 {
			done(res.Revision)
		}
		return res, err
	}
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
	return tx.checkQuota(s.head.usage, changes)
}

// measured returns the time if somebody measures writes.
func (s *MemoryStore) measured() (now time.Time) {
	if s.opts.Committed != nil {
		now = s.opts.Clock()
	}
	return now
}

// awaitApply waits for the outcome of a run. again is true if the state that it read was discarded, so that it has to be repeated.
func (s *MemoryStore) awaitApply(ctx context.Context, run run) (res Result, again bool, err error) {
	switch {
	case run.full: // other writers filled the queue since waitRoom
		return Result{}, true, nil
	case run.queue(ctx):
		res, err = run.early()
		return res, false, err
	case run.replay != nil:
		res, err = s.replay(ctx, run)
		return res, false, err
	case run.transaction != nil:
		res, err = s.commit(ctx, run)
		return res, false, err
	}
	if again, err := s.confirm(ctx, run, func() error { return s.opts.Proposer.ReadIndex(ctx) }); again || err != nil {
		return Result{}, again, err
	}
	return Result{Revision: run.revision}, false, run.err
}

// run is the result of the part of Update that holds the write lock. transaction is set if there is a transaction,
// replay if the request is already known, and neither if fn failed or changed nothing.
type run struct {
	full        bool // the queue is full: fn did not run
	transaction *pending
	replay      *holdfast.RequestRecord
	digest      []byte
	term        uint64
	revision    uint64         // that fn read
	resets      int            // how often HEAD was reset to ROOT before fn ran
	dependsOn   *pending       // the uncommitted transaction that the result depends on, or nil
	err         error          // fn's error
	recorded    *state.Outcome // see Tx

	began, locked, ran time.Time // when each of the Stages began
}

// errLost is the error of a transaction that could not be proposed.
var errLost = errors.New("leadership was lost before the write was proposed")

// atHead calls transact with the write lock, unless the request is known. It takes the changes back if nothing was proposed.
func (s *MemoryStore) atHead(ctx context.Context, transact func(*Tx) (*pending, error)) (r run, err error) {
	if err := s.queue.waitRoom(ctx, s.wait); err != nil {
		return run{}, err
	}
	if ctx.Err() != nil {
		return run{}, nothingDone(ctx)
	}
	req := state.RequestFrom(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writers++
	s.writer.Store(s.writers)
	defer s.writer.Store(0)
	h := s.head
	// Lost takes no write lock, so it leaves HEAD in place, with the changes of the transactions that it has failed.
	if h == nil || !s.queue.leads(h.term) {
		return run{}, errNotLeading("this manager is not the leader")
	}
	if s.queue.full() {
		return run{full: true}, nil
	}
	req.Digest = bytes.Clone(req.Digest) // the caller may reuse the slice
	r = run{term: h.term, revision: h.revision, digest: req.Digest, locked: s.measured()}
	r.dependsOn, r.resets = s.queue.newest()
	// Apply publishes without the write lock. The transaction must read this very root: follow drops from ahead what it has, so an
	// earlier root would lack committed changes.
	root := s.root.Load()
	if !h.ahead.follow(root.position) {
		return run{}, errNotLeading("the write was based on a state that was replaced") // Apply is about to reset HEAD
	}
	if req.ID != "" {
		seen, err := wire.ParseRequestID(req.ID)
		if err != nil {
			return run{}, err
		}
		if p, record := s.known(req, seen); record != nil {
			r.dependsOn, r.replay = p, record
			return r, nil
		}
		// This must follow the lookup. Apply can drop the record at any time, and by an earlier floor, a forgotten request would look new
		// and run twice.
		newer, err := s.checkRequest(req.ID, seen, h.revision)
		if err != nil {
			return run{}, err
		}
		r.err = newer
		if newer != nil {
			return r, nil // wrong if this member no longer leads: confirm checks that
		}
	}
	if root.format < FormatSlots { // an older manager may have forwarded it, without its origin
		req.Origin = holdfast.Origin_ORIGIN_UNKNOWN
	}
	now, distrusted := s.stamp(h)
	tx := &Tx{
		txn: root.reader(), root: root, ahead: &h.ahead,
		base: h.revision, term: h.term, now: now, since: h.at, at: Timestamp(now), newID: s.opts.NewID, request: req,
		distrusted: distrusted, store: s,
	}
	defer func() {
		if r.transaction == nil {
			tx.discard()
		}
	}()
	r.transaction, r.err = transact(tx)
	if errors.Is(r.err, errLost) {
		return run{}, errNotLeading(errLost.Error())
	}
	r.recorded = tx.recorded
	return r, nil
}

// known returns the record of a request that is committed or waiting, and its transaction if it is waiting. The queue
// must be checked first: a transaction is in the root's table before it leaves the queue.
func (s *MemoryStore) known(req state.Request, seen uint64) (*pending, *holdfast.RequestRecord) {
	if p := s.queue.byRequest(req.ID); p != nil {
		return p, p.entry.record()
	}
	return nil, s.root.Load().requests.find(req.ID, seen)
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
	if r := s.root.Load(); seen < r.requests.floor && !wire.IsUndated(id) {
		return nil, wire.ForgottenID(seen, r.requests.floor, r.revision)
	}
	return nil, nil
}

// propose encodes actions as a transaction, queues that for raft, and moves HEAD past it. The caller holds the write lock.
func (s *MemoryStore) propose(tx *Tx, changes []state.Change, actions []StoreAction) (*pending, error) {
	h := s.head
	e := &logEntry{revision: h.revision + 1, term: h.term, at: tx.at, provenance: newProvenance(s.opts.NewTxnID(), h.txnID, tx.request)}
	e.recent.Store(&changes)
	t := e.header()
	t.Followed = tx.followed
	t.Changes = make([]holdfast.ObjectChange, len(changes))
	for i, c := range changes {
		t.Format = max(t.Format, raisedFormat(c))
		t.Changes[i] = holdfast.ObjectChange(actions[i])
	}
	p := &pending{entry: e, made: t, outcome: state.NewOutcome()}
	var err error
	if p.raw, err = t.Marshal(); err != nil {
		return nil, fmt.Errorf("encode transaction: %w", err)
	}
	e.size = len(p.raw)
	if e.size > MaxTransactionBytes {
		return nil, &errkind.Error{
			Kind: errkind.Limit, Max: "4 MiB",
			Msg:  fmt.Sprintf("transaction of %d bytes is over the limit of 4 MiB", e.size),
			Hint: "split it into smaller transactions",
		}
	}
	if !s.queue.push(p) {
		return nil, errLost
	}
	h.position = position{revision: t.Revision, txnID: t.ID, at: e.time()}
	h.ahead.log = append(h.ahead.log, step{h.position, tx.keys()})
	h.usage.follow(changes)
	return p, nil
}

// header returns the entry as a transaction without its changes.
func (e *logEntry) header() *holdfast.Transaction {
	r := e.request()
	return &holdfast.Transaction{
		ID: e.bytes(partTxnID), Parent: e.bytes(partParent), Revision: e.revision, Term: e.term, At: e.at,
		RequestID: r.ID, Digest: r.Digest, Caller: r.Caller, Message: r.Message, Origin: r.Origin,
	}
}

// commit waits for the outcome of a run's transaction, and reports how long it took.
func (s *MemoryStore) commit(ctx context.Context, r run) (Result, error) {
	res, err := s.await(ctx, r.transaction)
	if err == nil && s.opts.Committed != nil {
		s.opts.Committed(Stages{Wait: r.locked.Sub(r.began), Run: r.ran.Sub(r.locked), Replicate: s.measured().Sub(r.ran)})
	}
	return res, err
}

// await blocks until the outcome of a transaction is known, or ctx ends.
func (s *MemoryStore) await(ctx context.Context, p *pending) (Result, error) {
	outcome, known := p.outcome.Known()
	if !known {
		s.wait(ctx, p.outcome.Done(), nil)
		outcome, known = p.outcome.Known()
	}
	switch {
	case !known:
		return Result{}, errUnknown("the request ended before the transaction was committed", ctx.Err())
	case outcome != nil:
		return Result{}, outcome
	}
	return p.result(), nil
}

// wait makes sure that all transactions in the queue are proposed, which may not be so before Settle, and waits.
func (s *MemoryStore) wait(ctx context.Context, first, second <-chan struct{}) {
	s.opts.Proposer.Wake()
	s.opts.Wait(ctx, first, second)
}

func (p *pending) result() Result { return Result{Revision: p.entry.revision, IDs: p.entry.ids()} }

// replay returns the outcome of the first run of a request.
func (s *MemoryStore) replay(ctx context.Context, r run) (Result, error) {
	known := r.replay
	if !bytes.Equal(known.Digest, r.digest) {
		return Result{}, wire.ReusedID(known.Revision)
	}
	if r.dependsOn != nil {
		if _, err := s.await(ctx, r.dependsOn); err != nil {
			return Result{}, err
		}
	}
	// The record belongs to the request table: return a copy.
	return Result{Revision: known.Revision, IDs: slices.Clone(known.IDs), Replayed: true}, nil
}

// confirm makes sure that an fn that failed or changed nothing has read valid state: what it read is committed, and this
// member still led when fn ran. again is true if the state was discarded. read is the proposer's ReadIndex, called after fn.
func (s *MemoryStore) confirm(ctx context.Context, r run, read func() error) (again bool, err error) {
	if r.dependsOn != nil {
		if _, err := s.await(ctx, r.dependsOn); err != nil {
			if ctx.Err() != nil {
				return false, nothingDone(ctx)
			}
			return true, nil
		}
	}
	if r.recorded != nil {
		if err := s.awaitRecords(ctx, r.recorded); err != nil {
			return false, err
		}
	}
	// This confirms that this member leads, or that it has applied everything that the leader has committed.
	if err := read(); err != nil {
		if ctx.Err() != nil {
			return false, nothingDone(ctx)
		}
		return false, err
	}
	// The read also succeeds on a deposed leader, through its successor, whose writes the transaction has not seen. Only a HEAD that is
	// still valid afterwards proves that it has read the newest state.
	return !s.queue.headValid(r.term, r.resets), nil
}

func nothingDone(ctx context.Context) error {
	return &errkind.Error{
		Kind: errkind.NoLeader, Msg: "the request ended before its result was confirmed; nothing was done", Err: ctx.Err(),
		Hint: "it is safe to try again",
	}
}
