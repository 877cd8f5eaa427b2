package typed

import (
	"context"
	"slices"
	"time"

	"holdfast/errkind"
)

// Again returns a result for the functions of a Handler, or that of Reconcile. It says that the call has not failed, but must be repeated
// after a delay. A change or a source can cause an earlier call, whose result then replaces the delay. If it is joined with an
// error, the call has failed.
func Again(delay time.Duration) error { return againError(delay) }

type againError time.Duration

func (e againError) Error() string { return "reconcile again in " + time.Duration(e).String() }

// onlyAgain reports whether a result consists of nothing but Again, however it is wrapped or joined, and returns the shortest delay.
func onlyAgain(result error) (delay time.Duration, ok bool) {
	switch result := result.(type) { //nolint:errorlint // errors.As would overlook a failure beside Again
	case againError:
		return time.Duration(result), true
	case interface{ Unwrap() error }:
		return onlyAgain(result.Unwrap())
	case interface{ Unwrap() []error }:
		for i, one := range result.Unwrap() {
			d, isAgain := onlyAgain(one)
			if !isAgain {
				return 0, false
			}
			if i == 0 || d < delay {
				delay, ok = d, true
			}
		}
	}
	return delay, ok
}

// Permanent returns a result for the functions of a Handler, or that of Reconcile. It says that the call has failed, and that a retry would
// not help. The item gets its next call when it changes, when a source names it, or at a resync. Permanent(nil) is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// isPermanent reports whether a result consists of nothing but Permanent, however it is wrapped or joined.
func isPermanent(result error) bool {
	switch result := result.(type) { //nolint:errorlint // errors.As would overlook another failure beside it
	case permanentError:
		return true
	case interface{ Unwrap() error }:
		return isPermanent(result.Unwrap())
	case interface{ Unwrap() []error }:
		return !slices.ContainsFunc(result.Unwrap(), func(one error) bool { return !isPermanent(one) })
	}
	return false
}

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
// If fn fails or panics, the error is logged with slog's default logger, and fn is called again with exponential backoff from 50 ms to a
// minute. Other names do not wait for that. Any change cuts a backoff short, and calls have no timeout.
//
// Reconcile returns an error when ctx ends, or when a cache has stopped. For new programs, prefer Controller, which has safer defaults.
func (c *Cache[T]) Reconcile(ctx context.Context, fn func(ctx context.Context, name string) error, sources ...Source) error {
	return c.ReconcileWith(ctx, ReconcileOptions{Sources: sources}, fn)
}

// ReconcileWith is Reconcile with options. It returns after all calls of fn have returned.
func (c *Cache[T]) ReconcileWith(ctx context.Context, opts ReconcileOptions, fn func(ctx context.Context, name string) error) error {
	if opts.Workers < 0 {
		return errkind.Field("workers", "is %d, must not be negative", opts.Workers)
	}
	if err := checkSources(opts.Sources); err != nil {
		return err
	}

	sources := append([]Source{c.ownSource(opts.IgnoreStatus)}, opts.Sources...)
	return runLoops(ctx, newLoop(c.table.kind, policy{workers: max(opts.Workers, 1), inOrder: true}, sources, fn))
}
