package objectapi

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// addOutcomes gives each version of a service in a reply its outcome. The records are part of the service, so a removed service has none.
func addOutcomes(log store.Log, versions []*holdfast.Version) error {
	tx, err := log.At(log.Revision())
	if err != nil {
		return err
	}
	byService := map[string]map[uint64]*holdfast.VersionOutcome{}
	for _, v := range versions {
		s := v.Object.GetService()
		if s == nil || v.Action == holdfast.Action_ACTION_REMOVE {
			continue
		}
		if byService[s.ID] == nil {
			byService[s.ID] = outcomesOf(tx, s.ID, keptVersions(log, s.ID))
		}
		v.Outcome = byService[s.ID][s.Meta.SpecVersion.Index]
	}
	return nil
}

// keptVersions returns the versions of a service that are kept, the oldest first.
func keptVersions(log store.Log, id string) (kept []*api.Service) {
	for v := range log.Versions(store.Services.AnyTable, id) {
		if one, ok := v.Object.(*api.Service); ok {
			kept = append(kept, one)
		}
	}
	return kept
}

// outcomesOf returns the outcomes of a service's versions, by the revisions that made them. kept is the result of keptVersions.
func outcomesOf(tx store.ReadTx, id string, kept []*api.Service) map[uint64]*holdfast.VersionOutcome {
	all := map[uint64]*holdfast.VersionOutcome{}
	s := store.Services.Get(tx, id)
	if s == nil {
		return all
	}
	for _, r := range s.VersionRecords {
		all[r.Revision] = &holdfast.VersionOutcome{
			Result: r.Outcome, Reason: r.Reason, Rollback: r.Rollback, RollbackTo: restoredBy(r, kept),
			NeverPromoted: r.NeverPromoted, Aborted: r.Aborted,
		}
	}
	current := cmp.Or(all[s.Meta.SpecVersion.Index], &holdfast.VersionOutcome{})
	result, reason := versionrecord.OutcomeOf(tx, s, time.Now())
	current.Result, current.Reason, current.AwaitsPromotion = result, reason, versionrecord.AwaitsPromotion(tx, s)
	all[s.Meta.SpecVersion.Index] = current

	shareOutcomes(all, kept)
	maps.DeleteFunc(all, func(_ uint64, o *holdfast.VersionOutcome) bool { return o.Size() == 0 })
	return all
}

// shareOutcomes gives each version what is known about the next one, if that has the same tasks. An outcome belongs to the tasks, and
// scaling makes a new version without changing them.
func shareOutcomes(all map[uint64]*holdfast.VersionOutcome, kept []*api.Service) {
	for i := len(kept) - 2; i >= 0; i-- {
		s, next := kept[i], kept[i+1]
		later := all[next.Meta.SpecVersion.Index]
		if later == nil || !servicespec.SameTasksAndPorts(&s.Spec, &next.Spec) {
			continue
		}
		o := cmp.Or(all[s.Meta.SpecVersion.Index], &holdfast.VersionOutcome{})
		if later.Result != api.VersionRecord_UNKNOWN {
			o.Result, o.Reason = later.Result, later.Reason
		}
		o.NeverPromoted, o.Aborted, o.AwaitsPromotion = later.NeverPromoted, later.Aborted, later.AwaitsPromotion
		all[s.Meta.SpecVersion.Index] = o
	}
}

// restoredBy returns the number of the version that a rollback has restored, or 0. A stack's rollback does not know which version of each
// service it restores, so the last earlier version with the same tasks stands for it.
func restoredBy(r *api.VersionRecord, kept []*api.Service) uint64 {
	madeBy := func(revision uint64) int {
		return slices.IndexFunc(kept, func(s *api.Service) bool { return s.Meta.SpecVersion.Index == revision })
	}
	rollback := madeBy(r.Revision)
	if !r.Rollback || rollback < 0 {
		return 0
	}
	if i := madeBy(r.RollbackTo); i >= 0 {
		return kept[i].Meta.Generation
	}
	for _, same := range []func(a, b *api.ServiceSpec) bool{
		func(a, b *api.ServiceSpec) bool { return a.Equal(b) }, servicespec.SameTasksAndPorts,
	} {
		for _, earlier := range slices.Backward(kept[:max(0, rollback-1)]) { // the version before it is the one that it took back
			if same(&earlier.Spec, &kept[rollback].Spec) {
				return earlier.Meta.Generation
			}
		}
	}
	return 0
}
