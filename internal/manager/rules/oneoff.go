package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/servicespec"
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
		if !servicelabel.IsOneOff(&s.Spec) || !hasRunToItsEnd(s) {
			continue
		}
		if _, err := RemoveService(tx, s.ID); err != nil {
			return err
		}
	}
	return nil
}

func hasRunToItsEnd(job *api.Service) bool {
	return servicespec.LastJobRun(job) != nil && !servicespec.JobRuns(job)
}

// checkNotOneOff refuses to restore a one-off command. It would run again, without the checks of ctl and without anybody watching.
func checkNotOneOff(version *api.Service) error {
	if !servicelabel.IsOneOff(&version.Spec) {
		return nil
	}
	a := version.Spec.Annotations
	return errkind.New(errkind.Refused, "is a one-off command, and restoring it would run it again").On(store.Services.Noun(), a.Name).
		WithHint("to repeat it: ctl service run %s -- COMMAND", a.Labels[servicelabel.OneOff])
}
