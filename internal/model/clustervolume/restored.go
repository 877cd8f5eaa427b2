package clustervolume

import (
	"math"

	"holdfast/api"
)

// Restored is the revision of a status after a restore. The volume may have moved since the backup, so the status says nothing until its
// node has reconnected. It is no field of its own, because a backup needs it before it is upgraded.
const Restored = math.MaxUint64

// RestoredInUse replaces Restored while an attachment from the backup is being removed. It records that the node certainly had the volume.
const RestoredInUse = Restored - 1

// IsRestored reports whether a status waits for its node after a restore, or for its removal. status may be nil.
func IsRestored(status *api.VolumePublishStatus) bool { return status.GetRevision() >= RestoredInUse }

// IsExclusive reports whether the use of a volume on one node can rule out its use on another one.
func IsExclusive(v *api.Volume) bool {
	mode := v.Spec.AccessMode
	isOpen := mode.GetSharing() == api.VolumeAccessMode_ALL || mode.GetSharing() == api.VolumeAccessMode_READ_ONLY
	return mode.GetScope() != api.VolumeAccessMode_MULTI_NODE || !isOpen
}

// InDoubt returns the statuses from a backup that keep a container on a node from starting with a volume. v may be nil.
func InDoubt(v *api.Volume, nodeID string) (all []*api.VolumePublishStatus) {
	for _, status := range v.GetPublishStatus() {
		if IsRestored(status) && (status.NodeID == nodeID || IsExclusive(v)) {
			all = append(all, status)
		}
	}
	return all
}

// AfterRestore returns a volume as a new incarnation of its cluster begins with it. Each node that has the driver gets a status, since any
// of them may have got the volume in the time that was lost. That is also true of a volume that was not created yet: a driver returns the
// same disk for the same name.
func AfterRestore(old *api.Volume, nodes []*api.Node) *api.Volume {
	v := old.Copy()
	for _, n := range nodes {
		if info := CSIInfoOf(n, v); info != nil && StatusOn(v, n.ID) == nil {
			v.PublishStatus = append(v.PublishStatus, &api.VolumePublishStatus{NodeID: n.ID, CSINodeID: info.NodeID})
		}
	}
	for _, status := range v.PublishStatus {
		state := api.VolumePublishStatus_PENDING_PUBLISH
		if IsUsed(status) { // also if the volume was on its way out, since the driver had not detached it yet
			state = api.VolumePublishStatus_PUBLISHED
		}
		status.State, status.Revision, status.Message = state, Restored, ""
	}
	return v
}
