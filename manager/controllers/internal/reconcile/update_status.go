package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/state/store"
)

// stalledAfter is when an update without a progress deadline says that it makes no progress. It goes on, as in Swarm.
const stalledAfter = 10 * time.Minute

// watchProgress records what holds an update up, and fails it after its progress deadline. Only time counts in which it could progress.
func (r *reconciler) watchProgress(found *survey) (failed *Result) {
	u, status := r.update(), r.service.UpdateStatus.Copy()
	hold, why := found.hold(r.Dependency)
	if hold != status.Progress.Hold {
		status.Progress.Hold, status.Progress.ReleasedAt = hold, store.Timestamp(r.Now)
	}
	patience, hasDeadline := stalledAfter, u.config.ProgressDeadline != nil
	if hasDeadline {
		patience = duration(u.config.ProgressDeadline) // 0 switches it off
	}
	// Before this leader, there may have been none to hear of the progress.
	deadline := latest(found.progress, u.started, store.Time(status.Progress.ReleasedAt), r.LeaderSince).Add(patience)
	isStuck := hold == api.UpdateProgress_NOTHING && found.stuck != "" && patience > 0
	if isStuck {
		r.wakeAt(deadline)
	}
	stalled, message := isStuck && r.passed(deadline), inProgress
	switch {
	case hold != api.UpdateProgress_NOTHING:
		message = "update held up: " + why
	case stalled:
		message = fmt.Sprintf("no progress for %v: %s", patience, found.stuck)
	case found.failing == found.slots:
		message = inProgress + ": all new tasks are failing"
	}
	if stalled && hasDeadline && u.config.FailureAction != api.UpdateConfig_CONTINUE {
		return r.failUpdate("after " + message)
	}
	status.Progress.StoppedFirst, status.Progress.Stalled = r.stoppedFirst, stalled && r.storesFormat3()
	if !u.rollback { // the message of a rollback says why there is one
		status.Message = message + stoppedFirstNote(r.stoppedFirst)
	}
	r.service.UpdateStatus = status
	return nil
}

func (r *reconciler) completeUpdate(found *survey) {
	was := r.service.UpdateStatus
	status := &api.UpdateStatus{State: api.UpdateStatus_COMPLETED, StartedAt: was.StartedAt, CompletedAt: store.Timestamp(r.Now)}
	switch {
	case r.update().rollback:
		status.State, status.Message = api.UpdateStatus_ROLLBACK_COMPLETED, was.Message
	case found.failing > 0:
		status.Message = fmt.Sprintf("update completed; %d of %d tasks are failing", found.failing, found.slots)
	default:
		status.Message = "update completed" + stoppedFirstNote(r.stoppedFirst)
	}
	r.service.UpdateStatus, r.service.RolledOut = status, nil
}

// failUpdate returns the transition that the failure action asks for. A rollback is never rolled back.
func (r *reconciler) failUpdate(why string) *Result {
	u, was := r.update(), r.service.UpdateStatus
	status := &api.UpdateStatus{
		State: api.UpdateStatus_PAUSED, Message: "update paused " + why, StartedAt: was.StartedAt, FirstStartedAt: was.FirstStartedAt,
	}
	if was.Canary.GetPromoted() { // it is not held a second time when it is resumed
		status.Canary = was.Canary
	}
	result := r.transition(status)
	switch {
	case u.rollback:
		status.State, status.Message = api.UpdateStatus_ROLLBACK_PAUSED, "rollback paused "+why
	case u.config.FailureAction == api.UpdateConfig_ROLLBACK && r.service.PreviousSpec != nil:
		result.RollBack = "update rolled back " + why
	}
	return result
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
	return name + ": " + cmp.Or(t.Status.Err, "it ended in the state "+kinds.Word(t.Status.State))
}
