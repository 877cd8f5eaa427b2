package volumes

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/clustervolume"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// The status of a volume on a node goes through these states, and never back:
//
//	PENDING_PUBLISH → PUBLISHED → PENDING_NODE_UNPUBLISH → PENDING_UNPUBLISH → (removed)
//
// The driver ends the first and the last one, the last task ends the second one, and the engine's report ends the third one. A volume that
// no engine has got, or whose node was removed, goes straight to PENDING_UNPUBLISH.
const (
	attaching  = api.VolumePublishStatus_PENDING_PUBLISH
	attached   = api.VolumePublishStatus_PUBLISHED
	unmounting = api.VolumePublishStatus_PENDING_NODE_UNPUBLISH
	detaching  = api.VolumePublishStatus_PENDING_UNPUBLISH
)

// linger is how long a volume stays on a node after a task has ended there, unless another node needs it. A restart then finds it attached.
const linger = 10 * time.Second

// result is what a step changes.
type result struct {
	volume *api.Volume // nil if it stays as it is
	tasks  []*api.Task
	next   time.Time // when to step again though nothing has changed, or zero
}

func (r result) isEmpty() bool { return r.volume == nil && len(r.tasks) == 0 }

// step decides on which nodes a volume must be, and which of its tasks may use their volumes. The volume may have been removed.
func step(tx store.ReadTx, id string, now time.Time) (r result) {
	w := newWorld(tx)
	for _, t := range w.usersOf(id) {
		if !task.AwaitsVolumes(t) || !task.Live(t) || len(r.tasks) == maxTasks {
			continue
		}
		if next := w.admit(t, now); !next.Equal(t) {
			r.tasks = append(r.tasks, next)
		}
	}
	old := w.volume(id)
	if old == nil {
		return r
	}
	v := old.Copy()
	holders, waiters := w.nodesOf(v)
	for _, status := range v.PublishStatus {
		if until := w.release(v, status, holders, waiters); now.Before(until) {
			r.next = earliest(r.next, until)
		} else if !until.IsZero() {
			status.State, status.Message = unmounting, ""
		}
	}
	for _, node := range slices.Concat(holders, waiters) {
		isElsewhere := task.IsSingleNode(v) && len(v.PublishStatus) > 0
		if clustervolume.StatusOn(v, node) == nil && !isElsewhere && v.VolumeInfo != nil {
			v.PublishStatus = append(v.PublishStatus, &api.VolumePublishStatus{NodeID: node, State: attaching, Revision: tx.Revision()})
		}
	}
	for _, status := range v.PublishStatus {
		status.CSINodeID = cmp.Or(status.CSINodeID, clustervolume.CSIInfoOf(w.node(status.NodeID), v).GetNodeID())
	}
	if !v.Equal(old) {
		r.volume = v
	}
	return r
}

// nodesOf returns the nodes on which tasks may be using a volume, and those on which tasks wait for it, the longest waiting first.
func (w *world) nodesOf(v *api.Volume) (holders, waiters []string) {
	for _, t := range w.usersOf(v.ID) {
		switch n := w.node(t.NodeID); {
		case n == nil:
		case task.HoldsVolumes(t):
			holders = append(holders, t.NodeID)
		case task.Live(t) && n.Status.State == api.NodeStatus_READY && !v.PendingDelete && clustervolume.CSIInfoOf(n, v) != nil:
			waiters = append(waiters, t.NodeID)
		}
	}
	return holders, waiters
}

// release moves a status towards its removal if no engine has to agree. If the engine must unmount the volume first, it returns the
// earliest time for that. It returns zero if the status stays.
//
// A node that is down keeps its volumes, however long that lasts: its containers may still be writing.
func (w *world) release(v *api.Volume, status *api.VolumePublishStatus, holders, waiters []string) (from time.Time) {
	isNeeded := slices.Contains(holders, status.NodeID) || slices.Contains(waiters, status.NodeID)
	switch {
	case status.State == detaching:
		return from
	case w.node(status.NodeID) == nil, status.State == attaching && !isNeeded:
		status.State, status.Message = detaching, ""
		return from
	case status.State != attached || isNeeded:
		return from
	}
	from = time.Unix(0, 0)
	if v.PendingDelete || v.Spec.Availability != api.VolumeSpec_ACTIVE || task.IsSingleNode(v) && len(waiters) > 0 {
		return from
	}
	for _, t := range w.usersOf(v.ID) {
		if end := store.Time(t.EndedAt).Add(linger); t.NodeID == status.NodeID && end.After(from) {
			from = end
		}
	}
	return from
}

// earliest returns the earlier of two times, of which the first may be zero.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

// world is a view of the store that decodes each object only once.
type world struct {
	tx      store.ReadTx
	volumes map[string]*api.Volume
	nodes   map[string]*api.Node
	users   map[string][]*api.Task
}

func newWorld(tx store.ReadTx) *world {
	return &world{tx: tx, volumes: map[string]*api.Volume{}, nodes: map[string]*api.Node{}, users: map[string][]*api.Task{}}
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
