package mirror

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// errDiffers means that the swarm's log does not continue the copy. A swarm that is restored or forced keeps its ID, and uses the indexes
// of the lost entries again, so only its objects can show this.
var errDiffers = errors.New("the copy differs from the swarm")

// isBeyondLog reports whether a watch was refused because the manager has not committed its index.
func isBeyondLog(err error) bool { return err != nil && strings.Contains(err.Error(), "out of order") }

// resume gives the copy the entries that it lacks, and fails with errDiffers if they are of another history.
func (c *Copy) resume(ctx context.Context, conn grpc.ClientConnInterface) error {
	before, at := c.Store.Root(), c.position()
	if err := probe(ctx, conn, at); isBeyondLog(err) {
		return errDiffers
	} else if err != nil {
		return err
	}
	listed, _, err := list(ctx, conn)
	if err != nil {
		return err
	}
	present := map[string]bool{}
	for o := range swarmdir.Objects(listed) {
		// An object that has not changed since the copy's last entry must be in the copy. Its version is the index before its own entry.
		present[o.GetID()] = true
		if o.GetMeta().Version.Index < at && !has(before, o) {
			return errDiffers
		}
	}
	if err := c.catchUpWith(ctx, conn); err != nil {
		return err
	}
	// An object that the lists did not have must have been removed by one of the entries.
	now := c.Store.Root()
	for _, t := range listedTables() {
		for o := range t.After(before, "") {
			if !present[o.GetID()] && t.Get(now, o.GetID()) != nil {
				return errDiffers
			}
		}
	}
	return nil
}

// Verify fails unless the copy has exactly the objects of one of a paused swarm's managers. The others may be behind that one.
func (c *Copy) Verify(ctx context.Context, managers ...grpc.ClientConnInterface) error {
	const rounds = 20 // a manager may still be applying its last entries
	for range rounds {
		for _, conn := range managers {
			if same, err := c.equals(ctx, conn); same || err != nil {
				return err
			}
		}
		time.Sleep(quiet)
	}
	return errDiffers
}

// equals reports whether the copy has the objects in a manager's lists, in the same versions, and no others.
func (c *Copy) equals(ctx context.Context, conn grpc.ClientConnInterface) (bool, error) {
	s, _, err := list(ctx, conn)
	if err != nil {
		return false, err
	}
	tx, listed := c.Store.Root(), slices.Collect(swarmdir.Objects(s))
	stored := 0
	for _, t := range listedTables() {
		stored += t.Count(tx, "")
	}
	return stored == len(listed) && !slices.ContainsFunc(listed, func(o state.Object) bool { return !has(tx, o) }), nil
}

// has reports whether a copy has the same version of a listed object. It also compares the time of the last change, because a restored
// swarm uses the same version numbers again.
func has(tx store.ReadTx, listed state.Object) bool {
	t := store.TableOf(store.KindOf(listed).Number)
	if _, isCluster := listed.(*api.Cluster); isCluster {
		t = store.Swarms.AnyTable
	}
	stored := t.Get(tx, listed.GetID())
	if stored == nil {
		return false
	}
	ours, theirs := stored.GetMeta(), listed.GetMeta()
	return ours.SwarmVersion.GetIndex() == theirs.Version.Index && ours.UpdatedAt.Equal(theirs.UpdatedAt)
}

// listedTables returns the tables for the objects that a manager's lists have.
func listedTables() []*store.AnyTable {
	return []*store.AnyTable{
		store.Swarms.AnyTable, store.Nodes.AnyTable, store.Networks.AnyTable, store.Services.AnyTable, store.Tasks.AnyTable,
		store.Secrets.AnyTable, store.Configs.AnyTable, store.Volumes.AnyTable,
	}
}
