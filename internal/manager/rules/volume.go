package rules

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/inuse"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// ManagesVolumes reports whether the managers create, attach and delete cluster volumes. Otherwise volumes are only stored, and clients
// may write their status.
func ManagesVolumes(tx store.ReadTx) bool {
	return allocator.Enabled(tx)
}

// createVolume creates a volume. A caller that sets its volume_info adopts a volume that the driver already has.
func createVolume(tx *store.Tx, given *api.Volume) (*api.Volume, error) {
	v := *given
	if ManagesVolumes(tx) {
		v.PublishStatus, v.PendingDelete, v.Failure, v.Refusals = nil, false, "", nil
	}
	if err := validate.First(
		func() error { return checkFormat(tx, &v) },
		func() error { return checkVolumeSpec(tx, &v.Spec) },
	); err != nil {
		return nil, errkind.Naming(err, store.Volumes.Noun(), v.Spec.Annotations.Name)
	}
	return typed[*api.Volume](described{store.Volumes.AnyTable}.create(tx, &v))
}

// updateVolume replaces a volume. The status says where a volume is attached, so no client may change it while the managers rely on it.
func updateVolume(tx *store.Tx, given *api.Volume) (*api.Volume, error) {
	v := *given
	if old := store.Volumes.Get(tx, v.ID); old != nil && ManagesVolumes(tx) {
		v.PublishStatus, v.VolumeInfo, v.PendingDelete, v.Failure = old.PublishStatus, old.VolumeInfo, old.PendingDelete, old.Failure
		v.StaleMounts, v.Refusals = old.StaleMounts, old.Refusals
	}
	if err := validate.First(
		func() error { return checkFormat(tx, &v) },
		func() error { return checkAvailability(&v.Spec) },
	); err != nil {
		return nil, errkind.Naming(err, store.Volumes.Noun(), v.Spec.Annotations.Name)
	}
	return typed[*api.Volume](described{store.Volumes.AnyTable}.update(tx, &v))
}

// removeVolume removes a volume that no task uses. If its driver has created it, it is only marked: the volume controller detaches it,
// deletes its data, and then removes it.
func removeVolume(tx *store.Tx, id string) (*api.Volume, error) {
	if !ManagesVolumes(tx) {
		return typed[*api.Volume](described{store.Volumes.AnyTable}.remove(tx, id))
	}
	v, err := get(tx, store.Volumes, id)
	if err != nil {
		return nil, err
	}
	users, err := store.Tasks.FindAll(tx, store.ByField("volume", id))
	if err != nil {
		return nil, err
	}
	for _, t := range users {
		if isRestarting := task.Failed(t) && task.Wanted(t); !task.Ended(t) || isRestarting {
			return nil, errcode.VolumeInUse.New(kinds.TaskName(t)).
				On(store.Volumes.Noun(), v.Spec.Annotations.Name).
				WithHint("remove or change the services that use it, and wait until their tasks have stopped")
		}
	}
	if v.VolumeInfo == nil {
		return store.Volumes.Delete(tx, id)
	}
	marked := *v
	marked.PendingDelete = true
	return store.Volumes.Update(tx, &marked)
}

// ForgetVolume removes a volume even if it is in use. Its driver is not called, so its data and its attachments stay.
func ForgetVolume(tx *store.Tx, id string) (*api.Volume, error) {
	if _, err := get(tx, store.Volumes, id); err != nil {
		return nil, err
	}
	return store.Volumes.Delete(tx, id)
}

// AssumeDetached ends the wait for a driver to detach a volume from a node. The caller vouches that it is no longer attached there.
func AssumeDetached(tx *store.Tx, id, nodeID string) (*api.Volume, error) {
	old, err := get(tx, store.Volumes, id)
	if err != nil {
		return nil, err
	}
	if clustervolume.StatusOn(old, nodeID).GetState() != api.VolumePublishStatus_PENDING_UNPUBLISH {
		return nil, errkind.New(errkind.Refused, "is not waiting for its driver to detach it from node %s", nodeID).
			On(store.Volumes.Noun(), old.Spec.Annotations.Name).
			WithHint("a node that has the volume must first unmount it, or be removed")
	}
	v := old.Copy()
	v.PublishStatus = slices.DeleteFunc(v.PublishStatus, func(s *api.VolumePublishStatus) bool { return s.NodeID == nodeID })
	return store.Volumes.Update(tx, v)
}

func checkVolumeSpec(tx store.ReadTx, spec *api.VolumeSpec) error {
	for i, s := range spec.Secrets {
		if VolumeSecret(tx, s).GetSpec().Driver != nil {
			return errkind.Field(fmt.Sprintf("spec.secrets[%d]", i), "secret %s comes from a driver, which provides values only for tasks", s.Secret)
		}
	}
	const at = "spec.access_mode."
	return validate.First(
		func() error {
			return validate.Enum(at+"scope", spec.AccessMode.GetScope(), api.VolumeAccessMode_Scope_name)
		},
		func() error {
			return validate.Enum(at+"sharing", spec.AccessMode.GetSharing(), api.VolumeAccessMode_Sharing_name)
		},
		func() error { return checkAvailability(spec) },
	)
}

func checkAvailability(spec *api.VolumeSpec) error {
	return validate.Enum("spec.availability", spec.Availability, api.VolumeSpec_VolumeAvailability_name)
}

// VolumeSecret returns the secret that a volume refers to by its ID or its name, or nil.
func VolumeSecret(tx store.ReadTx, ref *api.VolumeSecret) *api.Secret {
	if s := store.Secrets.Get(tx, ref.GetSecret()); s != nil {
		return s
	}
	if named, err := store.Secrets.FindAll(tx, store.ByName(ref.GetSecret())); err == nil && len(named) > 0 {
		return named[0]
	}
	return nil
}

// notUsedByVolumes fails if a volume refers to a secret. Without the secret, its driver could not detach or delete it.
func notUsedByVolumes(tx store.ReadTx, id string) error {
	secret := store.Secrets.Get(tx, id)
	if secret == nil || !ManagesVolumes(tx) {
		return nil
	}
	volumes, err := store.Volumes.FindAll(tx, store.All())
	for _, v := range volumes {
		if inuse.VolumeUsesSecret(v, secret) {
			return errkind.New(errkind.Refused, "is in use by the volume %s", v.Spec.Annotations.Name).
				On(store.Secrets.Noun(), store.Secrets.Name(secret)).WithHint("remove the volume first")
		}
	}
	return err
}

// VolumesAfterRestore returns the volumes with which a new incarnation of a cluster begins. None of their statuses is confirmed.
func VolumesAfterRestore(tx store.ReadTx) ([]*api.Volume, error) {
	if !ManagesVolumes(tx) {
		return nil, nil
	}
	volumes, err := store.Volumes.FindAll(tx, store.All())
	if err != nil {
		return nil, err
	}
	nodes, err := store.Nodes.FindAll(tx, store.All())
	for i, v := range volumes {
		volumes[i] = clustervolume.AfterRestore(v, nodes)
	}
	return volumes, err
}
