package objectapi

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/servicespec"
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

// skippedScaling returns a warning if the rollback of a service has skipped a scaling. In Swarm, such a rollback takes back the scaling, so
// the user may not expect other tasks.
func skippedScaling(before, after store.ReadTx, id string) (warning string, isSkipped bool) {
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
