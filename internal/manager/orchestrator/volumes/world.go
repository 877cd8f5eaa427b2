package volumes

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// world is a view of the store that decodes each object only once.
type world struct {
	tx      store.ReadTx
	seen    sightings
	volumes map[string]*api.Volume
	nodes   map[string]*api.Node
	users   map[string][]*api.Task
}

func newWorld(tx store.ReadTx, seen sightings) *world {
	return &world{
		tx: tx, seen: seen, volumes: map[string]*api.Volume{}, nodes: map[string]*api.Node{}, users: map[string][]*api.Task{},
	}
}

func (w *world) volume(id string) *api.Volume {
	return remember(w.volumes, id, func() *api.Volume { return store.Volumes.Get(w.tx, id) })
}

func (w *world) node(id string) *api.Node {
	return remember(w.nodes, id, func() *api.Node { return store.Nodes.Get(w.tx, id) })
}

// usersOf returns the tasks that have or had a volume, the oldest first.
func (w *world) usersOf(id string) []*api.Task {
	return remember(w.users, id, func() []*api.Task {
		all, err := store.Tasks.FindAll(w.tx, store.ByField("volume", id))
		if err != nil { // to go on without the tasks would detach volumes that are in use
			panic("volumes: " + err.Error())
		}
		slices.SortFunc(all, byAge)
		return all
	})
}

func byAge(a, b *api.Task) int {
	return cmp.Or(cmp.Compare(a.Meta.CreatedVersion.Index, b.Meta.CreatedVersion.Index), cmp.Compare(a.ID, b.ID))
}

func remember[V any](known map[string]V, key string, read func() V) V {
	if _, ok := known[key]; !ok {
		known[key] = read()
	}
	return known[key]
}
