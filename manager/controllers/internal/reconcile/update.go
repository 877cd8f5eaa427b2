package reconcile

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/state/store"
)

// A rolling update is a state machine in Service.UpdateStatus. A change of the spec clears that.
//
//	(none) → UPDATING → COMPLETED
//	            ├⇄ PAUSED
//	            └→ ROLLBACK_STARTED → ROLLBACK_COMPLETED
//	                      └⇄ ROLLBACK_PAUSED

const inProgress = "update in progress"

// update is the state of a service's rolling update.
type update struct {
	active, paused, rollback bool
	started                  time.Time
	config                   *api.UpdateConfig // nil for a job
}

func (r *reconciler) update() update {
	status := r.service.UpdateStatus
	u := update{started: store.Time(status.GetStartedAt()), config: r.spec.Update}
	switch status.GetState() {
	case api.UpdateStatus_UPDATING:
		u.active = true
	case api.UpdateStatus_PAUSED:
		u.paused = true
	case api.UpdateStatus_ROLLBACK_STARTED:
		u.active, u.rollback, u.config = true, true, r.spec.Rollback
	case api.UpdateStatus_ROLLBACK_PAUSED:
		u.paused, u.rollback, u.config = true, true, r.spec.Rollback
	}
	return u
}

func (u update) parallelism() int {
	if u.config.GetParallelism() == 0 {
		return math.MaxInt32
	}
	return count(u.config.Parallelism)
}

func (s *slot) needsUpdate() bool { return s.current.outdated && !s.frozen }

// beginUpdate returns the transition that begins an update, or that prepares one which a user has resumed or rolled back. Otherwise nil.
func (r *reconciler) beginUpdate(slots []*slot) *Result {
	status := r.service.UpdateStatus
	switch {
	case status == nil && slices.ContainsFunc(slots, (*slot).needsUpdate):
		status = &api.UpdateStatus{State: api.UpdateStatus_UPDATING, Message: inProgress}
	case r.update().active && (status.StartedAt == nil || status.Progress == nil):
		status = status.Copy()
	default:
		return nil
	}
	if status.StartedAt == nil {
		status.StartedAt = store.Timestamp(r.Now)
	}
	status.Progress = &api.UpdateProgress{}
	for _, s := range slots {
		// A slot that has the new spec and does not run may have been stopped by this update, before it was paused.
		if !s.frozen && (s.serving() != nil || !s.current.outdated && s.current.stored != nil) {
			status.Progress.IdleSlots++
		}
	}
	return r.transition(status)
}

func (r *reconciler) transition(status *api.UpdateStatus) *Result {
	s := *r.Service
	s.UpdateStatus = status
	return &Result{Service: &s}
}

// continueUpdate replaces the outdated tasks whose turn it is, and keeps the status. If the update has failed, it returns that transition.
func (r *reconciler) continueUpdate(slots []*slot) (failed *Result) {
	u := r.update()
	// A global task can be outdated after its update, if its node was paused or down. It follows without a status.
	if u.paused || !u.active && !slices.ContainsFunc(slots, (*slot).needsUpdate) {
		return nil
	}
	for _, s := range slots {
		r.yieldHostPort(s)
	}
	found := r.survey(slots)
	tooManyFailures := found.failures > 0 && float32(found.failures)/float32(found.slots) > u.config.MaxFailureRatio
	if tooManyFailures && u.config.FailureAction != api.UpdateConfig_CONTINUE {
		return r.failUpdate("due to failure or early termination of task " + r.describeFailure(found.failedTask))
	}
	if r.Dependency.Why == "" { // a running task is not given up for one that would have to wait
		r.updateSlots(found)
	}
	switch {
	case !u.active:
		return nil
	case found.done():
		r.completeUpdate(found)
		return nil
	}
	return r.watchProgress(found)
}

