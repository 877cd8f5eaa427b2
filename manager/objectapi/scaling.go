package objectapi

import (
	"fmt"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/servicespec"
	"holdfast/manager/internal/versionrecord"
	"holdfast/manager/state/store"
)

// beforeScaling returns the previous version of a service if its last change was a scaling, and otherwise nil. A scaling during an
// unfinished update does not count, because the version before it has the tasks that a rollback is meant to remove.
func beforeScaling(tx store.ReadTx, now *api.Service) *api.Service {
	log, hasLog := store.LogOf(tx)
	if !hasLog || isUpdating(now) || versionrecord.AwaitsPromotion(tx, now) {
		return nil
	}
	version, _ := log.Version(store.Services.AnyTable, now.ID, now.Meta.Generation-1)
	before, isKept := version.Object.(*api.Service)
	if !isKept || !servicespec.OnlyScales(&before.Spec, &now.Spec) {
		return nil
	}
	return before
}

// skippedScalings returns a warning for each rollback of a committed transaction that has skipped a scaling. In Swarm, such a rollback
// takes back the scaling, so the user may not expect other tasks.
func (s *Server) skippedScalings(operations []*holdfast.Operation, revision uint64) (all []string) {
	for _, o := range operations {
		r := o.GetRestore()
		if !r.GetRollback() || r.Number != 0 {
			continue
		}
		if warning, isSkipped := s.skippedScaling(r.ID, revision); isSkipped {
			all = append(all, warning)
		}
	}
	return all
}

// skippedScaling returns the warning about the rollback of a service at a revision. It reads the change log, so that a repeated request
// gets the same warning. There is no warning if that revision has been compacted.
func (s *Server) skippedScaling(id string, revision uint64) (warning string, isSkipped bool) {
	before, err := s.store.At(revision - 1)
	if err != nil {
		return "", false
	}
	after, err := s.store.At(revision)
	if err != nil {
		return "", false
	}
	scaled, rolledBack := store.Services.Get(before, id), store.Services.Get(after, id)
	if scaled == nil || rolledBack == nil || servicespec.SameButForReplicas(&scaled.Spec, &rolledBack.Spec) {
		return "", false
	}
	unscaled := beforeScaling(before, scaled)
	if unscaled == nil {
		return "", false
	}
	const text = "service %s: the rollback has skipped the scaling from %d to %d replicas, and deploys an earlier spec; " +
		"to take back only the scaling instead: ctl service rollback %[1]s --to %[4]d"
	from, to := unscaled.Spec.GetReplicated().GetReplicas(), scaled.Spec.GetReplicated().GetReplicas()
	return fmt.Sprintf(text, rolledBack.Spec.Annotations.Name, from, to, unscaled.Meta.Generation), true
}
