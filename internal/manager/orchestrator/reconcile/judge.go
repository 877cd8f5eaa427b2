package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

const (
	inProgress = "update in progress"

	// stalledAfter is when an update without a progress deadline says that it makes no progress. It goes on, as in Swarm.
	stalledAfter = 10 * time.Minute
)

// ruling is the next state of a rollout.
type ruling struct {
	// failed pauses the rollout or rolls it back. If it is set, the other fields are not.
	failed *transition

	status     *api.UpdateStatus
	givesTurns bool      // more slots may get the new spec in this pass
	completed  bool      // the rollout has ended
	wakeAt     time.Time // when the ruling changes though nothing else does, or zero
}

// judge is the part of stage 6 that decides the state of a rollout from its survey. It changes nothing.
type judge struct {
	service *api.Service
	tasks   []*api.Task // to describe one that has failed
	rollout *rollout
	clock   clock
	nodes   nodes
}

// review decides whether a rollout has failed, is held after its canaries, or may give more slots their turn.
func (j judge) review(found *survey) ruling {
	if j.hasTooManyFailures(found) {
		last := found.failedTasks[len(found.failedTasks)-1]
		return j.fail("due to failure or early termination of task " + j.describeTask(last))
	}
	status := j.rollout.status
	// The slots that were retried after a pause have shown how they do, so the others may follow.
	if j.rollout.retrying && found.undecided() == 0 && len(found.toRetry) == 0 {
		status = status.Copy()
		status.Retrying = false
	}
	if j.holdsAfterCanaries(found) {
		return j.holdCanaries(status.Copy(), found)
	}
	// It was held, and now needs more canaries, or none.
	if j.rollout.held {
		status = status.Copy()
		status.State, status.Message, status.Canary = api.UpdateStatus_UPDATING, inProgress, nil
	}
	return ruling{status: status, givesTurns: true}
}

// hasTooManyFailures reports whether the rollout must be paused or rolled back because of its new tasks.
func (j judge) hasTooManyFailures(found *survey) bool {
	config, failures := j.rollout.config, len(found.failedTasks)
	if failures == 0 || config.FailureAction == api.UpdateConfig_CONTINUE {
		return false
	}
	// Canaries are too few to reach a ratio that is meant for all slots.
	return j.rollout.canariesOnly || float32(failures)/float32(found.slots) > config.MaxFailureRatio
}

// conclude decides whether an active rollout is complete, goes on, or has missed its progress deadline.
func (j judge) conclude(found *survey, stoppedFirst api.UpdateProgress_StoppedFirst) ruling {
	// No task is no evidence. The slots that are added later must still be monitored, and must not pass a dependency.
	r := j.rollout
	isOpen := j.service.Verdict != nil && j.service.Verdict.State != api.Verdict_STABLE
	isUntried := isOpen && progress.WantsNoTasks(j.service) && r.before != nil && !r.rollback && !r.returns
	awaitsDependency := r.withholdsSpec && found.hold == api.UpdateProgress_DEPENDENCY
	if !found.done() || (found.slots == 0 && (isUntried || awaitsDependency)) {
		return j.watchProgress(found, stoppedFirst)
	}
	was := j.rollout.status
	status := &api.UpdateStatus{State: api.UpdateStatus_COMPLETED, StartedAt: was.StartedAt, CompletedAt: j.clock.timestamp()}
	switch failing := found.steps[stepFailing]; {
	case j.rollout.rollback: // its message says why there was one
		status.State, status.Message = api.UpdateStatus_ROLLBACK_COMPLETED, was.Message
	case failing > 0:
		status.Message = fmt.Sprintf("update completed; %d of %d tasks are failing", failing, found.slots)
	default:
		status.Message = "update completed" + stoppedFirstNote(stoppedFirst)
	}
	return ruling{status: status, completed: true}
}

