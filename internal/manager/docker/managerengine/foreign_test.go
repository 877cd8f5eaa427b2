package managerengine

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// An engine with the whole state of a swarm is converted only if the takeover has missed it, and ends the writes only after a hand-back.
func TestForeignEngine(t *testing.T) {
	const beforeTakeOver, afterHandBack = 0, 1 << 40
	alone, three := []string{"engine"}, []string{"engine", "b", "c"}
	for name, c := range map[string]struct {
		cluster, node         uint64 // their versions in the engine's store
		members               []string
		leads, wasTakenOver   bool
		converted, endsWrites bool
	}{
		"cut off during the takeover":        {members: three, wasTakenOver: true, converted: true},
		"restored, and about to lead":        {members: alone, wasTakenOver: true},
		"forced after the takeover":          {members: alone, leads: true, wasTakenOver: true},
		"has changes that the cluster lacks": {node: 11, members: three, wasTakenOver: true},
		"handed back":                        {cluster: afterHandBack, members: alone, leads: true, wasTakenOver: true, endsWrites: true},
		"handed back, and never taken over":  {cluster: afterHandBack, members: alone, leads: true, endsWrites: true},
		"handed back, without a leader":      {cluster: afterHandBack, members: three, wasTakenOver: true},
		"old, and never taken over":          {cluster: beforeTakeOver, members: three},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFed(t)
			if c.wasTakenOver {
				f.write(func(tx *store.Tx) {
					ours := store.Clusters.Get(tx, clusterID).Copy()
					ours.TakeOver = &api.TakeOver{Term: 5, Index: 10}
					must(store.Clusters.Update(tx, ours))
				})
			}
			objects := []state.Object{&api.Cluster{ID: clusterID, Meta: api.Meta{Version: api.Version{Index: c.cluster}}}}
			for _, id := range c.members {
				objects = append(objects, &api.Node{
					ID: id, Meta: api.Meta{Version: api.Version{Index: c.node}}, ManagerStatus: &api.ManagerStatus{Leader: c.leads && id == "engine"},
				})
			}
			for _, o := range objects {
				f.engine.store[keyOf(o)] = o
			}
			f.lead(1)
			time.Sleep(time.Minute)
			f.stop()
			if converted := f.engine.snapshots > 0; converted != c.converted || f.foundDocker.Load() != c.endsWrites {
				t.Errorf("%s: converted %v, want %v; ends the writes %v, want %v", name, converted, c.converted, f.foundDocker.Load(), c.endsWrites)
			}
		})
	}
}

// A state from before a removal is older than the engine's, although no object there has a later version.
func TestRemovalIsSeen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFed(t)
		f.lead(1)
		f.settles(1, 0)
		before := f.loop.Store.Root()
		f.write(func(tx *store.Tx) { must(store.Services.Delete(tx, "first")) })
		f.settles(1, 1)
		e := &Engine{objects: must(f.engine.objects(t.Context())), Newest: must(f.engine.cluster(t.Context())).Meta.Version.Index}
		if old, now := e.HasSeenMore(before), e.HasSeenMore(f.loop.Store.Root()); !old || now {
			t.Errorf("the engine has seen more than the earlier state: %v, and than the present one: %v", old, now)
		}
	})
}
