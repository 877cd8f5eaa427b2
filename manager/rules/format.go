package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// checkServiceFormat refuses the fields of a service that some managers could not read yet.
func checkServiceFormat(tx *store.Tx, s *api.Service) (err error) {
	switch u := s.UpdateStatus; {
	case hasSettingsOfFormat3(&s.Spec), hasSettingsOfFormat3(s.PreviousSpec):
		err = tx.Needs(store.FormatCanaries, "canaries and limits of the restart delay")
	case hasStatusOfFormat3(s):
		err = tx.Needs(store.FormatCanaries, "rolled_out and the newer fields of update_status, homes and job_runs")
	case s.Spec.Sticky, s.PreviousSpec.GetSticky():
		err = tx.Needs(store.FormatSlots, "sticky services")
	case len(s.Homes) > 0, u.GetProgress() != nil, u.GetPausedByUser():
		err = tx.Needs(store.FormatSlots, "the fields homes, update_status.progress and update_status.paused_by_user")
	}
	return errkind.Naming(err, store.Services.Noun(), s.Spec.Annotations.Name)
}

func hasSettingsOfFormat3(s *api.ServiceSpec) bool {
	return s.GetUpdate().GetCanary() > 0 || s.GetUpdate().GetPromoteAfter() != nil || s.GetRestartMaxDelay() != nil
}

func hasStatusOfFormat3(s *api.Service) bool {
	u := s.UpdateStatus
	return s.RolledOut != nil || u.GetCanary() != nil || u.GetFirstStartedAt() != nil || u.GetRetrying() || u.GetProgress().GetStalled() ||
		slices.ContainsFunc(s.Homes, func(h *api.SlotHome) bool { return h.GetHostname() != "" }) ||
		slices.ContainsFunc(s.JobRuns, func(r *api.JobRun) bool { return len(r.GetSpecDigest()) > 0 })
}

// checkTaskFormat refuses the fields of a task that some managers could not read yet.
func checkTaskFormat(tx *store.Tx, t *api.Task) error {
	if task.AwaitsVolumes(t) {
		return tx.Needs(store.FormatPlugins, "tasks with a volume_wait")
	}
	if t.AssignedAt == nil && t.SlotState == nil {
		return nil
	}
	if s := t.SlotState; s.GetHomeHostname() != "" || s.GetLeftVolumeOn() != "" || s.GetDataUntried() || s.GetLeavesHome() {
		return tx.Needs(store.FormatCanaries, "the newer fields of slot_state")
	}
	return tx.Needs(store.FormatSlots, "the fields assigned_at and slot_state")
}

// checkResourceFormat refuses a resource that some managers could not read or update yet.
func checkResourceFormat(tx *store.Tx, r *api.Resource) error {
	if r.Status != nil || r.TTL != nil {
		return tx.Needs(store.FormatResources, "resources with a status or a time to live")
	}
	if dataName().check("", r.Annotations.Name) != nil {
		return tx.Needs(store.FormatResources, "names with a slash or more than 64 characters")
	}
	return nil
}

// checkVolumeFormat refuses the fields of a volume that some managers could not read yet.
func checkVolumeFormat(tx *store.Tx, v *api.Volume) error {
	isOwn := func(s *api.VolumePublishStatus) bool { return s.GetCSINodeID() != "" || s.GetRevision() != 0 }
	if v.Failure == "" && !slices.ContainsFunc(v.PublishStatus, isOwn) {
		return nil
	}
	return tx.Needs(store.FormatPlugins, "the fields failure, publish_status.csi_node_id and publish_status.revision")
}
