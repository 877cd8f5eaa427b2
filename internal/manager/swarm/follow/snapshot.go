package follow

import (
	"context"

	"holdfast/api"
	"holdfast/internal/manager/swarm/follow/swarmdir"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Limits of one transaction, below those of the store.
const (
	maxChanges = 256
	maxBytes   = 2 << 20
)

// Reload makes the objects those of a snapshot of the swarm. It changes only what differs, so the history shows what happened while this
// manager was away. The snapshot may be older than the store, or of another history. That happens when the swarm was restored.
func (i Importer) Reload(ctx context.Context, index uint64, s *api.StoreSnapshot) error {
	goesBack := i.Followed() > index
	var todo []func(*store.Tx) error
	size := 0
	flush := func(done uint64) error {
		steps := todo
		todo, size = nil, 0
		return i.update(ctx, 0, state.Request{Caller: Caller}, func(tx *store.Tx) error {
			if done != 0 {
				tx.Follow(done, tx.Now())
			}
			for _, step := range steps {
				if err := step(tx); err != nil {
					return err
				}
			}
			return nil
		})
	}
	add := func(bytes int, step func(*store.Tx) error) error {
		if len(todo) == maxChanges || len(todo) > 0 && size+bytes > maxBytes {
			if err := flush(0); err != nil {
				return err
			}
		}
		todo, size = append(todo, step), size+bytes
		return nil
	}

	present := map[string]bool{}
	root := i.Store.Root()
	for o := range swarmdir.Objects(s) {
		o = own(o)
		t := tableOf(o)
		present[t.Noun()+o.GetID()] = true
		if old := t.Get(root, o.GetID()); old != nil && same(old, o) {
			continue
		}
		if err := add(o.Size(), func(tx *store.Tx) error { return t.Import(tx, o) }); err != nil {
			return err
		}
	}
	for _, t := range swarmTables() {
		for o := range t.After(root, "") {
			if present[t.Noun()+o.GetID()] {
				continue
			}
			if err := add(0, func(tx *store.Tx) error { return drop(tx, t, o.GetID()) }); err != nil {
				return err
			}
		}
	}
	if goesBack && len(todo) == 0 && len(s.Clusters) > 0 { // the store notes an index only with a change
		todo = append(todo, func(tx *store.Tx) error { return store.Swarms.Import(tx, own(s.Clusters[0])) })
	}
	return flush(index)
}

// same reports whether a stored object is the swarm's.
func same(old, now state.Object) bool {
	m := old.GetMeta()
	if m.SwarmVersion.GetIndex() != now.GetMeta().Version.Index {
		return false
	}
	c := store.KindOf(now).Copy(now)
	c.SetMeta(m)
	return c.Equal(old)
}

// swarmTables returns the tables that have only objects of the swarm.
func swarmTables() []*store.AnyTable {
	return []*store.AnyTable{
		store.Nodes.AnyTable, store.Services.AnyTable, store.Networks.AnyTable, store.Tasks.AnyTable, store.Swarms.AnyTable,
		store.Secrets.AnyTable, store.Resources.AnyTable, store.Extensions.AnyTable, store.Configs.AnyTable, store.Volumes.AnyTable,
	}
}
