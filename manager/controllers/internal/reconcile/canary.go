package reconcile

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/state/store"
)

// An update with canaries replaces that many slots, and is then held until somebody promotes it. Its state is PAUSED meanwhile, which is
// what Docker's clients understand. Unlike in other pauses, the reconciler goes on watching the new tasks.

// inCanaryPhase reports whether the update may give its spec only to the canaries.
func (r *reconciler) inCanaryPhase() bool {
	u := r.update()
	if !u.active || u.rollback || u.config.GetCanary() == 0 || r.service.UpdateStatus.Canary.GetPromoted() {
		return false
	}
	// There is nothing to protect if no earlier spec has run. Deploying that spec again is a way to abort the canaries.
	return r.service.RolledOut != nil && !r.returnsToRolledOut()
}

// missingCanaries returns how many more slots may get the new spec before the update is held.
func (r *reconciler) missingCanaries(found *survey) int {
	canaries := found.renewed
	if r.update().held { // a canary whose node is away for a while is not replaced by another one
		canaries += found.renewedFrozen
	}
	return max(0, count(r.update().config.Canary)-canaries)
}

// holdsAfterCanaries reports whether the update must wait for its promotion now.
func (r *reconciler) holdsAfterCanaries(found *survey) bool {
	if !r.inCanaryPhase() {
		return false
	}
	allStarted := r.missingCanaries(found) == 0 || found.renewed == found.slots
	if r.update().held {
		// It stays held while a canary moves or restarts, and also if scaling leaves no other slot: that is no promotion.
		return allStarted
	}
	allMonitored := found.working+found.failing == found.renewed
	return allStarted && allMonitored && found.renewed > 0
}

// holdCanaries keeps the update held, or promotes it once its canaries have run for long enough.
func (r *reconciler) holdCanaries(found *survey) {
	status, name := r.service.UpdateStatus.Copy(), r.service.Spec.Annotations.Name
	r.service.UpdateStatus = status
	if !r.update().held {
		status.State, status.Canary = api.UpdateStatus_PAUSED, &api.CanaryStatus{HeldAt: store.Timestamp(r.Now)}
	}
	// watchProgress restarts the progress deadline when this hold ends.
	status.Progress.Hold, status.Progress.Stalled = api.UpdateProgress_CANARY, false
	status.Message = fmt.Sprintf("update held at the canary stage, with %d of %d tasks updated", found.renewed, found.slots)

	wait := duration(r.update().config.PromoteAfter)
	promoteAt := store.Time(status.Canary.HeldAt).Add(wait)
	switch {
	case found.failures > 0: // the failure action is to continue
		status.Message += "; a canary has failed"
	case wait == 0:
	case r.passed(promoteAt) && found.working > 0 && found.working == found.renewed:
		status.State, status.Message, status.Canary = api.UpdateStatus_UPDATING, inProgress, &api.CanaryStatus{Promoted: true}
		return
	default:
		r.wakeAt(promoteAt)
		status.Message += "; it continues at " + kinds.FormatTime(store.Timestamp(promoteAt)) + " unless a canary fails"
	}
	status.Message += fmt.Sprintf("; to continue: ctl service promote %s; to abort: ctl service rollback %[1]s", name)
}

// releaseCanaries lets a held update go on, because it needs more canaries or none.
func (r *reconciler) releaseCanaries() {
	status := r.service.UpdateStatus.Copy()
	status.State, status.Message, status.Canary = api.UpdateStatus_UPDATING, inProgress, nil
	r.service.UpdateStatus = status
}
