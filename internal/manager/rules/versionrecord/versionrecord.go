// Package versionrecord notes in a service how the versions of its spec have done. It opens and supersedes verdicts.
package versionrecord

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// The outcome of a version is stored by the transaction that replaces the version, so it costs no write of its own.

const (
	maxVersionRecords = 20
	maxReasonBytes    = 250
)

// OutcomeOf returns how the current version of a service's spec is doing, and the reason if it has failed.
func OutcomeOf(tx store.ReadTx, s *api.Service, now time.Time) (_ api.VersionRecord_Outcome, reason string) {
	return outcomeIn(VerdictOf(tx, s, now))
}

// FinalRecord returns the outcome of a version that is about to be replaced. That is not blamed for the failure of another service.
func FinalRecord(tx store.ReadTx, s *api.Service, now time.Time) *api.VersionRecord {
	v := FinalVerdict(tx, s, now)
	r := &api.VersionRecord{Served: verdict.HasServed(v, now) && v.Cause != api.Verdict_UPDATE}

	r.Outcome, r.Reason = outcomeIn(v)
	isBetweenCrashes := r.Outcome == api.VersionRecord_STABLE && !r.Served && hasMostlyCrashed(tx, s, now)
	if r.Outcome != api.VersionRecord_FAILED && !isBetweenCrashes {
		return r
	}

	switch {
	case failsWithItsStack(tx, s):
		r.Outcome, r.Reason = api.VersionRecord_STABLE, ""
	case isBetweenCrashes && wasRecordedAsStable(s): // only a failure outweighs that record
		r.Outcome, r.Reason = api.VersionRecord_FAILED, "its tasks had crashed when it was replaced"
	case isBetweenCrashes: // it might have recovered
		r.Outcome = api.VersionRecord_UNKNOWN
	}
	return r
}

func hasMostlyCrashed(tx store.ReadTx, s *api.Service, now time.Time) bool {
	return !servicespec.IsJob(&s.Spec) && Evidence(tx, s, now).HasMostlyCrashed(s)
}

// wasRecordedAsStable reports whether a scaling or a label has recorded a version with the present tasks of a service as stable.
func wasRecordedAsStable(s *api.Service) bool {
	since := s.Verdict.GetSince()
	return since != 0 && slices.ContainsFunc(s.VersionRecords, func(r *api.VersionRecord) bool {
		return r.Revision >= since && r.Outcome == api.VersionRecord_STABLE
	})
}

func outcomeIn(v *api.Verdict) (_ api.VersionRecord_Outcome, reason string) {
	switch v.State {
	case api.Verdict_STABLE:
		return api.VersionRecord_STABLE, ""
	case api.Verdict_FAILED:
		return api.VersionRecord_FAILED, v.Reason
	default:
		return api.VersionRecord_UNKNOWN, ""
	}
}

// RecordOutcome notes in s how the version of old was doing, if s replaces that version.
func RecordOutcome(tx *store.Tx, old, s *api.Service) {
	isFromThisTx := old.Meta.SpecVersion.Index == tx.Revision()+1
	if isFromThisTx || s.Spec.Equal(&old.Spec) || !keepsRecords(tx) {
		return
	}

	if final := FinalRecord(tx, old, tx.Now()); final.Outcome != api.VersionRecord_UNKNOWN {
		editRecord(s, old.Meta.SpecVersion.Index, func(r *api.VersionRecord) {
			r.Outcome, r.Reason = final.Outcome, shortReason(final.Reason)
			r.Served = final.Served
		})
	}
}

// RecordRollback notes in s that its new version restores an earlier one. to is the revision of that version, or 0 if it is not known.
func RecordRollback(tx *store.Tx, old, s *api.Service, to uint64) {
	if !s.Spec.Equal(&old.Spec) && keepsRecords(tx) {
		editRecord(s, tx.Revision()+1, func(r *api.VersionRecord) { r.Rollback, r.RollbackTo = true, to })
	}
}

// RecordFailure notes in s, which may be a shallow copy, that the version which a revision made has failed.
func RecordFailure(tx *store.Tx, s *api.Service, revision uint64, reason string) {
	if keepsRecords(tx) {
		editRecord(s, revision, func(r *api.VersionRecord) {
			r.Outcome, r.Reason, r.Aborted = api.VersionRecord_FAILED, shortReason(reason), false
			r.Served = false
		})
	}
}

// EarlierVersions returns the kept versions of a service before its current one, with their recorded outcomes. The newest comes first.
func EarlierVersions(log store.Log, s *api.Service) (all []*holdfast.Version) {
	outcomes := map[uint64]*holdfast.VersionOutcome{}
	for _, r := range s.VersionRecords {
		outcomes[r.Revision] = &holdfast.VersionOutcome{Result: r.Outcome, NeverPromoted: r.NeverPromoted}
	}

	for v := range log.Versions(store.Services.AnyTable, s.ID) {
		if earlier, ok := v.Object.(*api.Service); ok && v.Since() < s.Meta.SpecVersion.Index {
			object := &holdfast.Object{Target: &holdfast.Object_Service{Service: earlier}}
			all = append(all, &holdfast.Version{Object: object, Outcome: outcomes[v.Since()]})
		}
	}
	slices.Reverse(all)
	return all
}

// keepsRecords reports whether records can be stored. The services of a followed swarm have only the fields that the swarm stores.
func keepsRecords(tx *store.Tx) bool {
	return !store.Verbatim(tx)
}

// editRecord changes or adds the record of a version. s may be a shallow copy.
func editRecord(s *api.Service, revision uint64, edit func(*api.VersionRecord)) {
	records := slices.Clone(s.VersionRecords)
	i, found := slices.BinarySearchFunc(records, revision, func(r *api.VersionRecord, revision uint64) int {
		return cmp.Compare(r.Revision, revision)
	})
	if found {
		records[i] = records[i].Copy()
	} else {
		records = slices.Insert(records, i, &api.VersionRecord{Revision: revision})
	}
	edit(records[i])
	if len(records) > maxVersionRecords {
		// The last stable version is the way back, however many attempts have failed since.
		isStable := func(r *api.VersionRecord) bool { return r.Outcome == api.VersionRecord_STABLE }
		oldest := 0
		if isStable(records[0]) && !slices.ContainsFunc(records[1:], isStable) {
			oldest = 1
		}
		records = slices.Delete(records, oldest, oldest+1)
	}
	s.VersionRecords = records
}

func shortReason(reason string) string {
	return display.CutBytes(reason, maxReasonBytes, "…")
}
