package rules

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/orchestration/verdict"
	"holdfast/manager/internal/rules/versionrecord"
	"holdfast/manager/state/store"
)

// hasSpread reports whether the spec of an unfinished update has replaced the old one everywhere, and has stayed up. The update may be
// paused, or may wait for room. Nothing but a user must bring the old spec back then, because it may no longer fit the data.
func hasSpread(tx store.ReadTx, s *api.Service, now time.Time) bool {
	var least time.Duration
	switch {
	case progress.HasFailed(s.UpdateStatus): // a task that runs may be between two crashes
		tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
		least = progress.Monitor(s) + progress.LongestFailedRun(s, tasks, func(*api.Task) bool { return true })
	case !progress.IsPaused(s.UpdateStatus):
		least = progress.Monitor(s)
	}
	return runsEverywhere(tx, s, now, least)
}

// runsEverywhere reports whether all slots have the spec of an unfinished update, and a task has run with it for at least some time.
func runsEverywhere(tx store.ReadTx, s *api.Service, now time.Time, least time.Duration) (works bool) {
	if !progress.IsUnfinished(s.UpdateStatus) || versionrecord.AwaitsPromotion(tx, s) {
		return false
	}
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	for _, t := range tasks {
		// A task without a node, or on one that is down, keeps no spec in use.
		if !task.Current(t) || !task.Assigned(t) || task.Lost(t, store.Nodes.Get(tx, t.NodeID)) {
			continue
		}
		if !task.UpToDate(s, t) {
			return false
		}
		isMonitored := least > 0 && now.Sub(store.Time(t.RunningAt)) < least
		works = works || task.Running(t) && !isMonitored && !verdict.InCrashLoop(t, now)
	}
	return works
}

// pauseProtectsNothing reports whether an update was paused only after its spec had spread. Scaling ends such an update, as in Swarm.
func pauseProtectsNothing(tx *store.Tx, s *api.Service) bool {
	return progress.IsPaused(s.UpdateStatus) && runsEverywhere(tx, s, tx.Now(), 0)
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

// withoutFailureLabel removes kinds.FailedUpdateLabel from a spec, and reports whether it was there.
func withoutFailureLabel(spec *api.ServiceSpec) (_ *api.ServiceSpec, had bool) {
	_, had = spec.GetAnnotations().Labels[kinds.FailedUpdateLabel]
	if had {
		spec = spec.Copy()
		delete(spec.Annotations.Labels, kinds.FailedUpdateLabel)
	}
	return spec, had
}
