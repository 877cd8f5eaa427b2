package typed

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/errkind"
)

// Source is a further reason to reconcile items. Cache.Triggers and Names return one.
type Source struct {
	// start calls add with names, and fail if it can no longer do that, until ctx ends.
	start func(ctx context.Context, add func(name string), fail func(error))
	// catchUp waits until the source's cache shows the writes of its client. It is nil for a source without a cache.
	catchUp func(context.Context) error
}

// Names returns a source for events outside of the cluster. Each name that is received is reconciled. The channel may be closed.
func Names(names <-chan string) Source {
	return Source{start: func(ctx context.Context, add func(string), _ func(error)) {
		for {
			select {
			case name, isOpen := <-names:
				if !isOpen {
					return
				}
				add(name)
			case <-ctx.Done():
				return
			}
		}
	}}
}

// Triggers returns a source for the Reconcile of another cache. When an item of this cache changes, the names that fn returns for it,
// before and after the change, are reconciled there. fn may read any cache.
func (c *Cache[T]) Triggers(fn func(Item[T]) []string) Source {
	return c.source(func(one change) (names []string) {
		for _, r := range []*api.Resource{one.before, one.after} {
			if r == nil {
				continue
			}
			if item, err := c.table.decode(r); err == nil {
				names = append(names, fn(item)...)
			}
		}
		return names
	})
}

func (c *Cache[T]) source(names func(change) []string) Source {
	return Source{catchUp: c.Sync, start: func(ctx context.Context, add func(string), fail func(error)) {
		changes := newQueue[change]() // names must not run under the cache's lock
		defer c.listen(changes.add)()
		for {
			for one, ok := changes.take(); ok; one, ok = changes.take() {
				for _, name := range slices.Compact(names(one)) {
					add(name)
				}
			}
			select {
			case <-changes.filled:
			case <-c.stopped:
				fail(c.Err())
				return
			case <-ctx.Done():
				return
			}
		}
	}}
}

// Again returns a result for the function of Reconcile which says that it has not failed, but must be called again after a delay.
func Again(delay time.Duration) error { return againError(delay) }

type againError time.Duration

func (e againError) Error() string { return "reconcile again in " + time.Duration(e).String() }

// ReconcileOptions configure ReconcileWith.
type ReconcileOptions struct {
	// Workers is how many calls may run at once, for different names. 0 means one.
	Workers int
	// IgnoreStatus skips the changes of the cache's items that touch only their status. So a function that writes the status does not
	// trigger itself. It does not apply to Sources.
	IgnoreStatus bool
	// Sources are further reasons to reconcile names.
	Sources []Source
}

// Reconcile calls fn with the name of each item, and again whenever the item is changed or deleted, or a source names it. The calls run one
// after another. Changes that wait for the same call are merged, so fn must look at the present state.
//
// Before each call, Reconcile waits with Sync for this cache and for the caches of the sources. So they show the writes of earlier calls.
//
// If fn fails, the error is logged with slog's default logger, and fn is called again with exponential backoff from 50 ms to a minute.
// Other names do not wait for that.
//
// Reconcile returns an error when ctx ends, or when a cache has stopped.
func (c *Cache[T]) Reconcile(ctx context.Context, fn func(ctx context.Context, name string) error, sources ...Source) error {
	return c.ReconcileWith(ctx, ReconcileOptions{Sources: sources}, fn)
}

// ReconcileWith is Reconcile with options. It returns after all calls of fn have returned.
func (c *Cache[T]) ReconcileWith(ctx context.Context, opts ReconcileOptions, fn func(ctx context.Context, name string) error) error {
	if opts.Workers < 0 {
		return errkind.Field("workers", "is %d, must not be negative", opts.Workers)
	}
	plan := newSchedule()
	defer plan.stop()
	var running sync.WaitGroup
	defer running.Wait()
	loop, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	sources := append([]Source{c.ownSource(opts.IgnoreStatus)}, opts.Sources...)
	for _, s := range sources {
		running.Go(func() { s.start(loop, plan.names.add, stop) })
	}
	work := func() {
		for name, ok := plan.next(loop); ok; name, ok = plan.next(loop) {
			if err := catchUp(loop, sources); err != nil {
				stop(err)
				return
			}
			err := fn(loop, name)
			delay, failed := plan.done(name, err)
			if failed && loop.Err() == nil {
				slog.WarnContext(ctx, "reconciling failed and will be retried", "kind", c.table.kind, "name", name, "in", delay, "err", err)
			}
		}
	}
	for range opts.Workers - 1 {
		running.Go(work)
	}
	work()
	if ctx.Err() != nil {
		return ended(ctx, "reconciling has ended")
	}
	return context.Cause(loop)
}

// ownSource returns the source that names the changed items of the cache itself.
func (c *Cache[T]) ownSource(ignoreStatus bool) Source {
	return c.source(func(one change) []string {
		if ignoreStatus && one.isOfStatus() {
			return nil
		}
		return []string{cmp.Or(one.after, one.before).Annotations.Name}
	})
}

func catchUp(ctx context.Context, sources []Source) error {
	for _, s := range sources {
		if s.catchUp == nil {
			continue
		}
		if err := s.catchUp(ctx); err != nil {
			return err
		}
	}
	return nil
}
