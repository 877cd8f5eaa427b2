package stackapi

import (
	"slices"

	"holdfast/api"
	"holdfast/manager/internal/versionrecord"
	"holdfast/manager/leader"
	"holdfast/manager/state/store"
)

// isUnpromoted reports whether a release is pending, and nobody has promoted its spec for a service. r may be nil.
func isUnpromoted(tx store.ReadTx, r *api.Release, s *api.Service) bool {
	isPending := r != nil && r.SucceededAt == nil && r.Failure == ""
	return isPending && (hasDroppedCanaries(r, s) || versionrecord.AwaitsPromotion(tx, s))
}

// hasDroppedCanaries reports whether a service has got other tasks since a release, while it waited for a promotion.
func hasDroppedCanaries(r *api.Release, s *api.Service) bool {
	return s.CanaryDroppedAt > r.Meta.CreatedVersion.Index
}

// markUnpromoted returns the deployed release as it is to be stored once next replaces it, or nil if it stays as it is. No rollback may
// choose it later, since that would give its canaries' spec to all tasks.
func (d *deployment) markUnpromoted(next *api.Release) *api.Release {
	if !d.unpromoted || !versionrecord.KeepsPromotions(d.tx) {
		return nil
	}
	d.written++
	marked := d.releases.deployed().Copy()
	marked.NeverPromoted, marked.Aborted = true, next.RollbackOf != 0
	return marked
}

// hasCanaries reports whether a service of the stack awaits its promotion, so that a rollback is an abort.
func (d *deployment) hasCanaries() bool {
	awaitsPromotion := func(s *api.Service) bool { return versionrecord.AwaitsPromotion(d.tx, s) }
	return d.unpromoted || slices.ContainsFunc(services().ofStack(d.tx, d.stack), awaitsPromotion)
}

// followsAbort reports whether this is the automatic rollback of a release that has failed because a user has aborted one of its services.
func (d *deployment) followsAbort() bool {
	failed := d.releases.deployed()
	wasAborted := func(s *api.Service) bool { return s.PreviousSpecAborted && hasDroppedCanaries(failed, s) }
	return d.request.Caller == leader.Caller && failed != nil && slices.ContainsFunc(services().ofStack(d.tx, d.stack), wasAborted)
}

// rotatedFor returns the object that has the name of an item if a rotation has put it there and the deployment keeps that. Otherwise it
// returns the zero T.
func (k kind[T, S]) rotatedFor(d *deployment, it *item[S]) (rotated T) {
	if !d.keepsRotations {
		return rotated
	}
	o := k.named(d.tx, objectName(it.name))
	if o == rotated || k.labels(o)[store.StackLabel] != d.stack {
		return rotated
	}
	// What a deployment has created is in its release. A release that records docker's changes can have rotated objects, too.
	isDeployed := slices.ContainsFunc(d.releases, func(r *api.Release) bool { return !r.Recorded && usedBy(releases{r})[o.GetID()] })
	wasRotated := func(s *api.Service) bool {
		return slices.ContainsFunc(s.Rotations, func(r *api.DataRotation) bool { return r.ToID == o.GetID() })
	}
	if !d.released[o.GetID()] || !isDeployed && slices.ContainsFunc(services().ofStack(d.tx, d.stack), wasRotated) {
		return o
	}
	return rotated
}
