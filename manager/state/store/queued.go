package store

import (
	"context"
	"sync"
)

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
				err = errNotLeading("the state that the write had read was replaced")
			}
			errs[i] = err
		}
	}
	return errs
}
