package mirror

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/manager/follow/swarmdir"
	"holdfast/manager/state/store"
)

// quiet is how long a watch is read before the copy is compared with the lists. No message says that a watch has replayed everything.
const quiet = 150 * time.Millisecond

// Sync brings the copy up to some moment during the call. It tries again while the swarm has no leader, until ctx ends.
func (c *Copy) Sync(ctx context.Context, from *Source) error {
	for {
		err := c.begin(ctx, from)
		if err == nil {
			err = c.CatchUp(ctx, from.Conn)
		}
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
		last, err := committed(ctx, conn, c.position())
		for has := false; err == nil && !has && c.position() < last; {
			before := c.position()
			watchCtx, cancel := context.WithTimeout(ctx, quiet)
			err = c.watch(watchCtx, conn, func() bool { return c.position() < last })
			if watchCtx.Err() != nil {
				err = ctx.Err()
			}
			if cancel(); err == nil && c.position() == before { // the last entries may change no object
				has, err = c.equals(ctx, conn)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// committed returns a manager's commit index, or known if it is not above that. A watch cannot resume after a higher one.
func committed(ctx context.Context, conn grpc.ClientConnInterface, known uint64) (uint64, error) {
	for step, grows := uint64(1), true; step > 0; {
		switch err := probe(ctx, conn, known+step); {
		case err != nil && strings.Contains(err.Error(), "out of order"):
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

// equals reports whether the copy has the objects in a manager's lists, in the same versions, and no others.
func (c *Copy) equals(ctx context.Context, conn grpc.ClientConnInterface) (bool, error) {
	s, _, err := list(ctx, conn)
	tx, listed := c.Store.Root(), 0
	for o := range swarmdir.Objects(s) {
		t := store.TableOf(store.KindOf(o).Number)
		if _, isCluster := o.(*api.Cluster); isCluster {
			t = store.Swarms.AnyTable
		}
		has := t.Get(tx, o.GetID())
		if listed++; has == nil || has.GetMeta().SwarmVersion.GetIndex() != o.GetMeta().Version.Index {
			return false, err
		}
	}
	for _, t := range []*store.AnyTable{
		store.Swarms.AnyTable, store.Nodes.AnyTable, store.Networks.AnyTable, store.Services.AnyTable, store.Tasks.AnyTable,
		store.Secrets.AnyTable, store.Configs.AnyTable, store.Volumes.AnyTable,
	} {
		listed -= t.Count(tx, "")
	}
	return listed == 0, err
}
