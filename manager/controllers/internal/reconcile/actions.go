package reconcile

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// create gives a slot a new current task, which starts as soon as it may. An empty nodeID leaves the choice to the scheduler.
func (r *reconciler) create(s *slot, nodeID string, from *template, state api.SlotState) {
	state.Exclusive = r.exclusive()
	now := store.Timestamp(r.Now)
	t := &instance{node: r.Cluster.Node(nodeID), outdated: from.earlier, Task: &api.Task{
		Meta:      api.Meta{CreatedAt: now},
		ServiceID: r.service.ID, ServiceAnnotations: r.service.Spec.Annotations, Slot: s.Number, NodeID: nodeID,
		Spec: from.spec, SpecVersion: from.version, Endpoint: from.endpoint, SlotState: &state,
		DesiredState: api.TaskState_READY, Status: api.TaskStatus{State: api.TaskState_NEW, Timestamp: now},
	}}
	if r.isJob() {
		t.JobIteration = r.service.JobStatus.GetJobIteration()
	}
	s.tasks, s.current = slices.Insert(s.tasks, 0, t), t
	r.release(s)
}

// inheritance returns the state that a task hands on to a successor that is made from a template.
func (r *reconciler) inheritance(t *instance, next *template) api.SlotState {
	var state api.SlotState
	r.setHome(&state, r.homeOf(t))
	if t.outdated && !next.earlier {
		// A new spec gets a fresh start, on the same data.
		if r.isSpreadByForce(t) {
			r.setHome(&state, home{})
		}
		state.DataUntried = state.Home != "" && r.storesFormat3()
		return state
	}
	old := t.SlotState
	state.Attempts, state.Restarts, state.NextStart, state.Verdict = old.Attempts, old.Restarts, old.NextStart, r.verdict(t)
	state.DataUntried = old.DataUntried && !r.hasProvedItsHome(t)
	if !r.provedStable(t) {
		state.Crashes = old.Crashes
	}
	return state
}

// replace stops the current task of a slot, and creates its successor. That is no restart: it uses no attempt, and adds no delay.
func (r *reconciler) replace(s *slot, why string) { r.replaceWith(s, r.successorOf(s.current), why) }

func (r *reconciler) replaceWith(s *slot, next *template, why string) {
	t := s.current
	if r.mustNotRepeat(t) {
		r.abort(t, why)
		return
	}
	state := r.inheritance(t, next)
	r.stop(t, why)
	r.create(s, s.NodeID, next, state)
}

// stop tells a task to stop, and makes it history.
func (r *reconciler) stop(t *instance, why string) {
	t.SlotState.Final, t.SlotState.Wait = false, api.SlotState_NOTHING
	if !task.Wanted(t.Task) {
		return
	}
	if !task.Ended(t.Task) {
		t.SlotState.StopRequestedAt = store.Timestamp(r.Now)
		t.SlotState.Withdrawn = task.Held(t.Task) || !task.Assigned(t.Task)
	}
	t.DesiredState = api.TaskState_SHUTDOWN
	if !task.Assigned(t.Task) { // no engine will report its end
		t.Status.State, t.Status.Message, t.EndedAt = api.TaskState_SHUTDOWN, why, store.Timestamp(r.Now)
	}
}

// abort stops a task that must not run twice. Its slot gets no other until the next run or spec.
func (r *reconciler) abort(t *instance, why string) {
	r.stop(t, why)
	t.SlotState.Final = true
}

// finish records that a task has ended for good. It gets SwarmKit's desired state, since tools take all others for busy.
func (r *reconciler) finish(t *instance) {
	t.SlotState.Final, t.SlotState.Wait = true, api.SlotState_NOTHING
	switch {
	case r.oldFormat(): // an older leader would take the slot for vacant, and run it again
	case r.isJob() && task.Complete(t.Task):
		t.DesiredState = max(t.DesiredState, api.TaskState_COMPLETE)
	default:
		t.DesiredState = api.TaskState_SHUTDOWN
	}
}

// remove stops a task, which prune deletes once its engine has let go of it.
func (r *reconciler) remove(t *instance) {
	r.stop(t, "removed")
	t.DesiredState = api.TaskState_REMOVE
}

func (r *reconciler) removeAll(s *slot) {
	for _, t := range s.tasks {
		r.remove(t)
	}
	s.current = nil
}
