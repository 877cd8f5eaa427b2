package rules

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/manager/internal/rules/versionrecord"
	"holdfast/manager/state/store"
)

// WorkingSpec returns the spec that a service really runs. That is the last one that was fully rolled out, if its update has failed, was
// not promoted, or brings a program that has not stayed up yet. Then isEarlier is set.
func WorkingSpec(tx store.ReadTx, log store.Log, s *api.Service) (spec api.ServiceSpec, isEarlier bool) {
	if s.PreviousSpec == nil || isRollback(s.UpdateStatus) || servicespec.AsksForRolledOut(s) {
		return s.Spec, false
	}
	presentSpecWorks, awaitsPromotion := hasSpread(tx, s, judgedAt(tx, log, s)), versionrecord.AwaitsPromotion(tx, s)
	s = withRolledOut(log, s)
	hasFailed := progress.HasFailed(s.UpdateStatus) || s.UpdateStatus.GetProgress().GetStalled()
	earlierSpecRuns := (hasFailed || triesAnotherProgram(s)) && s.RolledOut != nil && !presentSpecWorks
	if !earlierSpecRuns && !awaitsPromotion {
		return s.Spec, false
	}
	spec, _ = lastRolledOut(s)
	return KeepRotations(s, spec), true
}

// judgedAt returns the time up to which the tasks of a service are known to have run. tx may show the past, so that is usually the
// service's own last change. But a service does not change while it recovers from a failed update, so then it is the end of the view.
func judgedAt(tx store.ReadTx, log store.Log, s *api.Service) time.Time {
	if !progress.HasFailed(s.UpdateStatus) {
		return store.Time(s.Meta.UpdatedAt)
	}
	if write, ok := tx.(*store.Tx); ok {
		return write.Now()
	}
	if next, ok := log.Get(tx.Revision() + 1); ok {
		return next.At
	}
	return log.Latest()
}

// withRolledOut returns a service that names the spec from before its unfinished update, if that is known. The reconciler takes that spec
// from the tasks that have run, and a stop removes those. The last version that was judged takes their place, if it was stable.
func withRolledOut(log store.Log, s *api.Service) *api.Service {
	if s.RolledOut != nil || !progress.IsUnfinished(s.UpdateStatus) {
		return s
	}
	version, _ := log.SpecAt(store.Services.AnyTable, s.ID, versionrecord.LastIfStable(s))
	stable, isKept := version.(*api.Service)
	if !isKept {
		return s
	}
	completed := *s
	completed.RolledOut = &api.RolledOut{SpecVersion: stable.SpecVersion, Task: &stable.Spec.Task, Endpoint: stable.Spec.Endpoint}
	if servicespec.AsksForRolledOut(&completed) {
		return s
	}
	return &completed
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
