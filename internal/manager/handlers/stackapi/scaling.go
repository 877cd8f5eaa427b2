package stackapi

import (
	"holdfast/api"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// Scaling through Docker's API is recorded as a release, because it makes the same calls as docker stack deploy. Such a release must not
// replace a pending one. A rollback must not choose it either, because a tool may have stopped the service only for a moment.

// onlyScalesPending reports whether the deployed release of a stack is pending or is about to be rolled back, and its services were only
// scaled since.
func onlyScalesPending(tx store.ReadTx, stack string) bool {
	log, ok := store.LogOf(tx)
	deployed := readReleases(tx, stack).deployed()
	isUndecided := isPending(deployed) || deployed.GetAtomic() && deployed.Failure != ""
	return ok && allocator.Enabled(tx) && isUndecided && wereOnlyScaled(log, services().ofStack(tx, stack), deployed)
}

// wereOnlyScaled reports whether some of the services were scaled after a release, and nothing else has happened to them.
// It is false if the versions of a service no longer show that.
func wereOnlyScaled(log store.Log, all []*api.Service, after *api.Release) (scaled bool) {
	for _, s := range all {
		var earlier *api.Service
		for v := range log.Versions(store.Services.AnyTable, s.ID) {
			version, _ := v.Object.(*api.Service)
			if v.Since() > after.Meta.CreatedVersion.Index {
				if earlier == nil || version == nil || !servicespec.SameButForReplicas(&earlier.Spec, &version.Spec) {
					return false
				}
				scaled = true
			}
			earlier = version
		}
	}
	return scaled
}
