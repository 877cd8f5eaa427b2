package typed

import (
	"context"
	"math/rand/v2"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
	"holdfast/internal/model/schemaversion"
	"holdfast/internal/wire/jsonvalue"
)

// A batch of Rewrite ends at either limit. Its last item can exceed the bytes, which still fits into a transaction.
const (
	maxRewriteItems = 128
	maxRewriteBytes = 1 << 20
)

// Rewrite stores each value as T encodes it, and returns how many items it has changed. Use it to finish the migration of a field, once no
// older program runs any more. It drops the fields that T lacks, and leaves the status alone. A change restarts an item's time to live.
//
// Rewrite works in batches, and never undoes a concurrent write. It skips the values that would not change, so it can be repeated after a
// failure. It fails with errkind.Refused as soon as the stored schema has a higher version than the one that was given to OpenWithSchema.
//
// If T cannot decode an item, or the schema refuses its new value, Rewrite continues with the others, and then fails with errkind.Invalid.
func (t *Table[T]) Rewrite(ctx context.Context) (changed int, err error) {
	if transactionIn(ctx) != nil {
		return 0, errkind.New(errkind.Invalid, "Rewrite cannot be part of a transaction")
	}
	ctx = client.WithRequestID(latest(ctx), "") // each batch needs an ID of its own

	r := &rewriting[T]{table: t, size: maxRewriteItems}
	for !r.isDone {
		if err := r.step(ctx); err != nil {
			return r.changed, withLoss(ctx, err)
		}
	}

	if r.failed == 0 {
		return r.changed, nil
	}
	failure := errkind.New(errkind.Invalid, "%d of the items could not be rewritten; the first error is: %v", r.failed, r.firstFailure)
	failure.Err = r.firstFailure
	return r.changed, failure.
		WithHint("give the item that Get returns with its error a new Value, pass it to Put, and call Rewrite again")
}

// rewriting is the progress of one call of Rewrite.
type rewriting[T any] struct {
	table  *Table[T]
	from   string // the name at which the next batch begins
	size   int    // the number of items to read for the next batch
	isDone bool

	changed, failed int
	firstFailure    error
}

// rewriteBatch is the result of reading some consecutive items.
type rewriteBatch struct {
	updates  []*holdfast.Operation
	failures []error // of the items that T cannot decode or encode
	last     string  // the name of the last item, or "" if there was none
}

// step tries to rewrite the next batch. After a conflict it halves the batch, so that a busy item cannot hold up its neighbors for ever.
func (r *rewriting[T]) step(ctx context.Context) error {
	sameSchema, err := r.checkSchema(ctx)
	if err != nil {
		return err
	}
	b, err := r.read(ctx)
	if err != nil {
		return err
	}

	// An update has the version that was read, so it fails if its item has changed or gone.
	if len(b.updates) > 0 {
		_, err = commit(ctx, r.table.c, []*holdfast.Precondition{sameSchema}, b.updates...)
	}
	isConflict := errkind.Is(err, errkind.OutOfSequence) || errkind.Is(err, errkind.NotFound)
	isInvalid := errkind.Is(err, errkind.Invalid)

	switch {
	case err == nil:
		r.changed += len(b.updates)
		r.advance(b)
	case isInvalid && len(b.updates) == 1:
		b.failures = append(b.failures, err)
		r.advance(b)
	case isInvalid: // smaller batches single out the item
		r.size = max(r.size/2, 1)
	case isConflict:
		r.size = max(r.size/2, 1)
		if !sleep.For(ctx, rand.N(minConflictPause)) {
			return ended(ctx, "concurrent writes kept changing the items that were being rewritten")
		}
	default:
		return err
	}
	return nil
}

// checkSchema fails if the stored schema is newer than the program's. It returns the precondition that the schema stays the same.
func (r *rewriting[T]) checkSchema(ctx context.Context) (*holdfast.Precondition, error) {
	t := r.table
	found, err := t.c.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: t.kind})
	if err != nil {
		return nil, err
	}

	e := found.Object.GetExtension()
	if stored := schemaversion.Of(e.Schema); stored > t.schemaVersion {
		return nil, errkind.New(errkind.Refused, "the schema of %s has version %d, but this program has version %d, and could drop newer fields",
			t.kind, stored, t.schemaVersion).WithHint("open the table with OpenWithSchema and the newest schema")
	}

	unchanged := &holdfast.Precondition_Version{Version: e.Meta.Version.Index}
	return &holdfast.Precondition{Kind: holdfast.Kind_KIND_EXTENSION, ID: e.ID, Test: unchanged}, nil
}

// read reads the next items, and prepares their updates.
func (r *rewriting[T]) read(ctx context.Context) (b rewriteBatch, err error) {
	t, bytes := r.table, 0
	_, err = t.list(ctx, t.request("", []Bound{From(r.from), Limit(r.size)}), func(stored *api.Resource) bool {
		b.last = keyFor(stored).name

		next, err := t.rewritten(stored)
		switch {
		case err != nil:
			b.failures = append(b.failures, err)
		case !jsonvalue.Same(stored.Payload, next.Payload):
			b.updates = append(b.updates, update(next))
			bytes += next.Size()
		}
		return bytes < maxRewriteBytes
	})
	return b, err
}

// advance moves past a batch.
func (r *rewriting[T]) advance(b rewriteBatch) {
	if r.failed == 0 && len(b.failures) > 0 {
		r.firstFailure = b.failures[0]
	}
	r.failed += len(b.failures)

	r.from, r.isDone = justAfter(b.last), b.last == ""
	r.size = min(2*r.size, maxRewriteItems)
}

// rewritten returns a stored resource with its value as T encodes it.
func (c codec[T]) rewritten(stored *api.Resource) (*api.Resource, error) {
	item, err := c.decode(stored)
	if err != nil {
		return nil, err
	}

	next := *stored
	next.Payload, err = marshal("value", &item.Value)
	return &next, errkind.Naming(err, c.kind, item.Name)
}
