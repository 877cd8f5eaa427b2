package typed

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"holdfast/errkind"
)

// Controller calls a Handler for the items of a cache, while Run runs it.
type Controller struct {
	loop      *loop
	invalid   error // what is wrong with the handler, or nil
	isRunning atomic.Bool
}

// Controller returns a controller for the items of the cache. It does nothing until you pass it to Run, which also reports the mistakes in
// the handler.
//
// The controller visits each item when Run begins, after each change of anything but the item's status, and whenever a source names it.
// Changes that wait for the same call are merged, and no item has two calls at once. Changed items, the initial pass and retries take
// turns, so a new item does not wait for all the old ones.
//
// An error, a panic, or a value that does not fit T fails only its item. The failure is logged with slog's default logger, and the item is
// retried with exponential backoff from 50 ms to a minute. A change of the item, or one that a source reports, cuts a backoff short.
// A panic in a goroutine that the handler starts still ends the process.
//
// Before each call, the controller waits until this cache and the caches of the sources show all writes of their clients. So a call never
// misses what an earlier call has written there. Within a call, or for other caches, use Cache.Sync after a write. The writes of other
// processes can arrive later, and then cause another call.
func (c *Cache[T]) Controller(h Handler[T]) *Controller { return c.controller(h, c.table) }

func (c *Cache[T]) controller(h Handler[T], finalizers finalizerStore[T]) *Controller {
	rules := policy{workers: max(h.Workers, 1), timeout: cmp.Or(h.Timeout, defaultTimeout)}
	sources := append([]Source{c.ownSource(true)}, h.Sources...)
	if h.Resync > 0 {
		sources = append(sources, c.resync(h.Resync))
	}
	v := visitor[T]{Handler: h, cache: c, finalizers: finalizers}
	return &Controller{loop: newLoop(c.table.kind, rules, sources, v.visit), invalid: h.validate()}
}

// Run runs controllers until ctx ends, or until one of their caches stops. It then ends the contexts of all calls, waits for the calls to
// return, and returns the first cause. It never returns nil. An invalid handler fails with errkind.Invalid, before any call.
// A call that panics fails only its item, but one that calls runtime.Goexit ends Run.
//
// Call Run inside Lead, so that only one process runs the controllers, and their writes are fenced. A controller can run again after Run
// has returned, as in the next leadership, if its caches are still running. It then visits all items again.
func Run(ctx context.Context, controllers ...*Controller) error {
	if len(controllers) == 0 {
		return errkind.Field("controllers", "is empty")
	}

	var claimed []*Controller
	defer func() {
		for _, c := range claimed {
			c.isRunning.Store(false)
		}
	}()

	loops := make([]*loop, len(controllers))
	for i, c := range controllers {
		path := fmt.Sprintf("controllers[%d]", i)
		switch {
		case c == nil || c.loop == nil:
			return errkind.Field(path, "is empty").WithHint("use Cache.Controller")
		case c.invalid != nil:
			return errkind.Within(c.invalid, path)
		}
		if !c.isRunning.CompareAndSwap(false, true) {
			return errkind.Field(path, "is already running")
		}
		claimed = append(claimed, c)
		loops[i] = c.loop
	}
	return withLoss(ctx, runLoops(ctx, loops...))
}

// Stats describes the work of a controller. The first four fields are zero while it does not run. The counters continue from one Run to
// the next.
type Stats struct {
	// Queued is the number of items that wait for a worker, without those that wait for a backoff or for the delay of Again.
	Queued int
	// Running is the number of calls that have not returned, including those that have timed out.
	Running int
	// Failing is the number of items whose last call has failed.
	Failing int
	// OldestCall is the age of the oldest call that has not returned.
	OldestCall time.Duration

	// Calls counts the visits of items. That includes visits which only store the finalizer, or find nothing to do.
	Calls uint64
	// Failures counts the calls that have failed or panicked. Again is not a failure.
	Failures uint64
	// Panics counts the panics of the handler and of its sources.
	Panics uint64
}

// Stats returns the controller's present numbers. It is cheap, and can be called at any time. examples/tenants exports them to Prometheus.
func (c *Controller) Stats() Stats { return c.loop.stats() }
