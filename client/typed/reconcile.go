package typed

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"

	"holdfast/api"
)

// The pause before a name is reconciled again after a failure doubles between these bounds.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Minute
)

// Source is a further reason to reconcile items. Cache.Triggers returns one.
type Source struct {
	// start calls add with names, and fail if it can no longer do that, until ctx ends.
	start func(ctx context.Context, add func(name string), fail func(error))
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
	return Source{func(ctx context.Context, add func(string), fail func(error)) {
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
				fail(c.err)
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

// Reconcile calls fn with the name of each item, and again whenever the item is changed or deleted, or a source names it. The calls run one
// after another. Changes that wait for the same call are merged, so fn must look at the present state.
//
// If fn fails, the error is logged with slog's default logger, and fn is called again with exponential backoff from 50 ms to a minute.
// Other names do not wait for that.
//
// Reconcile returns an error when ctx ends, or when a cache has stopped.
func (c *Cache[T]) Reconcile(ctx context.Context, fn func(ctx context.Context, name string) error, sources ...Source) error {
	var running sync.WaitGroup
	defer running.Wait()
	loop, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	names := newQueue[string]()
	own := c.source(func(one change) []string { return []string{cmp.Or(one.after, one.before).Annotations.Name} })
	for _, s := range append([]Source{own}, sources...) {
		running.Go(func() { s.start(loop, names.add, stop) })
	}
	retries := retries{names: names, waiting: map[string]retry{}}
	defer retries.stop()
	for loop.Err() == nil {
		if name, ok := names.take(); ok {
			err := fn(loop, name)
			if delay, failed := retries.after(name, err); failed && loop.Err() == nil {
				slog.WarnContext(ctx, "reconciling failed and will be retried", "kind", c.table.kind, "name", name, "in", delay, "err", err)
			}
			continue
		}
		select {
		case <-names.filled:
		case <-loop.Done():
		}
	}
	if ctx.Err() != nil {
		return ended(ctx, "reconciling has ended")
	}
	return context.Cause(loop)
}

// retries adds names to a queue again after a delay.
type retries struct {
	names   *queue[string]
	waiting map[string]retry
}

type retry struct {
	timer   *time.Timer
	backoff *backoff.ExponentialBackOff // nil if the last call has not failed
}

// after replaces the retry of a name according to the result of its last call.
func (r *retries) after(name string, err error) (delay time.Duration, failed bool) {
	last, known := r.waiting[name]
	if known {
		last.timer.Stop()
		delete(r.waiting, name)
	}
	if err == nil {
		return 0, false
	}
	var next retry
	again, isAgain := errors.AsType[againError](err)
	delay = time.Duration(again)
	if !isAgain {
		next.backoff = cmp.Or(last.backoff, &backoff.ExponentialBackOff{InitialInterval: minBackoff, MaxInterval: maxBackoff, Multiplier: 2})
		delay = next.backoff.NextBackOff()
	}
	next.timer = time.AfterFunc(delay, func() { r.names.add(name) })
	r.waiting[name] = next
	return delay, !isAgain
}

func (r *retries) stop() {
	for _, one := range r.waiting {
		one.timer.Stop()
	}
}
