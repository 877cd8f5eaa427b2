package stackapi

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/manager/allocator"
	"holdfast/manager/internal/versionrecord"
	"holdfast/manager/leader"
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
	isJudged := allocator.Enabled(d.tx) // without controllers, a release never gets an outcome, and is complete once it is deployed
	aborted := next.RollbackOf != 0 && isJudged && isPending(d.releases.deployed())
	if !d.unpromoted && !aborted || !versionrecord.KeepsPromotions(d.tx) {
		return nil
	}
	d.written++
	marked := d.releases.deployed().Copy()
	marked.NeverPromoted, marked.Aborted = d.unpromoted, aborted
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

// predatesRelease reports whether a secret or config is older than the deployed release, and no deployment has created or named it.
func (d *deployment) predatesRelease(m api.Meta) bool {
	hasWrittenIt := func(r *api.Release) bool {
		return r.Meta.CreatedVersion.Index == m.CreatedVersion.Index || r.Meta.CreatedVersion.Index == m.SpecVersion.Index
	}
	deployed := d.releases.deployed()
	// The first release that is kept may be long after the deployment that has created the object.
	isBetween := deployed != nil && !deployed.Recorded && d.releases[0].Meta.CreatedVersion.Index < m.CreatedVersion.Index &&
		m.SpecVersion.Index < deployed.Meta.CreatedVersion.Index
	return isBetween && !store.Verbatim(d.tx) && !slices.ContainsFunc(d.releases, hasWrittenIt)
}

// rotatedFor returns the object that has the name of an item if a rotation has put it there and the deployment keeps that. Otherwise it
// returns the zero T.
func (k kind[T, S]) rotatedFor(d *deployment, it *item[S]) (rotated T) {
	if !d.undoesRelease {
		return rotated
	}
	o := k.named(d.tx, objectName(it.name))
	if o == rotated || k.labels(o)[store.StackLabel] != d.stack {
		return rotated
	}
	wasRotated := func(s *api.Service) bool {
		return slices.ContainsFunc(s.Rotations, func(r *api.DataRotation) bool { return r.ToID == o.GetID() })
	}
	switch {
	case d.predatesRelease(o.GetMeta()) && d.way.rolledOut != nil && !slices.ContainsFunc(services().ofStack(d.tx, d.stack), wasRotated):
		return cmp.Or(k.beforeCanaries(d, it), o)
	case d.predatesRelease(o.GetMeta()):
		return o
	case !d.keepsRotations:
		return rotated
	}
	// What a deployment has created is in its release. A release that records docker's changes can have rotated objects, too.
	isDeployed := slices.ContainsFunc(d.releases, func(r *api.Release) bool { return !r.Recorded && usedBy(releases{r})[o.GetID()] })
	if !d.released[o.GetID()] || !isDeployed && slices.ContainsFunc(services().ofStack(d.tx, d.stack), wasRotated) {
		return o
	}
	return rotated
}

// beforeCanaries returns the object for an item that the tasks beside the held canaries use, or the zero T.
func (k kind[T, S]) beforeCanaries(d *deployment, it *item[S]) (none T) {
	for _, o := range k.storedData(d.tx, d.stack)[strings.ToLower(it.name)] {
		if d.way.rolledOut[o.GetID()] {
			return o
		}
	}
	return none
}
