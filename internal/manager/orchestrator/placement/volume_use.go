package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// volumeUse finds out from the stored tasks which cluster volumes a task can get. Few tasks have such volumes, so there is no summary of
// them: what a batch needs is read from its view.
type volumeUse struct {
	tx      store.ReadTx
	sources map[string][]*api.Volume // by the source of a mount
	users   map[string][]*api.Task   // by the ID of a volume, the newest first
}

func newVolumeUse(tx store.ReadTx) *volumeUse {
	return &volumeUse{tx: tx, sources: map[string][]*api.Volume{}, users: map[string][]*api.Task{}}
}

// offer is a volume that a mount can have.
type offer struct {
	*api.Volume
	node string // the only node on which it can be used now, or "" for any
	rank int
}

// The ranks of offers. A slot finds its data again, and takes the data of another slot only if no volume is unused.
const (
	ofOwnSlot = iota
	unused
	ofOtherSlot
)

// offers returns the volumes that a mount of a task can have, the best first, or the reason why there is none.
func (u *volumeUse) offers(t *api.Task, m *api.Mount) (all []offer, reason string) {
	for _, v := range u.named(m.Source) {
		o, why := u.offer(t, m, v)
		if why == "" {
			all = append(all, o)
		}
		reason = cmp.Or(reason, why)
	}
	slices.SortStableFunc(all, func(a, b offer) int { return cmp.Compare(a.rank, b.rank) })
	switch group, isGroup := strings.CutPrefix(m.Source, task.GroupPrefix); {
	case len(all) > 0 && all[0].rank == ofOwnSlot:
		return slices.DeleteFunc(all, func(o offer) bool { return o.rank != ofOwnSlot }), ""
	case len(all) > 0:
		return all, ""
	case isGroup && reason == "":
		return nil, fmt.Sprintf("the group %s has no volumes", group)
	case isGroup:
		return nil, fmt.Sprintf("no volume of the group %s is available: %s", group, reason)
	}
	return nil, cmp.Or(reason, fmt.Sprintf("volume %s does not exist; to create it: ctl volume create", m.Source))
}

// offer returns how a mount of a task can use a volume, or why it cannot.
func (u *volumeUse) offer(t *api.Task, m *api.Mount, v *api.Volume) (o offer, reason string) {
	name := "volume " + v.Spec.Annotations.Name
	switch {
	case v.PendingDelete, v.VolumeInfo == nil:
		return o, name + " is " + clustervolume.Status(v)
	case v.Spec.Availability != api.VolumeSpec_ACTIVE:
		return o, name + " has the availability " + display.Word(v.Spec.Availability)
	case v.Spec.AccessMode.GetSharing() == api.VolumeAccessMode_READ_ONLY && !m.Readonly:
		return o, name + " is read-only, but the mount is not"
	}

	service := store.Services.Get(u.tx, t.ServiceID).GetSpec()
	if why, wayOut := rules.ExcessAccess(&service, m, v); why != "" {
		return o, why + "; " + wayOut
	}

	o = offer{Volume: v, rank: unused}
	isUnrestricted := !task.IsSingleNode(v) && v.Spec.AccessMode.GetSharing() == api.VolumeAccessMode_ALL
	if isUnrestricted && v.Spec.Group == "" {
		return o, "" // it may have thousands of users, and none of them matters
	}
	for i, other := range u.usersOf(v.ID) {
		keeps := task.KeepsVolumes(other, t)
		if (keeps || i == 0 && u.isBeingReplaced(other, t)) && task.CannotShare(v, !m.Readonly, other) {
			return o, fmt.Sprintf("%s is in use by the service %s, and cannot be shared", name, other.ServiceAnnotations.Name)
		}
		if keeps && task.IsSingleNode(v) && task.KeepsVolumesOn(store.Nodes.Get(u.tx, other.NodeID)) {
			o.node = other.NodeID
		}
		if task.SameSlot(other, t) {
			o.rank = ofOwnSlot
		} else if i == 0 {
			o.rank = ofOtherSlot
		}
	}
	return o, ""
}

// isBeingReplaced reports whether the last user of a volume is in another slot than t, and has a successor that is going to ask for it.
func (u *volumeUse) isBeingReplaced(last, t *api.Task) bool {
	if last.Slot == 0 || task.SameSlot(last, t) {
		return false
	}
	slot, _ := store.Tasks.FindAll(u.tx, store.BySlot(last.ServiceID, last.Slot)) // the table has this index
	return slices.ContainsFunc(slot, func(o *api.Task) bool {
		sameMounts := slices.EqualFunc(task.ClusterMounts(&o.Spec), task.ClusterMounts(&last.Spec), func(a, b *api.Mount) bool {
			return a.Source == b.Source
		})
		isUndecided := o.ID == last.ID && task.Failed(o) || task.Live(o) && !task.Assigned(o) && !task.Unplaced(o)
		return task.Wanted(o) && isUndecided && sameMounts
	})
}

// named returns the volumes that the source of a mount stands for, in the order of their names.
func (u *volumeUse) named(source string) []*api.Volume {
	if _, known := u.sources[source]; !known {
		by := store.ByName(source)
		if group, isGroup := strings.CutPrefix(source, task.GroupPrefix); isGroup {
			by = store.ByField("group", group)
		}
		all, _ := store.Volumes.FindAll(u.tx, by) // the table has both indexes
		slices.SortFunc(all, func(a, b *api.Volume) int { return cmp.Compare(a.Spec.Annotations.Name, b.Spec.Annotations.Name) })
		u.sources[source] = all
	}
	return u.sources[source]
}

func (u *volumeUse) usersOf(id string) []*api.Task {
	if _, known := u.users[id]; !known {
		all, _ := store.Tasks.FindAll(u.tx, store.ByField("volume", id)) // the table has this index
		slices.SortFunc(all, func(a, b *api.Task) int {
			return cmp.Or(b.AssignedAt.Compare(a.AssignedAt), cmp.Compare(b.Meta.CreatedVersion.Index, a.Meta.CreatedVersion.Index))
		})
		u.users[id] = all
	}
	return u.users[id]
}

// add counts a task that has just got its node and its volumes.
func (u *volumeUse) add(t *api.Task) {
	for _, a := range t.Volumes {
		u.users[a.ID] = slices.Insert(u.usersOf(a.ID), 0, t)
	}
}

// allows reports whether a task can still have the volumes that were chosen for it on a node.
func (u *volumeUse) allows(t *api.Task, nodeID string, chosen []*api.VolumeAttachment) bool {
	for i, m := range task.ClusterMounts(&t.Spec) {
		v := store.Volumes.Get(u.tx, chosen[i].ID)
		if v == nil {
			return false
		}
		if o, why := u.offer(t, m, v); why != "" || o.node != "" && o.node != nodeID {
			return false
		}
	}
	return true
}
