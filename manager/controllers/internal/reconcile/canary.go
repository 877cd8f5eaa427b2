package reconcile

import (
	"fmt"

	"holdfast/api"
	"holdfast/internal/display"
	"holdfast/manager/state/store"
)

// An update with canaries replaces that many slots, and is then held until somebody promotes it. Its state is PAUSED meanwhile, which is
// what Docker's clients understand. Unlike in other pauses, the reconciler goes on watching the new tasks.

// missingCanaries returns how many more slots may get the new spec before the rollout is held.
func (r *rollout) missingCanaries(found *survey) int {
	canaries := found.updated
	if r.held { // a canary whose node is away for a while is not replaced by another one
		canaries += found.updatedFrozen
	}
	return max(0, count(r.config.Canary)-canaries)
}

// holdsAfterCanaries reports whether the rollout must wait for its promotion now.
func (j judge) holdsAfterCanaries(found *survey) bool {
	if !j.rollout.canariesOnly {
		return false
	}
	// The service may have fewer slots than it should have canaries.
	allCreated := j.rollout.missingCanaries(found) == 0 || found.updated == found.slots
	if j.rollout.held {
		// It stays held while a canary moves or restarts, and also if scaling leaves no other slot: that is no promotion.
		return allCreated
	}
	// The hold begins once each canary has outlasted its monitor period, or has failed.
	return allCreated && found.updated > 0 && found.decided() == found.updated
}

// holdCanaries keeps the rollout held, or promotes it once its canaries have run for long enough. It changes the status that it is given.
func (j judge) holdCanaries(status *api.UpdateStatus, found *survey) ruling {
	if !j.rollout.held {
		status.State, status.Canary = api.UpdateStatus_PAUSED, &api.CanaryStatus{HeldAt: j.clock.timestamp()}
	}
	// watchProgress restarts the progress deadline when this hold ends.
	status.Progress.Hold, status.Progress.Stalled = api.UpdateProgress_CANARY, false
	status.Message = fmt.Sprintf("update held at the canary stage, with %d of %d tasks updated", found.updated, found.slots)

	result := ruling{status: status}
	promoteAfter := duration(j.rollout.config.PromoteAfter)
	promoteAt := store.Time(status.Canary.HeldAt).Add(promoteAfter)
	allWork := found.updated > 0 && found.steps[stepWorking] == found.updated
	switch {
	case len(found.failedTasks) > 0: // the failure action is to continue, so the rollout has not failed, but only a person promotes it
		status.Message += "; a canary has failed"
	case promoteAfter == 0: // only a person promotes it
	case j.clock.passed(promoteAt) && allWork:
		// The next pass gives the other slots their turns.
		status.State, status.Message, status.Canary = api.UpdateStatus_UPDATING, inProgress, &api.CanaryStatus{Promoted: true}
		return result
	default:
		result.wakeAt = promoteAt
		status.Message += "; it continues at " + display.Time(store.Timestamp(promoteAt)) + " unless a canary fails"
	}
	name := j.service.Spec.Annotations.Name
	status.Message += fmt.Sprintf("; to continue: ctl service promote %s; to abort: ctl service rollback %[1]s", name)
	return result
}
