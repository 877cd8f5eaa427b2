package recovery

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/task"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// Kept describes the state from which a cluster goes on with one manager, in a new incarnation.
type Kept struct {
	Created
	Revision uint64    // the last one
	At       time.Time // when the backup was made, or the last revision
	Objects  map[holdfast.Kind]int
	Services []KeptService   // by name; only Restore sets it
	Locked   bool            // managers need the unlock key
	Others   []holdfast.Peer // the managers that can no longer take part
}

// KeptService is a service, with the containers that engines keep.
type KeptService struct {
	Name, Image string
	Containers  map[string]int // number by the name of the node
}

// keptServices returns the services of a state.
func keptServices(tx store.ReadTx) ([]KeptService, error) {
	services, err := store.Services.FindAll(tx, store.All())
	if err != nil {
		return nil, err
	}
	var all []KeptService
	for _, s := range services {
		tasks, err := store.Tasks.Find(tx, store.ByServiceID(s.ID))
		if err != nil {
			return nil, err
		}
		k := KeptService{Name: s.Spec.Annotations.Name, Image: s.Spec.Task.GetContainer().GetImage(), Containers: map[string]int{}}
		for t := range tasks {
			if n := store.Nodes.Get(tx, t.NodeID); n != nil && task.Live(t) {
				k.Containers[cmp.Or(n.Description.GetHostname(), n.ID)]++
			}
		}
		all = append(all, k)
	}
	slices.SortFunc(all, func(a, b KeptService) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// Agree decides whether a cluster shall go on from what was found. After an error, nothing has changed.
type Agree func(Kept) error

// keeps describes the state of a store.
func keeps(s *store.MemoryStore, c *api.Cluster) Kept {
	st := s.Status()
	k := Kept{
		Created:  Created{ClusterID: c.ID, Tokens: c.RootCA.JoinTokens},
		Revision: st.Revision, At: st.At, Objects: map[holdfast.Kind]int{}, Others: s.Applied().Peers,
		Locked: c.Spec.EncryptionConfig.AutoLockManagers,
	}
	for _, t := range store.Tables() {
		k.Objects[t.Kind()] = t.Count(s.Root(), "")
	}
	return k
}

// refound writes the log of a new incarnation. The leader then removes the other managers' nodes, and no longer accepts their certificates.
func refound(dir storage.Dir, s *store.MemoryStore, kept Kept, addr, hostname string) error {
	ident := newIdentity(kept.Created)
	return raft.Refound(dir, ident, s.Refound(holdfast.Peer{RaftID: ident.RaftID, NodeID: ident.NodeID, Addr: addr, Hostname: hostname}))
}
