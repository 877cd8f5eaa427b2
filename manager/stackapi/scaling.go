package stackapi

import (
	"holdfast/api"
	"holdfast/internal/servicespec"
	"holdfast/manager/allocator"
	"holdfast/manager/state/store"
)

// Scaling through Docker's API is recorded as a release, because it makes the same calls as docker stack deploy. Such a release must not
// replace a pending one. A rollback must not choose it either, because a tool may have stopped the service only for a moment.

// scalings returns the numbers of the last releases, as far as these only record scaling.
func (d *deployment) scalings() (numbers []uint64) {
	all := services().ofStack(d.tx, d.stack)
	for i := len(d.releases) - 1; i > 0; i-- {
		before, r := d.releases[i-1], d.releases[i]
		hasSameObjects := r.Created == 0 && r.Removed == 0
		if !r.Recorded || !hasSameObjects || !wereOnlyScaled(d.tx.Committed(), all, before, r.Meta.CreatedVersion.Index) {
			break
		}
		numbers = append(numbers, r.Number)
	}
	return numbers
}

// onlyScalesPending reports whether the deployed release of a stack is pending, and its services were only scaled since.
func onlyScalesPending(tx store.ReadTx, stack string) bool {
	log, ok := store.LogOf(tx)
	deployed := readReleases(tx, stack).deployed()
	return ok && allocator.Enabled(tx) && isPending(deployed) && wereOnlyScaled(log, services().ofStack(tx, stack), deployed, tx.Revision())
}

// wereOnlyScaled reports whether some of the services were scaled after a release and up to a revision, and nothing else has happened to
// them. It is false if the versions of a service no longer show that.
func wereOnlyScaled(log store.Log, all []*api.Service, after *api.Release, upTo uint64) (scaled bool) {
	for _, s := range all {
		var earlier *api.Service
		for v := range log.Versions(store.Services.AnyTable, s.ID) {
			version, _ := v.Object.(*api.Service)
			if isBetween := after.Meta.CreatedVersion.Index < v.Since() && v.Since() <= upTo; isBetween {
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
