package rules

import (
	"slices"

	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/manager/state/store"
)

// removeEndedOneOffs removes the one-off commands that have ended, among the users of an object that is being removed. Such a job remains
// if ctl was killed. It never runs again, so it must not block the removal of a stack.
func removeEndedOneOffs(tx *store.Tx, users store.By) error {
	found, err := store.Services.Find(tx, users)
	if err != nil {
		return err
	}

	for _, s := range slices.Collect(found) {
		labels := s.Spec.Annotations.Labels
		isOneOff := labels[servicelabel.OneOff] != "" && labels[store.StackLabel] == "" && s.Spec.Schedule == nil
		hasEnded := servicespec.LastJobRun(s) != nil && !servicespec.JobRuns(s)
		if !isOneOff || !hasEnded {
			continue
		}
		if _, err := RemoveService(tx, s.ID); err != nil {
			return err
		}
	}
	return nil
}
