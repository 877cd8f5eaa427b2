package objectapi

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/servicespec"
	"holdfast/manager/internal/versionrecord"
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
			if byService[s.ID], err = outcomesOf(tx, log, s.ID); err != nil {
				return err
			}
		}
		v.Outcome = byService[s.ID][s.Meta.SpecVersion.Index]
	}
	return nil
}

// outcomesOf returns the outcomes of a service's versions, by the revisions that made them.
func outcomesOf(tx store.ReadTx, log store.Log, id string) (map[uint64]*holdfast.VersionOutcome, error) {
	all := map[uint64]*holdfast.VersionOutcome{}
	s := store.Services.Get(tx, id)
	if s == nil {
		return all, nil
	}
	var kept []*api.Service // the oldest first
	if slices.ContainsFunc(s.VersionRecords, (*api.VersionRecord).GetRollback) {
		for v := range log.Versions(store.Services.AnyTable, id) {
			if one, ok := v.Object.(*api.Service); ok {
				kept = append(kept, one)
			}
		}
	}
	for _, r := range s.VersionRecords {
		all[r.Revision] = &holdfast.VersionOutcome{Result: r.Outcome, Reason: r.Reason, Rollback: r.Rollback, RollbackTo: restoredBy(r, kept)}
	}
	result, reason, err := versionrecord.OutcomeOf(tx, s, time.Now())
	if current := s.Meta.SpecVersion.Index; result != api.VersionRecord_UNKNOWN {
		was := all[current]
		all[current] = &holdfast.VersionOutcome{Result: result, Reason: reason, Rollback: was.GetRollback(), RollbackTo: was.GetRollbackTo()}
	}
	return all, err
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
