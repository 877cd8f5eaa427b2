package rules

import (
	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/progress"
	"holdfast/manager/state/store"
)

// checkServiceFormat refuses the fields of a service that some managers could not read yet.
func checkServiceFormat(tx *store.Tx, s *api.Service) (err error) {
	switch u := s.UpdateStatus; {
	case s.Spec.Sticky, s.PreviousSpec.GetSticky():
		err = tx.Needs(store.FormatSlots, "sticky services")
	case len(s.Homes) > 0, u.GetProgress() != nil, u.GetPausedByUser():
		err = tx.Needs(store.FormatSlots, "the fields homes, update_status.progress and update_status.paused_by_user")
	}
	return errkind.Naming(err, store.Services.Noun(), s.Spec.Annotations.Name)
}

// checkTaskFormat refuses the fields of a task that some managers could not read yet.
func checkTaskFormat(tx *store.Tx, t *api.Task) error {
	if t.AssignedAt == nil && t.SlotState == nil {
		return nil
	}
	return tx.Needs(store.FormatSlots, "the fields assigned_at and slot_state")
}

// mendForOlderClient corrects a service that was sent back by a client which does not know format 2. Such a client either drops the new
// fields, or leaves paused_by_user set when it resumes an update.
func mendForOlderClient(old, s *api.Service) {
	if len(s.Homes) == 0 {
		s.Homes = old.Homes
	}
	if old.UpdateStatus.GetPausedByUser() && s.UpdateStatus != nil && !progress.IsPaused(s.UpdateStatus) {
		s.UpdateStatus = s.UpdateStatus.Copy()
		s.UpdateStatus.PausedByUser = false
	}
}
