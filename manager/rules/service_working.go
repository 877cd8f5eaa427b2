package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/manager/internal/rules/versionrecord"
	"holdfast/manager/state/store"
)

// WorkingSpec returns the spec that a service really runs. That is the last one that was fully rolled out, if its update has failed, was
// not promoted, or brings a program that has not stayed up yet. Then isEarlier is set.
func WorkingSpec(tx store.ReadTx, s *api.Service) (spec api.ServiceSpec, isEarlier bool) {
	if s.PreviousSpec == nil || isRollback(s.UpdateStatus) || servicespec.AsksForRolledOut(s) {
		return s.Spec, false
	}
	hasFailed := progress.HasFailed(s.UpdateStatus) || s.UpdateStatus.GetProgress().GetStalled()
	// tx may show the past, so the service is judged as of its own last change.
	earlierSpecRuns := (hasFailed || triesAnotherProgram(s)) && s.RolledOut != nil && !hasSpread(tx, s, store.Time(s.Meta.UpdatedAt))
	if !earlierSpecRuns && !versionrecord.AwaitsPromotion(tx, s) {
		return s.Spec, false
	}
	spec, _ = lastRolledOut(s)
	return KeepRotations(s, spec), true
}

// triesAnotherProgram reports whether an update is under way that changes the image, the command or the variables. A rollback does not
// count, because its spec has run before.
func triesAnotherProgram(s *api.Service) bool {
	isRestored := func(r *api.VersionRecord) bool { return r.Rollback && r.Revision == s.Meta.SpecVersion.Index }
	if !progress.IsUnfinished(s.UpdateStatus) || s.RolledOut.GetTask() == nil || slices.ContainsFunc(s.VersionRecords, isRestored) {
		return false
	}
	earlier := &api.ServiceSpec{Task: *s.RolledOut.Task}
	return servicespec.Overwrites(earlier, &s.Spec) || servicespec.Overwrites(&s.Spec, earlier)
}
