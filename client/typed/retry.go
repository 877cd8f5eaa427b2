package typed

import (
	"context"
	"iter"
	"slices"
	"time"

	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/sleep"
)

// retryPause is the time between attempts while the cluster cannot be reached.
const retryPause = 200 * time.Millisecond

// isTemporary reports whether a call may succeed later, because no manager could answer it.
func isTemporary(err error) bool {
	return err != nil && slices.Contains([]errkind.Kind{errkind.NoLeader, errkind.UnknownOutcome, errkind.DeadlineReached}, errkind.Of(err))
}

// keepTrying calls try until it succeeds, fails for good, or ctx ends. The client alone gives up if it cannot reach any manager.
func keepTrying(ctx context.Context, try func() error) error {
	for {
		err := try()
		if !isTemporary(err) {
			return err
		}
		if !sleep.For(ctx, retryPause) {
			return gaveUp(ctx, "gave up after this error: "+err.Error())
		}
	}
}

// openPatiently is Open, but keeps trying until ctx ends.
func openPatiently[T any](ctx context.Context, c *client.Client, kind string) (t *Table[T], err error) {
	err = keepTrying(ctx, func() error {
		t, err = Open[T](ctx, c, kind)
		return err
	})
	return t, err
}

// watchPatiently is Client.Watch, but keeps trying to make the first connection, too, and outlasts its certificate.
func watchPatiently(ctx context.Context, c *client.Client, opts client.WatchOptions) iter.Seq2[client.Event, error] {
	opts.AwaitCertificate = true
	return func(yield func(client.Event, error) bool) {
		err := keepTrying(ctx, func() error {
			hasBegun := false
			for e, err := range c.Watch(ctx, opts) {
				if err != nil && !hasBegun {
					return err
				}
				hasBegun = true // from here on the client resumes the watch, and a new one would repeat events
				if !yield(e, err) {
					break
				}
			}
			return nil
		})
		if err != nil {
			yield(client.Event{}, err)
		}
	}
}
