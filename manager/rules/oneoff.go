package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/servicelabel"
	"holdfast/internal/orchestration/task"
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
		if !isOneOff || !hasRunToItsEnd(s) {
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

// checkNoOneOffWrites refuses to start a stopped service while one of its one-off commands may write to its volumes. The service was
// stopped for that command, and any deployment of its file would start it again.
func checkNoOneOffWrites(tx *store.Tx, old, s *api.Service) error {
	starts := progress.IsStopped(old) && !progress.IsStopped(s)
	if !starts {
		return nil
	}

	// The name of such a job begins with that of its service, unless the result would be too long.
	const keptLength = 40
	name := old.Spec.Annotations.Name
	found, err := store.Services.Find(tx, store.ByNamePrefix(name[:min(len(name), keptLength)]))
	if err != nil {
		return err
	}

	for job := range found {
		labels := job.Spec.Annotations.Labels
		isExclusive := labels[servicelabel.OneOff] == name && labels[servicelabel.OneOffShares] == "" && servicespec.IsJob(&job.Spec)
		canWrite := task.WriteToSameVolume(&job.Spec.Task, &job.Spec.Task)
		if isExclusive && canWrite && !hasRunToItsEnd(job) {
			return errkind.New(errkind.Refused, "cannot start while the one-off command %s uses its volumes", job.Spec.Annotations.Name).
				On(store.Services.Noun(), name).WithHint("wait until the command has ended, or stop it: ctl service rm %s", job.Spec.Annotations.Name)
		}
	}
	return nil
}
