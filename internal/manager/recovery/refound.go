package recovery

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// Kept describes the state from which a cluster goes on with one manager, in a new incarnation.
type Kept struct {
	Created
	Addr     string    // of the manager that goes on
	Revision uint64    // the last one
	At       time.Time // when the backup was made, or the last revision
	Objects  map[holdfast.Kind]int
	Services []KeptService   // by name; only Restore sets it
	Volumes  []KeptVolume    // the cluster volumes, by name
	Locked   bool            // managers need the unlock key
	Others   []holdfast.Peer // the managers that can no longer take part
	// UnlockKey is set if managers are locked with a key that the operator may not have. It must be shown.
	UnlockKey []byte
	// Serving has the addresses of managers that have a quorum. With any, only a forced attempt gets as far as Agree.
	Serving []string
}

// Options say how a new incarnation stands towards the earlier ones.
type Options struct {
	// Force makes managers of earlier incarnations stop, even if they have a quorum.
	Force bool
	// Trial makes a restore a copy with keys of its own. No manager, engine or certificate of the cluster works with it.
	Trial bool
}

// KeptService is a service, with the containers that engines keep.
type KeptService struct {
	Name, Image  string
	Containers   map[string]int // number by the name of the node
	HasLocalData bool           // its tasks return to the nodes where they had their local volumes then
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
		k.HasLocalData = localdata.HasHomes(&s.Spec)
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

// KeptVolume is a cluster volume, whose attachments may have changed in the time that is lost.
type KeptVolume struct {
	Name     string
	Attached []string // the names of the nodes that had it
	// Awaited has the names of the nodes that must reconnect before a new task gets it, or nothing if any number of nodes can use it.
	Awaited []string
}

// keptVolumes describes the result of rules.VolumesAfterRestore.
func keptVolumes(tx store.ReadTx, volumes []*api.Volume) (all []KeptVolume) {
	for _, v := range volumes {
		k := KeptVolume{Name: v.Spec.Annotations.Name}
		for _, status := range v.PublishStatus {
			name := cmp.Or(store.Nodes.Get(tx, status.NodeID).GetDescription().GetHostname(), status.NodeID)
			if clustervolume.IsUsed(status) {
				k.Attached = append(k.Attached, name)
			}
			if clustervolume.IsExclusive(v) {
				k.Awaited = append(k.Awaited, name)
			}
		}
		slices.Sort(k.Attached)
		slices.Sort(k.Awaited)
		all = append(all, k)
	}
	slices.SortFunc(all, func(a, b KeptVolume) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Agree decides whether a cluster shall go on from what was found. After an error, nothing has changed. A nil Agree always agrees.
type Agree func(Kept) error

func (a Agree) ask(k Kept) error {
	if a == nil {
		return nil
	}
	return a(k)
}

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

// refounding is a new incarnation that is not written yet.
type refounding struct {
	Kept
	store       *store.MemoryStore
	cluster     *api.Cluster
	volumes     []*api.Volume
	engines     []*api.Node
	how         api.Refounding
	newest      uint64 // highest revision that is known to be used
	incarnation uint64 // set by begin
}

// plan prepares a new incarnation from a state. It first asks the managers that the state knows, and those at more addresses, and fails if
// they serve. self is the raft ID of the manager that goes on, if it is a member.
func plan(s *store.MemoryStore, c *api.Cluster, o Options, self uint64, more ...string) (*refounding, error) {
	r := &refounding{Kept: keeps(s, c), store: s, cluster: c}
	r.Others = slices.DeleteFunc(slices.Clone(r.Others), func(p holdfast.Peer) bool { return p.RaftID == self })
	var addrs []string
	for _, p := range r.Others {
		addrs = append(addrs, p.Addr)
	}
	for _, addr := range slices.Concat(more, c.Refounding.GetFormerAddrs()) {
		if !slices.Contains(addrs, addr) {
			addrs = append(addrs, addr)
		}
	}
	newest := r.Revision
	if !o.Trial {
		var heard uint64
		r.Serving, heard = survey(c.ID, addrs)
		newest = max(newest, heard)
		var err error
		if r.volumes, err = rules.VolumesAfterRestore(s.Root()); err != nil {
			return nil, err
		}
		r.Volumes = keptVolumes(s.Root(), r.volumes)
		if r.engines, err = rules.EnginesAfterRestore(s.Root()); err != nil {
			return nil, err
		}
	}
	if len(r.Serving) > 0 && !o.Force {
		return nil, errServing(r.Serving)
	}
	r.UnlockKey, _ = clusterkeys.UnlockKeys(c)
	r.newest, r.how = newest, api.Refounding{Forced: o.Force, Trial: o.Trial, FormerAddrs: addrs}
	return r, nil
}

// begin fixes the time and the number of the incarnation, and changes the cluster object for it.
func (r *refounding) begin() (err error) {
	now := time.Now()
	r.incarnation, r.how.At = store.NextIncarnation(now, r.newest), store.Timestamp(now)
	if r.cluster, err = rules.Refound(r.cluster, r.incarnation, r.how); err == nil {
		r.Tokens = r.cluster.RootCA.JoinTokens
	}
	return err
}

// write writes the log of the incarnation. Its leader then removes the other managers' nodes, and no longer accepts their certificates.
func (r *refounding) write(dir storage.Dir, addr, hostname string) error {
	ident := newIdentity(r.Created)
	member := holdfast.Peer{RaftID: ident.RaftID, NodeID: ident.NodeID, Addr: addr, Hostname: hostname}
	image, err := r.image(member)
	if err != nil {
		return err
	}
	return raft.Refound(dir, ident, image)
}

// image returns the state with which the incarnation begins.
func (r *refounding) image(member holdfast.Peer) (state.Image, error) {
	changed := []state.Object{r.cluster}
	for _, v := range r.volumes {
		changed = append(changed, v)
	}
	for _, n := range r.engines {
		changed = append(changed, n)
	}
	return r.store.Refound(r.incarnation, member, changed...)
}
