package versionrecord

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// AwaitsPromotion reports whether the spec of a service may run only on canaries so far. Its update may be held, but it may also be on the
// way there, or have failed, or not have begun yet.
func AwaitsPromotion(tx store.ReadTx, s *api.Service) bool {
	status := s.UpdateStatus
	isRollback := progress.IsRollback(status) || status.GetState() == api.UpdateStatus_ROLLBACK_PAUSED
	switch {
	case s.Spec.Update.GetCanary() == 0, isRollback, status.GetCanary().GetPromoted():
		return false
	case status != nil && !progress.IsUnfinished(status):
		return false
	case s.RolledOut != nil:
		return !servicespec.AsksForRolledOut(s)
	case status != nil: // no earlier spec has run, so there is nothing to protect
		return false
	}
	// The reconciler may not have seen the spec yet.
	tasks, _ := store.Tasks.Find(tx, store.ByServiceID(s.ID)) // the table has this index
	for t := range tasks {
		if task.Live(t) && task.Running(t) && !task.UpToDate(s, t) {
			return true
		}
	}
	return false
}

// Drop says how a spec is replaced that awaits its promotion.
type Drop int

// The ways to replace such a spec.
const (
	Superseded Drop = iota // by another one
	Aborted                // by a rollback that a user has asked for
	Rotated                // by the same one with another secret or config, which waits in its place
)

// RecordDrop notes in s that it replaces the tasks of old, which were never promoted.
func RecordDrop(tx *store.Tx, old, s *api.Service, how Drop) {
	if store.Verbatim(tx) {
		return
	}
	editRecord(s, old.Meta.SpecVersion.Index, func(r *api.VersionRecord) { r.NeverPromoted, r.Aborted = true, how == Aborted })
	if how != Rotated {
		s.CanaryDroppedAt = tx.Revision() + 1
	}
}

// failsWithItsStack reports whether the tasks of a service have worked in a release that has succeeded, and keep exiting only since a
// later release has changed other services, and has failed.
func failsWithItsStack(tx store.ReadTx, s *api.Service) bool {
	stack := s.Spec.Annotations.Labels[store.StackLabel]
	if stack == "" || servicespec.IsJob(&s.Spec) || progress.HasFailed(s.UpdateStatus) {
		return false
	}
	var newest, succeeded *api.Release
	releases, _ := store.Releases.Find(tx, store.ByStack(stack)) // both tables have this index
	for r := range releases {
		if r.Number > newest.GetNumber() {
			newest = r
		}
		if r.SucceededAt != nil && r.Number > succeeded.GetNumber() {
			succeeded = r
		}
	}
	if newest.GetFailure() == "" || succeeded == nil {
		return false
	}
	hasNewTasks := func(s *api.Service) bool {
		since := s.Meta.SpecVersion.Index
		if s.PreviousSpec != nil && servicespec.SameTasksAndPorts(s.PreviousSpec, &s.Spec) { // it was only scaled or labeled
			since = s.PreviousSpecVersion.GetIndex()
		}
		return since > succeeded.Meta.CreatedVersion.Index
	}
	services, _ := store.Services.FindAll(tx, store.ByStack(stack))
	return !hasNewTasks(s) && slices.ContainsFunc(services, func(other *api.Service) bool { return other.ID != s.ID && hasNewTasks(other) })
}
