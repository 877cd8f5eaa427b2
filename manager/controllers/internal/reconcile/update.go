package reconcile

import (
	"cmp"
	"math"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/progress"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// A rolling update is a state machine in Service.UpdateStatus. A change of the spec clears that.
//
//	(none) → UPDATING → COMPLETED
//	            ├⇄ PAUSED (it has failed, a user has paused it, or it is held after its canaries)
//	            └→ ROLLBACK_STARTED → ROLLBACK_COMPLETED
//	                      └⇄ ROLLBACK_PAUSED

const (
	inProgress = "update in progress"
	whyUpdated = "the service was updated"

	// maxFirstTasksPeriod bounds how much longer than in Swarm an update takes, if the service has a long monitor period.
	maxFirstTasksPeriod = 30 * time.Second
)

// update is the state of a service's rolling update.
type update struct {
	active, paused, rollback bool
	held                     bool // after its canaries; it stays active, since they can still fail
	retrying                 bool // it was resumed, and waits for the slots that have the new spec
	started, firstStarted    time.Time
	config                   *api.UpdateConfig // nil for a job
}

func (r *reconciler) update() update {
	status := r.service.UpdateStatus
	u := update{config: r.spec.Update}
	if status == nil {
		return u
	}
	u.started, u.firstStarted = store.Time(status.StartedAt), store.Time(cmp.Or(status.FirstStartedAt, status.StartedAt))
	switch status.State {
	case api.UpdateStatus_UPDATING:
		u.active = true
	case api.UpdateStatus_PAUSED:
		u.held = progress.AwaitsPromotion(status)
		u.active, u.paused = u.held, !u.held
	case api.UpdateStatus_ROLLBACK_STARTED:
		u.active, u.rollback, u.config = true, true, r.spec.Rollback
	case api.UpdateStatus_ROLLBACK_PAUSED:
		u.paused, u.rollback, u.config = true, true, r.spec.Rollback
	}
	u.retrying = u.active && status.Retrying
	return u
}

func (u update) parallelism() int {
	if u.config.GetParallelism() == 0 {
		return math.MaxInt32
	}
	return count(u.config.Parallelism)
}

func (u update) monitor() time.Duration { return duration(u.config.GetMonitor()) }

func (u update) delay() time.Duration { return duration(u.config.GetDelay()) }

// failureWindow returns for how long the end of a new task counts against the update. It is the same as in SwarmKit.
func (u update) failureWindow() time.Duration { return max(u.monitor(), u.delay()) }

// firstTasksPeriod returns how long the first new tasks must stay up before others are replaced.
func (u update) firstTasksPeriod() time.Duration { return min(u.monitor(), maxFirstTasksPeriod) }

func (s *slot) needsUpdate() bool { return s.current.outdated && !s.frozen }

// beginUpdate returns the transition that begins an update, or that prepares one which a user has resumed or rolled back. Otherwise nil.
func (r *reconciler) beginUpdate(slots []*slot) *Result {
	status, u := r.service.UpdateStatus, r.update()
	switch {
	case status == nil && slices.ContainsFunc(slots, (*slot).needsUpdate):
		status = r.prepared(&api.UpdateStatus{State: api.UpdateStatus_UPDATING, Message: inProgress}, slots)
	case u.active && (status.StartedAt == nil || status.Progress == nil):
		status = r.prepared(status.Copy(), slots)
	case !u.active && !u.paused:
		r.service.RolledOut = nil
		return nil
	}
	// An update that began in an earlier format gets its RolledOut here, too.
	before := r.specBeforeUpdate(slots)
	if status == r.service.UpdateStatus && before == r.service.RolledOut {
		return nil
	}
	begun := r.transition(status)
	begun.Service.RolledOut = before
	return begun
}

// prepared completes the status of an update that begins.
func (r *reconciler) prepared(status *api.UpdateStatus, slots []*slot) *api.UpdateStatus {
	if status.StartedAt == nil {
		status.StartedAt = store.Timestamp(r.Now)
	}
	status.Progress = &api.UpdateProgress{}
	for _, s := range slots {
		// A slot that has the new spec and does not run may have been stopped by this update, before it was paused.
		stoppedByUpdate := !s.current.outdated && s.current.stored != nil
		if !s.frozen && (s.serving() != nil || stoppedByUpdate) {
			status.Progress.IdleSlots++
		}
	}
	return status
}

func (r *reconciler) transition(status *api.UpdateStatus) *Result {
	s := *r.Service
	s.UpdateStatus = status
	return &Result{Service: &s}
}

// retryFailed gives a new attempt to a slot that failed with the new spec before the update was resumed.
func (r *reconciler) retryFailed(s *slot) {
	t, u := s.current, r.update()
	if !u.retrying || t.outdated || s.frozen || !store.Time(t.Meta.CreatedAt).Before(u.started) {
		return
	}
	hadFailed := task.Failed(t.Task) && t.endedAt().Before(u.started)
	awaitsRestart := task.Live(t.Task) && task.Held(t.Task) && t.SlotState.Crashes > 0
	if !hadFailed && !awaitsRestart {
		return
	}
	inherited := r.inheritance(t, r.present())
	r.stop(t, "the update was resumed")
	r.create(s, s.NodeID, r.present(), api.SlotState{
		Home: inherited.Home, HomeHostname: inherited.HomeHostname, DataUntried: inherited.DataUntried,
	})
}

// continueUpdate replaces the outdated tasks whose turn it is, and keeps the status. If the update has failed, it returns that transition.
func (r *reconciler) continueUpdate(slots []*slot) (failed *Result) {
	u := r.update()
	// A global task can be outdated after its update, if its node was paused or down. It follows without a status.
	r.catchesUp = !u.active && !u.paused && slices.ContainsFunc(slots, (*slot).needsUpdate)
	if !u.active && !r.catchesUp {
		return nil
	}
	for _, s := range slots {
		r.makeRoom(s)
	}
	found := r.survey(slots)
	if r.hasFailed(found) {
		return r.failUpdate("due to failure or early termination of task " + r.describeFailure(found.failedTask))
	}
	if u.retrying && found.undecided == 0 {
		r.service.UpdateStatus = r.service.UpdateStatus.Copy()
		r.service.UpdateStatus.Retrying = false
	}
	if r.holdsAfterCanaries(found) {
		r.holdCanaries(found)
		return nil
	}
	if u.held {
		r.releaseCanaries()
	}
	r.updateSlots(found)
	switch {
	case !u.active:
		return nil
	case found.done():
		r.completeUpdate(found)
		return nil
	}
	return r.watchProgress(found)
}

// hasFailed reports whether the update must be paused or rolled back because of its new tasks.
func (r *reconciler) hasFailed(found *survey) bool {
	config := r.update().config
	if found.failures == 0 || config.FailureAction == api.UpdateConfig_CONTINUE {
		return false
	}
	// Canaries are too few to reach a ratio that is meant for all slots.
	return r.inCanaryPhase() || float32(found.failures)/float32(found.slots) > config.MaxFailureRatio
}

// updateSlots updates the slots whose turn it is.
func (r *reconciler) updateSlots(found *survey) {
	// A running task is not given up for one that would have to wait. Nor is it before a resumed update has shown that it works now:
	// some tools resume it every few seconds.
	if r.Dependency.Why != "" || r.update().retrying {
		return
	}
	room := r.update().parallelism() - found.busy
	if r.inCanaryPhase() {
		room = min(room, r.missingCanaries(found))
	}
	for i, s := range found.outdated {
		if i < room || r.hasOtherMode(s.current) {
			r.updateSlot(s)
			found.progressed(r.Now)
		}
	}
}

func (r *reconciler) updateSlot(s *slot) {
	switch t := s.current; {
	case r.hasOtherMode(t):
		r.stoppedFirst = api.UpdateProgress_ENDPOINT_MODE
	case !r.startsFirst() || !t.runs():
	case r.hasHomes() && r.blocksSuccessor(t): // on another node, it would be away from its data
		r.stoppedFirst = api.UpdateProgress_HOST_PORT
	default:
		r.beginHandover(s, r.present(), "")
		return
	}
	r.replaceWith(s, r.present(), whyUpdated)
}
