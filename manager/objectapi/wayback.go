package objectapi

import (
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/orchestration/verdict"
	"holdfast/manager/internal/rules/versionrecord"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// wayBack is where a service goes if a request names no version. The zero value means its last version.
type wayBack struct {
	to       *api.Service
	none     bool         // no version is a place to return to
	unscaled *api.Service // for a rollback that follows a scaling, the version before that scaling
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
	add := func(s *api.Service, o *holdfast.VersionOutcome) {
		versions = append(versions, &holdfast.Version{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: s}}, Outcome: o})
	}
	for _, s := range slices.Backward(kept) {
		add(s, outcomes[s.Meta.SpecVersion.Index])
	}
	if isUpdating(now) && now.PreviousSpec != nil { // the history may no longer have that spec
		before := *now
		before.Spec, before.Meta.SpecVersion.Index = *now.PreviousSpec, now.PreviousSpecVersion.GetIndex()
		add(&before, outcomes[before.Meta.SpecVersion.Index])
	}
	var unscaled *api.Service
	if r.Rollback {
		unscaled = beforeScaling(tx, now)
	}
	to := verdict.PlainRollback(now, versions).GetObject().GetService()
	return wayBack{to: to, none: to == nil, unscaled: unscaled}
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
	if !versionrecord.AwaitsPromotion(then, last) {
		return &again
	}
	versionrecord.RecordDrop(tx, last, &again, versionrecord.Superseded)
	if namesNoVersion {
		again.Spec, _ = rules.WorkingSpec(then, log, last)
	}
	return &again
}
