package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// checkClusterMounts refuses a spec whose new tasks could never get a cluster volume that it names. old is the spec that it replaces, or
// nil. The scheduler applies the same rule to groups, and to volumes that are created later.
func checkClusterMounts(tx store.ReadTx, old, spec *api.ServiceSpec) error {
	mounts := task.ClusterMounts(&spec.Task)
	if len(mounts) == 0 || (old != nil && servicespec.SameTasks(&old.Task, &spec.Task)) {
		return nil
	}

	for _, m := range mounts {
		named, err := store.Volumes.FindAll(tx, store.ByName(m.Source))
		if err != nil {
			return err
		}
		for _, v := range named {
			if why, wayOut := ExcessAccess(spec, m, v); why != "" {
				return errkind.New(errkind.Refused, "%s", why).WithHint("%s", wayOut)
			}
		}
	}
	return nil
}

// ExcessAccess says why a mount would give the tasks of a service more access to a cluster volume than it asks for, and how to change that.
// why is empty if it would not. Engines bind the whole volume for writing, whatever the mount says.
func ExcessAccess(service *api.ServiceSpec, m *api.Mount, v *api.Volume) (why, wayOut string) {
	name, sharing := "volume "+v.Spec.Annotations.Name, v.Spec.AccessMode.GetSharing()
	if m.GetVolumeOptions().GetSubpath() != "" {
		return name + " would be mounted whole, because engines ignore the subpath of a cluster volume", "remove the subpath from the mount"
	}
	if !m.Readonly || sharing == api.VolumeAccessMode_READ_ONLY {
		return "", ""
	}

	why = name + " would be writable, because engines ignore readonly unless its sharing is readonly"
	switch {
	case sharing != api.VolumeAccessMode_ONE_WRITER:
		return why, "remove readonly from the mount"
	case !servicelabel.IsShared(service, &service.Task, m): // without readonly, a reader would count as the one writer
		return why, "if the program does not write, add the label " + servicelabel.ShareVolumes + "=true"
	}
	return "", ""
}
