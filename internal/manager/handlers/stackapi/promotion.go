package stackapi

import (
	"holdfast/api"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/manager/state/store"
)

// isUnpromoted reports whether a release is pending, and nobody has promoted its spec for a service. r may be nil.
func isUnpromoted(tx store.ReadTx, r *api.Release, s *api.Service) bool {
	return isPending(r) && (hasDroppedCanaries(r, s) || versionrecord.AwaitsPromotion(tx, s))
}

func isPending(r *api.Release) bool { return r != nil && r.SucceededAt == nil && r.Failure == "" }

// hasDroppedCanaries reports whether a service has got other tasks since a release, while it waited for a promotion.
func hasDroppedCanaries(r *api.Release, s *api.Service) bool {
	return s.CanaryDroppedAt > r.Meta.CreatedVersion.Index
}

// markUnpromoted returns the deployed release as it is to be stored once next replaces it, or nil if it stays as it is. No rollback may
// choose it later, since that would give its canaries' spec to all tasks, or deploy what a user has just stopped.
func (d *deployment) markUnpromoted(next *api.Release) *api.Release {
	deployed := d.releases.deployed()
	// Without controllers, a release never gets an outcome, and is complete once it is deployed.
	aborted := next.RollbackOf != 0 && allocator.Enabled(d.tx) && isPending(deployed) && !d.lineage.isScaling(deployed)
	if !d.unpromoted && !aborted || store.Verbatim(d.tx) {
		return nil
	}
	d.written++
	marked := deployed.Copy()
	marked.NeverPromoted, marked.Aborted = d.unpromoted, aborted
	return marked
}
