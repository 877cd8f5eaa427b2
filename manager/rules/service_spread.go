package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/orchestration/verdict"
	"holdfast/manager/internal/rules/versionrecord"
	"holdfast/manager/state/store"
)

// pauseProtectsNothing reports whether an update was paused only after its spec had replaced the old one everywhere, and that spec runs.
// Scaling ends such an update, as in Swarm. Otherwise, stopping and starting the service would bring the old spec back, and the docker CLI
// would report the pause as the error of each scaling.
func pauseProtectsNothing(tx *store.Tx, s *api.Service) (works bool) {
	if !progress.IsPaused(s.UpdateStatus) || versionrecord.AwaitsPromotion(tx, s) {
		return false
	}
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	for _, t := range tasks {
		if !task.Current(t) {
			continue
		}
		if !task.UpToDate(s, t) {
			return false
		}
		works = works || task.Running(t) && !verdict.InCrashLoop(t, tx.Now())
	}
	return works
}

// keptStatus returns the status of an update that a new spec leaves as it is.
//
// In Swarm, scaling clears the status. The docker CLI relies on that: it reports a pause as the error of its own command, so a script
// that stops a service would never start it again. Scaling therefore dismisses a failed update, unless a task is left that keeps failing.
// The CLI would wait for that task for ever.
func keptStatus(tx *store.Tx, old *api.Service, spec *api.ServiceSpec) *api.UpdateStatus {
	status := old.UpdateStatus
	if !progress.HasFailed(status) || !servicespec.OnlyScales(&old.Spec, spec) || store.FormatOf(tx) < store.FormatDismissal {
		return status
	}
	isFailing := func(t *api.Task) bool {
		hasRecovered := t.SlotState.GetCrashes() == 0 || tx.Now().Sub(store.Time(t.RunningAt)) >= progress.Monitor(old)
		return task.Current(t) && task.UpToDate(old, t) && (!task.Running(t) || !hasRecovered)
	}
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(old.ID)) // the table has this index
	// At zero replicas, the reconciler may not have removed the tasks yet.
	keepsNoTask := spec.GetReplicated().GetReplicas() == 0 || old.Spec.GetReplicated().GetReplicas() == 0
	status = status.Copy()
	status.Dismissed = keepsNoTask || !slices.ContainsFunc(tasks, isFailing)
	return status
}
