package store

import (
	"context"
	"sync"

	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/pipeline"
)

// await waits for the result of a run. again is true if the run has to be repeated.
func (s *MemoryStore) await(ctx context.Context, r *run, slow *checks) (res Result, again bool, err error) {
	switch r.outcome {
	case noRoom: // other writers have filled the queue since the wait for room
		return Result{}, true, nil
	case needsChecks:
		err = slow.run(ctx, s)
		return Result{}, err == nil, err
	}

	isDeferred := r.handToQueued(ctx)
	switch {
	case isDeferred:
		res, err = r.early()
	case r.outcome == retried:
		res, err = s.replay(ctx, r.retry)
	case r.outcome == proposed:
		res, err = s.commit(ctx, r)
	default:
		again, err = s.confirm(ctx, r.reading, func() error { return s.opts.Proposer.ReadIndex(ctx) })
		if !again && err == nil {
			res, err = Result{Revision: r.reading.revision}, r.reading.err
		}
	}
	return res, again, err
}

// commit waits for the outcome of a run's transaction, and reports how long it took.
func (s *MemoryStore) commit(ctx context.Context, r *run) (Result, error) {
	res, err := s.awaitCommit(ctx, r.proposal)
	if err == nil && s.opts.Committed != nil {
		t := &r.times
		s.opts.Committed(Stages{Wait: t.locked.Sub(t.began), Run: t.ran.Sub(t.locked), Replicate: s.measured().Sub(t.ran)})
	}
	return res, err
}

// awaitCommit blocks until the outcome of a transaction is known, or ctx ends.
func (s *MemoryStore) awaitCommit(ctx context.Context, p *pipeline.Pending) (Result, error) {
	outcome, known := p.Outcome.Known()
	if !known {
		s.wait(ctx, p.Outcome.Done(), nil)
		outcome, known = p.Outcome.Known()
	}
	switch {
	case !known:
		return Result{}, pipeline.ErrUnknown("the request ended before the transaction was committed", ctx.Err())
	case outcome != nil:
		return Result{}, outcome
	}
	return resultOf(p), nil
}

// wait makes sure that all transactions in the queue are proposed, which may not be so before Settle, and waits.
func (s *MemoryStore) wait(ctx context.Context, first, second <-chan struct{}) {
	s.opts.Proposer.Wake()
	s.opts.Wait(ctx, first, second)
}

func resultOf(p *pipeline.Pending) Result {
	return Result{Revision: p.Entry.Revision, IDs: p.Entry.IDs()}
}

// confirm makes sure that an fn that failed or changed nothing has read valid state: what it read is committed, and this
// member still led when fn ran. again is true if the state was discarded. read is the proposer's ReadIndex, called after fn.
func (s *MemoryStore) confirm(ctx context.Context, r reading, read func() error) (again bool, err error) {
	if r.newest != nil {
		if _, err := s.awaitCommit(ctx, r.newest); err != nil {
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
	return !s.queue.HeadValid(r.term, r.resets), nil
}

// awaitRecords blocks until records are committed, or ctx ends.
func (s *MemoryStore) awaitRecords(ctx context.Context, outcome *state.Outcome) error {
	s.wait(ctx, outcome.Done(), nil)
	err, known := outcome.Known()
	if !known {
		return nothingDone(ctx)
	}
	return err
}

func nothingDone(ctx context.Context) error {
	return &errkind.Error{
		Kind: errkind.NoLeader, Msg: "the request ended before its result was confirmed; nothing was done", Err: ctx.Err(),
		Hint: "it is safe to try again",
	}
}

// Queued is an Update that has returned before its outcome was known. Many of them can wait together, which costs much less
// than a goroutine for each.
//
//	var q store.Queued
//	res, err := s.Update(store.WithQueued(ctx, &q), fn)
//	...
//	errs := s.Settle(ctx, []*store.Queued{&q, &other})
type Queued struct {
	used bool // by an Update
	run  run  // zero if the outcome was known at once
}

type queuedKey struct{}

// WithQueued returns a context with which the first Update returns as soon as its function has run, and q stands for its
// outcome. Its result, or its error, must not be used before Settle has returned no error for q. If q is nil, Update waits as usual.
func WithQueued(ctx context.Context, q *Queued) context.Context {
	return context.WithValue(ctx, queuedKey{}, q)
}

// handToQueued reports whether Update returns before the outcome of a run is known, and keeps the run if so.
func (r *run) handToQueued(ctx context.Context) bool {
	q, ok := ctx.Value(queuedKey{}).(*Queued)
	if !ok || q == nil || q.used {
		return false
	}
	q.used = true
	if r.outcome == retried {
		return false
	}
	q.run = *r
	return true
}

// early returns what Update returns before the outcome is known.
func (r *run) early() (Result, error) {
	if r.outcome == proposed {
		return resultOf(r.proposal), nil
	}
	return Result{Revision: r.reading.revision}, r.reading.err
}

// Settle waits for the outcomes of several Updates. It returns an error for each, in order: nil if what Update returned is
// final, and otherwise the error that replaces it, of the same kinds as those of Update.
func (s *MemoryStore) Settle(ctx context.Context, queued []*Queued) []error {
	errs := make([]error, len(queued))
	read := sync.OnceValue(func() error { return s.opts.Proposer.ReadIndex(ctx) }) // one is enough: all functions have run before it
	for i, q := range queued {
		switch q.run.outcome {
		case proposed:
			_, errs[i] = s.commit(ctx, &q.run)
		case onlyRead:
			again, err := s.confirm(ctx, q.run.reading, read)
			if again {
				err = pipeline.ErrNotLeading("the state that the write had read was replaced")
			}
			errs[i] = err
		}
	}
	return errs
}
