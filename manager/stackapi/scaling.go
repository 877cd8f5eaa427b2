package stackapi

import (
	"holdfast/api"
	"holdfast/internal/servicespec"
	"holdfast/manager/state/store"
)

// Scaling through Docker's API becomes a release, because it cannot be told from docker stack deploy. But if a tool has stopped and started
// a service, the stop is no version that a rollback should return to.

// scalings returns the numbers of the last releases, as far as these only record scaling.
func (d *deployment) scalings() (numbers []uint64) {
	for i := len(d.releases) - 1; i > 0 && d.recordsOnlyScaling(d.releases[i-1], d.releases[i]); i-- {
		numbers = append(numbers, d.releases[i].Number)
	}
	return numbers
}

// recordsOnlyScaling reports whether services were scaled between two releases, and nothing else has happened to them. It is false if the
// versions of a service no longer show that.
func (d *deployment) recordsOnlyScaling(before, r *api.Release) (scaled bool) {
	if !r.Recorded || r.Created > 0 || r.Removed > 0 {
		return false
	}
	for _, s := range services().ofStack(d.tx, d.stack) {
		var earlier *api.Service
		for v := range d.tx.Committed().Versions(store.Services.AnyTable, s.ID) {
			version, _ := v.Object.(*api.Service)
			if isBetween := before.Meta.CreatedVersion.Index < v.Since() && v.Since() < r.Meta.CreatedVersion.Index; isBetween {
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
