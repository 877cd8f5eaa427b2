package mirror

import (
	"context"
	"time"

	"google.golang.org/grpc"
)

// quiet is how long a watch is read before the copy is compared with the lists. No message says that a watch has replayed everything.
const quiet = 150 * time.Millisecond

// Sync brings the copy up to some moment during the call. It tries again while the swarm has no leader, until ctx ends.
func (c *Copy) Sync(ctx context.Context, from *Source) error {
	for {
		_, err := c.begin(ctx, from)
		if err == nil {
			return nil
		}
		select {
		case <-time.After(retryPause):
		case <-ctx.Done():
			return err
		}
	}
}

// CatchUp gives the copy all that any of some managers knows to be committed.
func (c *Copy) CatchUp(ctx context.Context, managers ...grpc.ClientConnInterface) error {
	for _, conn := range managers {
		if err := c.catchUpWith(ctx, conn); err != nil {
			return err
		}
	}
	return nil
}

// catchUpWith fails with errDiffers if a manager's log has no more changes for the copy, and its objects are others all the same.
func (c *Copy) catchUpWith(ctx context.Context, conn grpc.ClientConnInterface) error {
	const maxIdle = 10 // watches in a row that bring nothing; each is longer than the last, since a busy manager needs time to begin one
	last, err := committed(ctx, conn, c.position())
	for idle, has := 0, false; err == nil && !has && c.position() < last; {
		if idle == maxIdle {
			return errDiffers
		}
		before := c.position()
		watchCtx, cancel := context.WithTimeout(ctx, quiet*time.Duration(1+idle))
		err = c.watch(watchCtx, conn, func() bool { return c.position() < last })
		if watchCtx.Err() != nil {
			err = ctx.Err()
		}
		cancel()
		if c.position() > before {
			idle = 0
		} else {
			idle++
			if err == nil { // the last entries may change no object
				has, err = c.equals(ctx, conn)
			}
		}
	}
	return err
}

// committed returns a manager's commit index, or known if it is not above that. A watch cannot resume after a higher one.
func committed(ctx context.Context, conn grpc.ClientConnInterface, known uint64) (uint64, error) {
	for step, grows := uint64(1), true; step > 0; {
		switch err := probe(ctx, conn, known+step); {
		case isBeyondLog(err):
			step, grows = step/2, false
		case err != nil:
			return 0, err
		case grows:
			known, step = known+step, 2*step
		default:
			known, step = known+step, step/2
		}
	}
	return known, nil
}
