package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire"
)

// Clients write by name, but the store writes by ID and version. So a write reads its items, makes a plan, and starts over if the store
// finds that an item has changed meanwhile.
//
// The first plan is a guess from this manager's own state. The store checks it like any other, so its success is final. Its failure is not,
// since the state may have been stale. All later plans come from linearizable reads.
//
// An idempotency key is the request ID of all plans. The store recognizes a retry by its content, but a retry finds the items changed, and
// so makes another plan. The store refuses that plan, and names the revision that the ID has made. The plan from the state just before that
// revision is the original one if, and only if, the client has sent the same request. For that plan, the store returns the first outcome.

// maxBackoff limits the random pause between the attempts of a write, which lets writers at different managers take turns.
const maxBackoff = 50 * time.Millisecond

// attempt is a plan with the store's answer. The plan is nil if none could be made.
type attempt struct {
	*plan
	reply *holdfast.TxnResponse
	err   error
}

// commit runs a transaction. ctx has its request ID, if the client has given one.
func (q *request) commit(ctx context.Context, t *transaction) (attempt, error) {
	local, held := q.server.cfg.Local(), q.held
	var last attempt
	if p, err := q.plan(ctx, t, guess{local, rights.Of(call.WithCaller(ctx, q.caller))}); err == nil {
		last = q.try(ctx, p)
		if last.isFinal() {
			return last, last.located(last.err)
		}
	}
	for n := range maxAttempts {
		q.releaseTo(held)
		last = q.tryAgain(ctx, t, last)
		isInProgress := false
		if revision, isReused := wire.IsReusedID(last.err); isReused {
			q.releaseTo(held)
			last, isInProgress = q.replay(ctx, t, revision)
		}
		switch {
		case isInProgress:
		case last.plan == nil:
			return last, last.err
		case !last.isConflict(last.err):
			return last, last.located(last.err)
		}
		if err := pause(ctx, rand.N(min(time.Duration(n+1)*time.Millisecond, maxBackoff))); err != nil {
			return last, err
		}
	}
	return last, withStatus(http.StatusConflict,
		errkind.New(errkind.OutOfSequence, "other writes kept changing the items, and nothing was done").WithHint("try again"))
}

func (q *request) try(ctx context.Context, p *plan) attempt {
	if err := q.server.renewUnchanged(ctx, p); err != nil {
		return attempt{plan: p, err: err}
	}

	reply, err := q.server.client.Objects().Txn(ctx, p.request)
	return attempt{p, reply, err}
}

// isFinal reports whether an outcome stands even if its plan came from stale state.
func (a attempt) isFinal() bool {
	if a.err == nil {
		return true
	}
	switch errkind.Of(a.err) {
	case errkind.Invalid, errkind.Limit, errkind.Refused, errkind.OutOfSequence, errkind.Exists, errkind.NotFound:
		return false
	}
	return true
}

// tryAgain makes a plan from the current state, and sends it unless that would only repeat the last refusal.
func (q *request) tryAgain(ctx context.Context, t *transaction, last attempt) attempt {
	p, err := q.plan(ctx, t, reader{q.server})
	switch {
	case dependsOnState(err):
		return attempt{err: cmp.Or((&plan{transaction: t}).explainFence(q.server.checkFirst(ctx, t)), err)}
	case err != nil:
		return attempt{err: err}
	case last.plan != nil && !last.isConflict(last.err) && p.request.Equal(last.request):
		return last
	}
	return q.try(ctx, p)
}

// dependsOnState reports whether an error of a plan says that an item is not as the write needs it.
func dependsOnState(err error) bool {
	return errkind.Is(err, errkind.OutOfSequence) || errkind.Is(err, errkind.NotFound) || errkind.Is(err, errkind.Refused)
}

// checkFirst makes the checks that come before any write of a transaction. It fails if a precondition does, or if the store knows the
// request ID in ctx: the first attempt may be why an item is gone. It asks with a transaction that can never change anything.
func (s *Server) checkFirst(ctx context.Context, t *transaction) error {
	if client.RequestID(ctx) == "" && len(t.preconditions) == 0 {
		return nil
	}
	_, err := s.client.Objects().Txn(ctx, &holdfast.TxnRequest{Preconditions: t.preconditions, Operations: []*holdfast.Operation{
		{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: resources, ID: "none"}}},
		dryRun(),
	}})
	return unlessNotFound(err)
}

// replay returns the outcome of the request that has made a revision with the same request ID. isInProgress is set if the store has not
// committed that request yet.
func (q *request) replay(ctx context.Context, t *transaction, revision uint64) (_ attempt, isInProgress bool) {
	p, err := q.plan(client.ReadAt(ctx, revision-1), t, reader{q.server})
	a := attempt{err: err}
	if err == nil {
		p.renewals = nil // the first request has made them
		a = q.try(ctx, p)
	}
	_, isReused := wire.IsReusedID(a.err)
	switch e, _ := errors.AsType[*errkind.Error](err); {
	case isReused || dependsOnState(err):
		return attempt{err: withStatus(http.StatusUnprocessableEntity,
			errkind.Field(headerKey, "was used for another request").WithHint("use a new key for each request"))}, false
	case !errkind.Is(err, errkind.OutOfRange):
		return a, false
	case e.Seen > e.Now: // the revision is in the future
		return a, true
	}
	return attempt{err: &errkind.Error{
		Kind: errkind.OutOfRange, Field: headerKey, Hint: "do not send it again",
		Msg: fmt.Sprintf("a request with this key was done at revision %d, which is too long ago to repeat its answer", revision),
	}}, false
}

// withKeyFor binds the idempotency key in a context to the text of a request that has no plan to compare. If the store knows the result,
// it is then from the same request.
func withKeyFor(ctx context.Context, request string) context.Context {
	key := client.RequestID(ctx)
	seen, err := wire.ParseRequestID(key)
	switch {
	case err != nil: // there is no key
		return ctx
	case wire.IsUndated(key):
		return client.WithRequestID(ctx, wire.UndatedRequestID(digest(key+request)))
	}
	return client.WithRequestID(ctx, wire.FormatRequestID(seen, digest(key+request)))
}

// doneAt returns the revision that a request with the key in a context has made, or 0.
func (s *Server) doneAt(ctx context.Context) (uint64, error) {
	for {
		err := s.checkFirst(ctx, &transaction{})
		revision, isReused := wire.IsReusedID(err)
		if !isReused {
			return 0, err
		}

		// The store also knows the key of a transaction that it has not committed yet, and may never commit.
		if revision <= s.client.Revision() {
			return revision, nil
		}
		if err := pause(ctx, maxBackoff); err != nil {
			return 0, err
		}
	}
}