// describeFailure names a failed task as people know it, with its error. The ID is all that is left if the history no longer has the task.
func (r *reconciler) describeFailure(id string) string {
	i := slices.IndexFunc(r.Tasks, func(t *api.Task) bool { return t.ID == id })
	if i < 0 {
		return id
	}
	t := r.Tasks[i]
	name := r.Service.Spec.Annotations.Name
	if t.Slot != 0 {
		name += fmt.Sprintf(".%d", t.Slot)
	}
	if n := r.Cluster.Node(t.NodeID); n.GetDescription().GetHostname() != "" {
		name += " on " + n.Description.Hostname
	}
	if t.Status.Err == "" && t.Status.State <= api.TaskState_RUNNING {
		return name + ": it did not start in time, or its node was lost"
	}
	return name + ": " + cmp.Or(t.Status.Err, "it has ended as "+kinds.Word(t.Status.State))
}

// updateSlots updates the slots whose turn it is.
func (r *reconciler) updateSlots(found *survey) {
	room := r.update().parallelism() - found.busy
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
		r.beginHandover(s, "")
		return
	}
	r.replace(s, "the service was updated")
}

// watchProgress records what holds an update up, and fails it after its progress deadline. Only time counts in which it could progress.
func (r *reconciler) watchProgress(found *survey) (failed *Result) {
	u, status := r.update(), r.service.UpdateStatus.Copy()
	hold, why := found.hold(r.Dependency)
	if hold != status.Progress.Hold {
		status.Progress.Hold, status.Progress.ReleasedAt = hold, store.Timestamp(r.Now)
	}
	deadline := duration(u.config.ProgressDeadline)
	since := latest(found.progress, u.started, store.Time(status.Progress.ReleasedAt), r.LeaderSince)
	message := inProgress
	switch {
	case hold != api.UpdateProgress_NOTHING:
		message = "update held up: it " + why
	case found.stuck != "" && deadline > 0 && r.reached(since.Add(deadline)):
		message = fmt.Sprintf("no progress for %v: %s", deadline, found.stuck)
		if u.config.FailureAction != api.UpdateConfig_CONTINUE {
			return r.failUpdate("after " + message)
		}
	case found.failing == found.slots:
		message = inProgress + ": all new tasks fail"
	}
	if status.Progress.StoppedFirst = r.stoppedFirst; !u.rollback { // the message of a rollback says why there is one
		status.Message = message + stoppedFirstNote(r.stoppedFirst)
	}
	r.service.UpdateStatus = status
	return nil
}

func (r *reconciler) completeUpdate(found *survey) {
	status := r.service.UpdateStatus.Copy()
	status.CompletedAt, status.Progress = store.Timestamp(r.Now), nil
	switch {
	case r.update().rollback:
		status.State = api.UpdateStatus_ROLLBACK_COMPLETED
	case found.failing > 0:
		status.State = api.UpdateStatus_COMPLETED
		status.Message = fmt.Sprintf("update completed; %d of %d tasks fail", found.failing, found.slots)
	default:
		status.State, status.Message = api.UpdateStatus_COMPLETED, "update completed"+stoppedFirstNote(r.stoppedFirst)
	}
	r.service.UpdateStatus = status
}

// failUpdate returns the transition that the failure action asks for. A rollback is never rolled back.
func (r *reconciler) failUpdate(why string) *Result {
	u, started := r.update(), r.service.UpdateStatus.StartedAt
	if u.rollback {
		return r.transition(&api.UpdateStatus{State: api.UpdateStatus_ROLLBACK_PAUSED, StartedAt: started, Message: "rollback paused " + why})
	}
	result := r.transition(&api.UpdateStatus{State: api.UpdateStatus_PAUSED, StartedAt: started, Message: "update paused " + why})
	if u.config.FailureAction == api.UpdateConfig_ROLLBACK && r.service.PreviousSpec != nil {
		result.RollBack = "update rolled back " + why
	}
	return result
}
