package typed

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v5"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
)

// After a conflict, a transaction pauses for a random time. Its bound doubles with each attempt, between these values.
const (
	minConflictPause = time.Millisecond
	maxConflictPause = 250 * time.Millisecond
)

// Atomically runs fn as one serializable transaction. All calls of tables with fn's context belong to it, for any tables of the client c.
// Direct calls of the client do not.
//
// The calls read one revision, and see the transaction's own writes. When fn returns nil, the writes are committed in one revision,
// provided that everything which fn has read is still the same: the items, the lists, and the names that it has found absent. Otherwise fn
// runs again, until ctx ends. So fn must have no other effects that cannot be repeated. When fn fails, nothing is written.
//
// fn sees every write that was acknowledged before the call, whichever manager has taken it.
//
// A transaction that writes can depend on 511 names and lists, and can change 512 items with 4 MiB. Only errkind.UnknownOutcome leaves it
// open whether the transaction was committed.
//
// The order of the writes does not matter for owners: the commit sends owners before their children, and removals last. After its own
// Delete, a transaction finds the item absent, even if the commit will only mark it as being deleted. If the transaction creates that name
// again, the commit then fails with errkind.Exists, and nothing is written. Its changes to an item before the Delete are stored only if the
// item has finalizers.
//
// The history records the distinct reasons that the writes give with client.WithMessage, joined by semicolons. A read with client.ReadAt,
// and a write with a request ID other than that of ctx, fail with errkind.Invalid.
//
// Inside another transaction, Atomically adds to that one. If fn fails, only the writes with its context are undone. If another goroutine
// has used one of them meanwhile, the outer transaction fails with errkind.Invalid.
func Atomically(ctx context.Context, c *client.Client, fn func(context.Context) error) error {
	if outer := transactionIn(ctx); outer != nil {
		return outer.nest(ctx, fn)
	}
	bounds := backoff.ExponentialBackOff{InitialInterval: minConflictPause, MaxInterval: maxConflictPause, Multiplier: 2}
	for {
		conflict, err := attempt(ctx, c, fn)
		if !conflict {
			return withLoss(ctx, err)
		}
		if !sleep.For(ctx, rand.N(bounds.NextBackOff())) {
			return ended(ctx, "every attempt of the transaction conflicted with concurrent writes, and nothing was written")
		}
	}
}

// attempt runs a transaction once. conflict is true if nothing was written and another attempt may succeed.
func attempt(ctx context.Context, c *client.Client, fn func(context.Context) error) (conflict bool, err error) {
	tx := &transaction{snapshot: snapshot{c: c}, requestID: client.RequestID(ctx), items: map[key]entry{}, listed: map[key]*api.Resource{}}
	err = fn(context.WithValue(ctx, transactionKey{}, tx))
	preconditions, operations, compacted := tx.end()
	if err == nil {
		err = tx.failed()
	}
	if compacted {
		return true, err
	}

	if err != nil {
		return false, err
	}

	var results []*holdfast.Object
	if len(operations) > 0 {
		results, err = commit(tx.withOptions(ctx), c, preconditions, operations...)
	}
	if err != nil {
		return errkind.Is(err, errkind.OutOfSequence), tx.explain(err)
	}
	tx.noteClaims(results)
	return false, nil
}

// commit writes resources, behind the fences in ctx. It returns their IDs and meta.
func commit(
	ctx context.Context, c *client.Client, preconditions []*holdfast.Precondition, operations ...*holdfast.Operation,
) ([]*holdfast.Object, error) {
	request := &holdfast.TxnRequest{Preconditions: slices.Concat(Fences(ctx), preconditions), Operations: operations, KeysOnly: true}
	reply, err := c.Objects().Txn(ctx, request)
	if err != nil {
		return nil, withLoss(ctx, withoutRequestPath(fencesIn(ctx).explain(err)))
	}
	return reply.Objects, nil
}

func wrap(r *api.Resource) *holdfast.Object {
	return &holdfast.Object{Target: &holdfast.Object_Resource{Resource: r}}
}

func create(r *api.Resource) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: wrap(r)}}
}

func update(r *api.Resource) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: wrap(r)}}}
}

func remove(r *api.Resource) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: resources, ID: r.ID}}}
}

// hasVersion returns the precondition that a resource has not changed.
func hasVersion(r *api.Resource) *holdfast.Precondition {
	return &holdfast.Precondition{Kind: resources, ID: r.ID, Test: &holdfast.Precondition_Version{Version: r.Meta.Version.Index}}
}

// ended returns the error for a context that has ended.
func ended(ctx context.Context, message string) error {
	return gaveUp(ctx, message+": "+ctx.Err().Error())
}

// gaveUp is ended for a message that says enough without the context's own text. The users of ctl lock see these messages.
func gaveUp(ctx context.Context, message string) error {
	e := &errkind.Error{Kind: errkind.Canceled, Msg: message, Err: ctx.Err()}
	if errors.Is(e.Err, context.DeadlineExceeded) {
		e.Kind = errkind.DeadlineReached
	}
	return e
}
