package reconcile

import (
	"cmp"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// draft is a task as it is to be after this pass.
type draft struct {
	*api.Task           // a shallow copy, with a SlotState of its own
	stored    *api.Task // nil for a new task
	node      *api.Node // nil if it has none, or if that was removed
	outdated  bool      // the service asks for something else now; set only for current tasks and incumbents
	deleted   bool

	// hasRival is set for a held task that waits for a task of another service to leave one of its volumes.
	hasRival bool
	// lacksSuccessor is set for an outdated task if the engines have rejected the present spec in its slot.
	lacksSuccessor bool
	// original is the incumbent whose spec an outdated successor has, or nil.
	original *draft
}

// runs reports whether a task is known to run. On a node that is down, its state is only the last report.
func (t *draft) runs() bool { return task.Running(t.Task) && t.node != nil && !isDown(t.node) }

// mayRun reports whether a task may have a running container now or soon.
func (t *draft) mayRun() bool {
	// A withdrawn task was told to stop before it was ever told to start.
	neverAllowedToStart := task.Held(t.Task) || t.SlotState.Withdrawn || task.AwaitsVolumes(t.Task)
	return task.OnNode(t.Task) && t.node != nil && !neverAllowedToStart
}

// mayHaveStarted reports whether a task's container may have been started.
func (t *draft) mayHaveStarted() bool {
	return task.Assigned(t.Task) && !task.Held(t.Task) && !task.Pruned(t.Task) && !task.AwaitsVolumes(t.Task)
}

// replaces reports whether a task is held in a stop-first update, in which another one keeps running until this one is prepared.
func (t *draft) replaces(other *draft) bool {
	return other.ID != "" && t.SlotState.Replaces == other.ID
}

func (t *draft) wasRejectedWith(spec *api.TaskSpec) bool {
	return t.Status.State == api.TaskState_REJECTED && servicespec.SameWork(&t.Spec, spec)
}

// hasRun reports whether a task's container has worked. A short one may be complete before it was reported as running.
func (t *draft) hasRun() bool {
	return t.RunningAt != nil || task.Running(t.Task) || task.Complete(t.Task)
}

// endedAt returns when a task has ended. Other controllers do not record that; their tasks hardly change afterwards.
func (t *draft) endedAt() time.Time { return store.Time(cmp.Or(t.EndedAt, t.Meta.UpdatedAt)) }

// ranFor returns for how long a task that has ended was running.
func (t *draft) ranFor() time.Duration { return task.RanFor(t.Task) }

// hasDoneItsWork reports whether a task has exited with 0, and is no server that should have gone on.
func (t *draft) hasDoneItsWork() bool {
	return task.Complete(t.Task) && !task.StoppedServing(t.Task) && !task.NeverHealthy(t.Task)
}

// startableAt returns from when on a task could start.
func (t *draft) startableAt() time.Time {
	return latest(store.Time(t.SlotState.NextStart), store.Time(t.Meta.CreatedAt))
}

// placement returns the newest placement that a task's node has met.
func (t *draft) placement() *api.Placement { return cmp.Or(t.SlotState.Placement, t.Spec.Placement) }

func (t *draft) restartCondition() api.RestartPolicy_RestartCondition {
	if t.Spec.Restart == nil {
		return api.RestartPolicy_ANY
	}
	return t.Spec.Restart.Condition
}

// exitedUnexpectedly reports whether a task has failed, or has exited though it was to keep running. Exit 0 is what a task is for that is
// not restarted afterwards, unless it is a server.
func (t *draft) exitedUnexpectedly() bool {
	return task.Failed(t.Task) || task.StoppedServing(t.Task) || task.Complete(t.Task) && t.restartCondition() == api.RestartPolicy_ANY
}

// stop tells a task to stop, and makes it history. Users see the reason only if the task has no engine yet.
func (t *draft) stop(why string, c clock) {
	wasParked := task.Parked(t.Task)
	t.SlotState.Final, t.SlotState.Wait = false, api.SlotState_NOTHING
	if !task.Wanted(t.Task) {
		return
	}
	if !task.Ended(t.Task) {
		t.SlotState.StopRequestedAt = c.timestamp()
		// A task that was never allowed to start has no container that a successor must wait for.
		t.SlotState.Withdrawn = task.Held(t.Task) || !task.Assigned(t.Task)
	}
	t.DesiredState = api.TaskState_SHUTDOWN
	if wasParked { // it is not worth a place in the history
		t.DesiredState = api.TaskState_REMOVE
	}
	if !task.Assigned(t.Task) { // no engine will report its end
		t.Status.State, t.Status.Message, t.Status.Reason = api.TaskState_SHUTDOWN, why, nil
		t.Status.Err = "" // it said what the task was waiting for
		t.EndedAt = c.timestamp()
	}
}

// abort stops a task that must not run twice. Its slot gets no other until the next run or spec.
func (t *draft) abort(why string, c clock) {
	t.stop(why, c)
	t.SlotState.Final = true
}

// remove stops a task, which is deleted once its engine has let go of it.
func (t *draft) remove(c clock) {
	t.stop("removed", c)
	t.DesiredState = api.TaskState_REMOVE
}
