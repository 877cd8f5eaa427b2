package rules

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// WorkingSpec returns the spec that a service can rely on. That is its newest stable one, if the present spec has failed, was not promoted,
// or brings a program that has not stayed up yet. Then isEarlier is set.
func WorkingSpec(tx store.ReadTx, log store.Log, s *api.Service) (spec api.ServiceSpec, isEarlier bool) {
	if s.PreviousSpec == nil || servicespec.IsJob(&s.Spec) || isRollback(s.UpdateStatus) || servicespec.AsksForRolledOut(s) {
		return s.Spec, false
	}

	final := versionrecord.FinalRecord(tx, s, judgedAt(tx, log))
	if final.Served || final.Outcome == api.VersionRecord_STABLE {
		return s.Spec, false
	}

	earlier := earlierTasks(tx, log, s)
	hasFailed := final.Outcome == api.VersionRecord_FAILED || s.UpdateStatus.GetProgress().GetStalled()
	if s.Verdict == nil && !hasFailed { // the status of a completed update says nothing of later crashes
		hasFailed = versionrecord.Evidence(tx, s, judgedAt(tx, log)).CrashesSinceItsUpdate(s)
	}
	isUnreliable := earlier != nil && (hasFailed || triesAnotherProgram(s, earlier))
	if !isUnreliable && !versionrecord.AwaitsPromotion(tx, s) {
		return s.Spec, false
	}

	spec, _ = previousSpecWith(s, earlier)
	return KeepRotations(s, spec), true
}

// judgedAt returns the time up to which the tasks in a view are known to have run. The view may show the past.
func judgedAt(tx store.ReadTx, log store.Log) time.Time {
	if write, ok := tx.(*store.Tx); ok {
		return write.Now()
	}
	if next, ok := log.Get(tx.Revision() + 1); ok {
		return next.At
	}
	return log.Latest()
}

// earlierTasks returns the tasks and ports to which an automatic rollback returns, or nil. They are those of the newest earlier stable
// version. If there is none that can still run on the same data, they are what ran before the unfinished update.
func earlierTasks(tx store.ReadTx, log store.Log, s *api.Service) *api.RolledOut {
	// Migrated data does not record as stable what had served during an unfinished update.
	if s.Verdict == nil && s.RolledOut != nil {
		return s.RolledOut
	}

	stable := verdict.AutomaticRollback(s, versionrecord.EarlierVersions(log, s)).GetObject().GetService()
	if stable == nil || checkTaskSpec(tx, "", &stable.Spec.Task, true) != nil {
		return s.RolledOut
	}

	// What ran last may have written to mounts that the stable version lacks.
	sameMount := func(a, b *api.Mount) bool { return a.Source == b.Source && a.Target == b.Target }
	ran := s.RolledOut.GetTask()
	if ran == nil && s.Verdict.GetCause() == api.Verdict_CRASHES {
		ran = &s.Spec.Task
	}
	if ran != nil && !slices.EqualFunc(ran.GetContainer().GetMounts(), stable.Spec.Task.GetContainer().GetMounts(), sameMount) {
		return s.RolledOut
	}
	return &api.RolledOut{SpecVersion: stable.SpecVersion, Task: &stable.Spec.Task, Endpoint: stable.Spec.Endpoint}
}

// previousSpecWith returns the previous spec of a service, with earlier tasks if they are known. The two differ if the previous spec has
// not worked either.
func previousSpecWith(s *api.Service, earlier *api.RolledOut) (api.ServiceSpec, *api.Version) {
	if earlier.GetTask() == nil || servicespec.AsksForRolledOut(s) {
		return *s.PreviousSpec, s.PreviousSpecVersion
	}

	spec := kinds.WithTasks(s.PreviousSpec, earlier)
	if servicespec.SameTasksAndPorts(spec, s.PreviousSpec) {
		return *s.PreviousSpec, s.PreviousSpecVersion
	}
	return *spec, earlier.SpecVersion
}

// triesAnotherProgram reports whether a service is trying another image, command or variables than it had earlier. A rollback does not
// count, because its spec has run before. Nor does a change of a stopped service, whose data may have been migrated for it.
func triesAnotherProgram(s *api.Service, earlier *api.RolledOut) bool {
	isRestored := func(r *api.VersionRecord) bool { return r.Rollback && r.Revision == s.Meta.SpecVersion.Index }
	isUnderWay := progress.IsUnfinished(s.UpdateStatus) || (s.Verdict != nil && !progress.WantsNoTasks(s))
	if !isUnderWay || earlier.Task == nil || slices.ContainsFunc(s.VersionRecords, isRestored) {
		return false
	}

	before := &api.ServiceSpec{Task: *earlier.Task}
	return servicespec.Overwrites(before, &s.Spec) || servicespec.Overwrites(&s.Spec, before)
}
