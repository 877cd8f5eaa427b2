package reconcile

import (
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// An update with canaries replaces that many slots, and is then held until somebody promotes it. Its state is PAUSED meanwhile, which is
// what Docker's clients understand. Unlike in other pauses, the reconciler goes on watching the new tasks.

// evidencePoll is how often a rollout that needs the heartbeat of an engine looks for it. Heartbeats cause no pass.
const evidencePoll = time.Second

// missingCanaries returns how many more slots may get the new spec before the rollout is held.
func (r *rollout) missingCanaries(found *survey) int {
	canaries := len(found.updated)
	if r.held { // a canary whose node is away for a while is not replaced by another one
		canaries += found.updatedFrozen
	}
	return max(0, count(r.config.Canary)-canaries)
}

// losesCanary reports whether this pass takes the new spec away from a slot. Slots are written one by one, and that write may be left out,
// so only the next pass may choose another canary.
func (r *rollout) losesCanary(slots []*slot) bool {
	wasCanary := func(t *draft) bool {
		return t.stored != nil && task.Current(t.stored) && !t.outdated && !task.Current(t.Task)
	}
	return r.canariesOnly && slices.ContainsFunc(slots, func(s *slot) bool {
		return (s.current == nil || s.current.outdated) && slices.ContainsFunc(s.tasks, wasCanary)
	})
}

// holdsAfterCanaries reports whether the rollout must wait for its promotion now.
func (j judge) holdsAfterCanaries(found *survey) bool {
	if !j.rollout.canariesOnly {
		return false
	}
	// The service may have fewer slots that can be canaries than it should have.
	canaries := len(found.updated)
	allCreated := j.rollout.missingCanaries(found) == 0 || canaries+found.spared == found.slots
	if j.rollout.held {
		// It stays held while a canary moves or restarts, and also if scaling leaves no other slot: that is no promotion.
		return allCreated
	}
	// The hold begins once each canary has outlasted its monitor period, or has failed. If a new constraint excludes all nodes of a global
	// service, it begins without any. So it does if the service was scaled to zero, which would otherwise complete the update.
	return allCreated && (canaries+found.spared > 0 || found.slots == 0) && found.decided() == canaries && !found.awaitsConfirmation
}

// awaitsConfirmation reports whether an engine has yet to confirm that a canary has outlasted the monitor period. ctl reports success when
// the hold begins, so the silence of a node must not begin it. Without a verdict, the dispatcher asks for no heartbeat at that time.
func (v surveyor) awaitsConfirmation(found *survey) bool {
	allWork := found.steps[stepWorking] == len(found.updated)
	isOpen := v.verdict != nil && !v.verdict.Converged && !v.rollout.held
	return allWork && isOpen && slices.ContainsFunc(found.updated, func(t *draft) bool { return t.runs() && !v.isConfirmed(t.Task) })
}

// holdCanaries keeps the rollout held, or promotes it once its canaries have run for long enough. It changes the status that it is given.
func (j judge) holdCanaries(status *api.UpdateStatus, found *survey) ruling {
	if !j.rollout.held {
		status.State, status.Canary = api.UpdateStatus_PAUSED, &api.CanaryStatus{HeldAt: j.clock.timestamp()}
	}
	// watchProgress restarts the progress deadline when this hold ends.
	status.Progress.Hold, status.Progress.Stalled = api.UpdateProgress_CANARY, false
	status.Message = fmt.Sprintf("update held at the canary stage, with %d of %d tasks updated", len(found.updated), found.slots)

	result := ruling{status: status}
	promoteAfter := duration(j.rollout.config.PromoteAfter)
	promoteAt := runningSince(found.updated, store.Time(status.Canary.HeldAt)).Add(promoteAfter)
	switch {
	case len(found.failedTasks) > 0 || progress.HadFailedCanary(j.service): // only a person promotes it
		status.Message += "; a canary has failed"
	case promoteAfter == 0, len(found.updated) == 0: // the same goes here
	case j.clock.passed(promoteAt) && j.hasEvidence(found, promoteAt):
		// The next pass gives the other slots their turns.
		status.State, status.Message, status.Canary = api.UpdateStatus_UPDATING, inProgress, &api.CanaryStatus{Promoted: true}
		return result
	default:
		result.wakeAt = promoteAt
		if j.clock.passed(promoteAt) {
			result.wakeAt = j.clock.now.Add(evidencePoll)
		}
		status.Message += "; it continues at " + display.Time(store.Timestamp(promoteAt)) + " unless a canary fails"
	}
	name := j.service.Spec.Annotations.Name
	status.Message += fmt.Sprintf("; to continue: ctl service promote %s; to abort: ctl service rollback %[1]s", name)
	return result
}

// runningSince returns the later of a time and the last start among some tasks. A canary that was moved must prove itself again.
func runningSince(canaries []*draft, since time.Time) time.Time {
	for _, t := range canaries {
		since = latest(since, store.Time(t.RunningAt))
	}
	return since
}

// hasEvidence reports whether all canaries work, and their nodes have confirmed that for a time. The lack of a failure is not enough:
// the managers may have been away, or a node may have just died.
func (j judge) hasEvidence(found *survey, at time.Time) bool {
	isUnconfirmed := func(t *draft) bool { return t.runs() && !j.clock.isConfirmed(t, at) }
	allWork := found.steps[stepWorking] == len(found.updated) && found.updatedFrozen == 0
	return allWork && !slices.ContainsFunc(found.updated, isUnconfirmed)
}

// hasFailedCanary reports whether a canary has just failed. That counts while the rollout is paused, too.
func (r *rollout) hasFailedCanary(slots []*slot) bool {
	return r.unpromoted && slices.ContainsFunc(slots, func(s *slot) bool { return !s.current.outdated && s.current.exitedUnexpectedly() })
}

// hasLateCrash reports whether a stopped canary has crashed. After an outage, the managers may stop a canary before they hear of its
// crash. A normal stop ends in SHUTDOWN, so FAILED means a crash.
func (r *rollout) hasLateCrash(s *api.Service, slots []*slot) bool {
	isLateCrash := func(t *draft) bool {
		hasCrashed := !task.Wanted(t.Task) && t.Status.State == api.TaskState_FAILED
		return hasCrashed && !store.Time(t.Meta.CreatedAt).Before(r.firstStarted) && servicespec.SameTasks(&t.Spec, &s.Spec.Task)
	}
	return r.unpromoted && slices.ContainsFunc(slots, func(one *slot) bool { return slices.ContainsFunc(one.tasks, isLateCrash) })
}
