package typed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

const (
	// defaultTimeout is the timeout of a Handler that sets none.
	defaultTimeout = time.Minute
	// releaseTimeout limits the release of a finalizer after a successful cleanup.
	releaseTimeout = 10 * time.Second
	// finalizerRecheck is when an item is visited again if the write of its finalizer never reaches the cache, as after a restore.
	finalizerRecheck = 5 * time.Second
)

// Handler says what a Controller does with an item. Only Reconcile is required.
//
// Both functions must be idempotent. They run again after a failure, a change of the leader or a restore, even if they had succeeded.
type Handler[T any] struct {
	// Reconcile makes the actual state match an item. It gets no items that are being deleted or are gone: use Cleanup for those.
	// To be called again without a change, for example to poll another system, return Again. To end the retries, return Permanent.
	//
	// Once the item is gone, the context's writes to its name, and to items with that owner, fail with errkind.NotFound. So they never reach
	// a later item with the same name. That holds for the tables of the cache's client, and also in Cleanup.
	Reconcile func(ctx context.Context, item Item[T]) error

	// Finalizer is the name under which the controller holds up the removal of items, until Cleanup has succeeded. The controller stores
	// it in each item before the first Reconcile, which raises the item's generation. Give each controller of a table its own finalizer.
	// Items with a time to live or a session cannot have one, so they are reconciled, but never cleaned up.
	// While the managers refuse the finalizer, as they do if it is not a valid name for an item, the item fails without a Reconcile.
	//
	// A controller touches no other finalizer. If you rename or drop this one, the old name stays in the items, and blocks their removal.
	// Items that are already being deleted do not get the new name, and so no Cleanup: let them finish first. Once the others have the
	// new name, remove the old one with Table.Release or "ctl resource release".
	Finalizer string
	// Cleanup undoes the work of Reconcile. It runs once an item is being deleted and all its children are gone, even if Reconcile has
	// never run or succeeded. When it returns nil, the controller releases the finalizer. It can return Again to wait for another system.
	// An item whose JSON no longer fits T keeps the finalizer, until you repair the item or release the finalizer.
	Cleanup func(ctx context.Context, item Item[T]) error

	// Sources are further reasons to reconcile items, such as the changes of their children.
	Sources []Source
	// Resync repeats the pass over all items at an interval, to notice what has changed in other systems. 0 means never.
	Resync time.Duration
	// Workers is how many calls may run at once, for different items. 0 means one.
	Workers int
	// Timeout ends the context of a call. 0 means a minute, and a negative value means no timeout. A call that continues after its timeout
	// no longer counts towards Workers, but its item gets no other call until it returns. Its result counts as usual.
	Timeout time.Duration
}

func (h Handler[T]) validate() error {
	switch {
	case h.Reconcile == nil:
		return errkind.Field("reconcile", "is nil")
	case h.Finalizer == "" && h.Cleanup != nil:
		return errkind.Field("finalizer", "is empty, so Cleanup would never run")
	case h.Finalizer != "" && h.Cleanup == nil:
		return errkind.Field("cleanup", "is nil, but the finalizer %s needs one", h.Finalizer)
	case h.Finalizer == kinds.ChildrenFinalizer:
		return errkind.Field("finalizer", "is %s, which only the managers may use", h.Finalizer)
	case h.Resync < 0:
		return errkind.Field("resync", "is %v, must not be negative", h.Resync)
	case h.Workers < 0:
		return errkind.Field("workers", "is %d, must not be negative", h.Workers)
	}
	return checkSources(h.Sources)
}

// finalizerStore writes the finalizers of a controller. Both methods fail with errkind.NotFound if the item with that ID is gone.
type finalizerStore[T any] interface {
	protect(ctx context.Context, item Item[T], finalizer string) error
	Release(ctx context.Context, item Item[T], finalizer string) error
}

// visitor decides what an item needs from a Handler.
type visitor[T any] struct {
	Handler[T]
	cache      *Cache[T]
	finalizers finalizerStore[T]
}

// visit takes the next step for the item with a name.
func (v visitor[T]) visit(ctx context.Context, name string) error {
	one := v.cache.lookUp(name)
	r := one.resource
	if r == nil {
		return nil
	}

	// This comes before decoding, so that a bad value is no failure once there is nothing to do with it.
	isProtected := slices.Contains(r.Finalizers, v.Finalizer)
	mayCleanUp := isProtected && !slices.Contains(r.Finalizers, kinds.ChildrenFinalizer)
	if kinds.IsDeleting(r) && !mayCleanUp {
		return nil
	}

	item, err := v.cache.decode(one)
	ctx = withSubject(ctx, v.cache.table.c, r)
	switch {
	case err != nil:
		return err
	case kinds.IsDeleting(r):
		return v.cleanUp(ctx, item)
	case v.Finalizer != "" && !isProtected && acceptsFinalizers(r):
		return v.storeFinalizer(ctx, item)
	}
	return v.Reconcile(ctx, item)
}

// storeFinalizer leaves Reconcile to the next visit, which this write causes. So a new item is reconciled once, and not twice.
func (v visitor[T]) storeFinalizer(ctx context.Context, item Item[T]) error {
	err := v.finalizers.protect(ctx, item, v.Finalizer)
	if err != nil && !errkind.Is(err, errkind.NotFound) {
		return fmt.Errorf("store the finalizer %s: %w", v.Finalizer, err)
	}
	return Again(finalizerRecheck)
}

func (v visitor[T]) cleanUp(ctx context.Context, item Item[T]) error {
	if err := v.Cleanup(ctx, item); err != nil {
		return err
	}

	// A cleanup that has used up its time would otherwise be repeated forever. The context keeps its fences.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()

	err := v.finalizers.Release(ctx, item, v.Finalizer)
	if err != nil && !errkind.Is(err, errkind.NotFound) {
		return fmt.Errorf("release the finalizer %s: %w", v.Finalizer, err)
	}
	return nil
}

// protect adds a finalizer to an item. It does nothing if the item has it, or no longer accepts it.
func (t *Table[T]) protect(ctx context.Context, item Item[T], finalizer string) error {
	return t.modifyItem(ctx, item, func(stored *api.Resource) (*api.Resource, error) {
		if !acceptsFinalizers(stored) || slices.Contains(stored.Finalizers, finalizer) {
			return stored, nil
		}

		next := *stored
		next.Finalizers = append(slices.Clip(stored.Finalizers), finalizer)
		return &next, nil
	})
}

func acceptsFinalizers(r *api.Resource) bool {
	return !kinds.IsDeleting(r) && !kinds.Expires(r)
}
