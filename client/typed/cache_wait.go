package typed

import (
	"context"
	"time"
)

// While a cache waits for a revision, it asks its manager for progress again after a pause that doubles between these bounds.
const (
	minAskPause = 2 * time.Millisecond
	maxAskPause = 250 * time.Millisecond
)

// Revision returns the revision that the cache shows.
func (c *Cache[T]) Revision() uint64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.revision
}

// Sync waits until the cache shows all writes that its table's client has completed, and everything that this client has read.
func (c *Cache[T]) Sync(ctx context.Context) error { return c.WaitFor(ctx, c.seen()) }

// WaitFor waits until the cache shows a revision or a later one. The revision may have changed any table. WaitFor fails when ctx ends, or
// if the cache has stopped.
func (c *Cache[T]) WaitFor(ctx context.Context, revision uint64) error {
	for wait := minAskPause; ; wait = min(2*wait, maxAskPause) {
		c.mu.RLock()
		isReached, advanced := c.revision >= revision, c.advanced
		c.mu.RUnlock()
		if err := c.Err(); err != nil || isReached {
			return err
		}
		select {
		case c.asks <- struct{}{}: // a revision that has not changed this table sends no event
		default:
		}
		select {
		case <-advanced:
		case <-time.After(wait):
		case <-c.stopped:
		case <-ctx.Done():
			return ended(ctx, "the cache has not caught up")
		}
	}
}

// advance records that the cache shows a revision. The caller holds the lock.
func (c *Cache[T]) advance(revision uint64) {
	if revision > c.revision {
		close(c.advanced)
		c.revision, c.advanced = revision, make(chan struct{})
	}
}
