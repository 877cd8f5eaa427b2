package objectapi

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/manager/state/store"
)

// wayBack is where a service goes if a request names no version. The zero value means its last version.
type wayBack struct {
	verdict.Choice
	none     bool         // no version is a place to return to
	unscaled *api.Service // for a rollback that follows a scaling, the version before that scaling
	refusal  error        // why a rollback must name its version, or nil
}

// findWayBack asks verdict.PlainRollback where a service goes.
func findWayBack(tx store.ReadTx, log store.Log, r *holdfast.Restore) wayBack {
	now, kept := store.Services.Get(tx, r.ID), keptVersions(log, r.ID)
	outcomes := outcomesOf(tx, r.ID, kept)
	if now == nil || len(kept) < 2 {
		return wayBack{}
	}
	// A restore is the way to undo any change, but it must not spread canaries either.
	if last := outcomes[kept[len(kept)-2].Meta.SpecVersion.Index]; !r.Rollback && !last.GetNeverPromoted() && !last.GetAwaitsPromotion() {
		return wayBack{}
	}

	var versions []*holdfast.Version
	add := func(s *api.Service, number uint64) {
		object := &holdfast.Object{Target: &holdfast.Object_Service{Service: s}}
		versions = append(versions, &holdfast.Version{Object: object, Number: number, Outcome: outcomes[s.Meta.SpecVersion.Index]})
	}
	for _, s := range slices.Backward(kept) {
		add(s, s.Meta.Generation)
	}

	var way wayBack
	if r.Rollback {
		way.unscaled = beforeScaling(tx, now)
		if needs, wasAborted := verdict.NeedsNamedTarget(now, versions); needs {
			way.refusal = rules.AlreadyTakenBack(now, wasAborted)
		}
	}

	if isUpdating(now) && now.PreviousSpec != nil { // the history may no longer have that spec
		before := *now
		before.Spec, before.Meta.SpecVersion.Index = *now.PreviousSpec, now.PreviousSpecVersion.GetIndex()
		add(&before, 0)
	}
	way.Choice = verdict.PlainRollback(now, versions)
	way.none = way.Target == nil
	return way
}

// noWayBack returns the error for a service that has no version to return to. skipped has the versions that it does have.
func noWayBack(name string, skipped []verdict.Skip) error {
	text := "has no other spec to return to"
	for _, skip := range skipped {
		text += fmt.Sprintf("; version %d %s", skip.Number, skip.Reason)
	}
	return errkind.New(errkind.NotFound, "%s", text).On(store.Services.Noun(), name).
		WithHint("to deploy a particular version, find it with ctl service history %s, and run ctl service rollback %[1]s --to NUMBER", name)
}

// choiceWarnings returns why a rollback that names no version has skipped versions, and what speaks against its target.
func choiceWarnings(before, after store.ReadTx, r *holdfast.Restore) []string {
	log, hasLog := store.LogOf(before)
	rolledBack := store.Services.Get(after, r.ID)
	if !hasLog || rolledBack == nil {
		return nil
	}

	// The rollback may have taken back a scaling instead.
	way := findWayBack(before, log, r)
	if way.Target == nil || way.Target.Object.GetService().Meta.SpecVersion.Index != rolledBack.SpecVersion.GetIndex() {
		return nil
	}
	return way.Warnings(rolledBack.Spec.Annotations.Name)
}

// isUpdating reports whether a service has an update that is under way or paused. A rollback is no such update.
func isUpdating(s *api.Service) bool {
	return s.UpdateStatus.GetState() == api.UpdateStatus_UPDATING || s.UpdateStatus.GetState() == api.UpdateStatus_PAUSED
}

// revive returns a version of a removed service with the records that the service had last. If the request names no version, it does not
// return a spec that only canaries had. Versions have no status, so both need the change log from the time of the removal.
func revive(tx *store.Tx, log store.Log, version *api.Service, namesNoVersion bool) *api.Service {
	var removedAt uint64
	for v := range log.Versions(store.Services.AnyTable, version.ID) {
		removedAt = v.Until
	}
	then, err := log.At(removedAt - 1)
	if err != nil {
		return version
	}
	last, again := store.Services.Get(then, version.ID), *version
	if last == nil {
		return version
	}
	again.VersionRecords = last.VersionRecords

	// A version gets its record when it is replaced, and a removal writes none.
	if removal, isKept := log.Get(removedAt); isKept {
		if final := versionrecord.FinalRecord(then, last, removal.At); final.Outcome == api.VersionRecord_FAILED {
			versionrecord.RecordFailure(tx, &again, last.Meta.SpecVersion.Index, final.Reason)
		}
	}

	if !versionrecord.AwaitsPromotion(then, last) {
		return &again
	}
	versionrecord.RecordDrop(tx, last, &again, versionrecord.Superseded)
	if namesNoVersion {
		again.Spec, _ = rules.WorkingSpec(then, log, last)
	}
	return &again
}
