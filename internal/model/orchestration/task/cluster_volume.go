package task

import (
	"slices"

	"holdfast/api"
)

// GroupPrefix begins the source of a cluster mount that takes any volume of a group.
const GroupPrefix = "group:"

// ClusterMounts returns the mounts of cluster volumes in a spec.
func ClusterMounts(spec *api.TaskSpec) (all []*api.Mount) {
	for _, m := range spec.GetContainer().GetMounts() {
		if m.GetType() == api.Mount_CLUSTER {
			all = append(all, m)
		}
	}
	return all
}

// AwaitsVolumes reports whether a task may not use its cluster volumes yet. Such a task has never been started.
func AwaitsVolumes(t *api.Task) bool { return t.VolumeWait != api.VolumeWait_VOLUME_WAIT_NOTHING }

// HoldsVolumes reports whether a task may be using its cluster volumes now, or may begin to at any time.
func HoldsVolumes(t *api.Task) bool { return len(t.Volumes) > 0 && OnNode(t) && !AwaitsVolumes(t) }

// WritesTo reports whether a task mounts a cluster volume for writing.
func WritesTo(t *api.Task, volumeID string) bool {
	return slices.ContainsFunc(t.Volumes, func(a *api.VolumeAttachment) bool {
		isReadOnly := func(m *api.Mount) bool { return m.Target == a.Target && m.Readonly }
		return a.ID == volumeID && !slices.ContainsFunc(ClusterMounts(&t.Spec), isReadOnly)
	})
}

// IsSingleNode reports whether a cluster volume must never be attached to two nodes.
func IsSingleNode(v *api.Volume) bool {
	return v.Spec.AccessMode.GetScope() != api.VolumeAccessMode_MULTI_NODE
}

// CannotShare reports whether the sharing of a cluster volume forbids that another task uses it at the same time as a reader or a writer.
func CannotShare(v *api.Volume, writes bool, other *api.Task) bool {
	switch v.Spec.AccessMode.GetSharing() {
	case api.VolumeAccessMode_READ_ONLY, api.VolumeAccessMode_ALL:
		return false
	case api.VolumeAccessMode_ONE_WRITER:
		return writes && WritesTo(other, v.ID)
	default:
		return true
	}
}

// SameSlot reports whether one of two tasks replaces the other.
func SameSlot(a, b *api.Task) bool { return a.ServiceID == b.ServiceID && SlotOf(a) == SlotOf(b) }

// KeepsVolumes reports whether another task is going to go on using its cluster volumes, so that it is useless for t to wait for them.
func KeepsVolumes(other, t *api.Task) bool { return Live(other) && !SameSlot(other, t) }

// KeepsVolumesOn reports whether the tasks on a node keep their single-node volumes there. The tasks on other nodes are about to move. n
// may be nil.
func KeepsVolumesOn(n *api.Node) bool {
	return n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability != api.NodeSpec_DRAIN
}