// watchProgress records what holds a rollout up, and fails it after its progress deadline. Only time counts in which it could progress.
func (j judge) watchProgress(found *survey, stoppedFirst api.UpdateProgress_StoppedFirst) ruling {
	config, status := j.rollout.config, j.rollout.status.Copy()
	// The end of a hold restarts the deadline.
	if found.hold != status.Progress.Hold {
		status.Progress.Hold, status.Progress.ReleasedAt = found.hold, j.clock.timestamp()
	}
	isHeldUp := found.hold != api.UpdateProgress_NOTHING

	patience, hasDeadline := stalledAfter, config.ProgressDeadline != nil
	if hasDeadline {
		patience = duration(config.ProgressDeadline) // 0 switches it off
	}
	var deadline time.Time
	stalled := false
	if found.stuckOn != "" && !isHeldUp && patience > 0 {
		// Before this leader, there may have been none to hear of the progress.
		deadline = latest(found.lastProgress, j.rollout.started, store.Time(status.Progress.ReleasedAt), j.clock.leaderSince).Add(patience)
		stalled = j.clock.passed(deadline)
	}

	message := inProgress
	switch {
	case isHeldUp:
		message = "update held up: " + found.holdReason
	case stalled:
		message = fmt.Sprintf("no progress for %v: %s", patience, found.stuckOn)
	case found.lacksRoom != "":
		message = "update waiting: " + found.lacksRoom
	case found.slots == 0:
		message = "update waiting: the service has no replicas"
	case found.steps[stepFailing] == found.slots:
		message = inProgress + ": all new tasks are failing"
	}
	if stalled && hasDeadline && config.FailureAction != api.UpdateConfig_CONTINUE {
		return j.fail("after " + message)
	}
	if found.lacksRoom != "" && !isHeldUp && j.service.Spec.GetReplicated() != nil {
		message += "; the old task keeps running; to stop it and force the update, scale the service to 0 and back"
	}

	status.Progress.StoppedFirst, status.Progress.Stalled = stoppedFirst, stalled
	if !j.rollout.rollback { // the message of a rollback says why there is one
		status.Message = message + stoppedFirstNote(stoppedFirst)
	}
	return ruling{status: status, wakeAt: deadline}
}

// fail returns what the failure action asks for. A rollback is never rolled back.
func (j judge) fail(why string) ruling {
	was := j.rollout.status
	status := &api.UpdateStatus{
		State: api.UpdateStatus_PAUSED, Message: "update paused " + why, StartedAt: was.StartedAt, FirstStartedAt: was.FirstStartedAt,
	}
	if was.Canary.GetPromoted() { // it is not held a second time when it is resumed
		status.Canary = was.Canary
	}
	// guard.excuseDisplaced needs this during the pause.
	status.Progress = &api.UpdateProgress{IdleSlots: was.GetProgress().GetIdleSlots()}
	failed := &transition{status: status, rolledOut: j.rollout.before}
	switch {
	case j.rollout.rollback:
		status.State, status.Message = api.UpdateStatus_ROLLBACK_PAUSED, "rollback paused "+why
	case j.rollout.config.FailureAction == api.UpdateConfig_ROLLBACK && j.service.PreviousSpec != nil:
		// The caller gives the service its previous spec. The pause is what it writes if that fails.
		failed.rollBack = progress.RolledBack + " " + why
	}
	return ruling{failed: failed}
}

// describeTask names a failed task as people know it, with its error. The ID is all that is left if the history no longer has the task.
func (j judge) describeTask(id string) string {
	i := slices.IndexFunc(j.tasks, func(t *api.Task) bool { return t.ID == id })
	if i < 0 {
		return id
	}
	t := j.tasks[i]
	name := j.service.Spec.Annotations.Name
	if t.Slot != 0 {
		name += fmt.Sprintf(".%d", t.Slot)
	}
	if n := j.nodes.Node(t.NodeID); n.GetDescription().GetHostname() != "" {
		name += " on " + n.Description.Hostname
	}
	if t.Status.Err == "" && t.Status.State <= api.TaskState_RUNNING {
		return name + ": it did not start in time, or its node was lost"
	}
	if task.StoppedServing(t) {
		return name + ": " + progress.EarlyExit(t) + j.healthCheckNote(t)
	}
	return name + ": " + cmp.Or(t.Status.Err, "it ended in the state "+display.Word(t.Status.State)) + j.healthCheckNote(t)
}

// healthCheckNote returns advice if a task has taken over from its incumbent without a probation, and has then failed.
func (j judge) healthCheckNote(t *api.Task) string {
	before := j.rollout.before.GetTask()
	sharesVolume := before != nil && task.WriteToSameVolume(&t.Spec, before)
	_, hasHealthCheck := task.UnhealthyAfter(&t.Spec)
	overlaps := j.rollout.startsFirst && j.rollout.status.GetProgress().GetStoppedFirst() == api.UpdateProgress_NO
	if !overlaps || j.rollout.rollback || !sharesVolume || hasHealthCheck || t.RunningAt == nil {
		return ""
	}
	return "; an old task that shares a volume stops as soon as the new one runs; to keep it until the new one works, add a health check"
}

// stoppedFirstNote returns what the message of an update adds if that has stopped tasks first.
func stoppedFirstNote(why api.UpdateProgress_StoppedFirst) string {
	switch why {
	case api.UpdateProgress_HOST_PORT:
		return "; old tasks were stopped first, because their host port was not free on any other node"
	case api.UpdateProgress_HOME:
		return "; old tasks were stopped first, because the node with their data could not fit both the old and the new task"
	case api.UpdateProgress_ONLY_WRITER:
		return "; old tasks were stopped first, so that no local volume had two writers; the label holdfast.share-volumes=true allows that"
	case api.UpdateProgress_ENDPOINT_MODE:
		return "; all old tasks were stopped first, because engines cannot mix endpoint modes"
	default:
		return ""
	}
}
