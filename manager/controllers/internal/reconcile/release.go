package reconcile

import (
	"cmp"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

const (
	// defaultGrace is how long engines wait before they kill a container, unless its spec says otherwise.
	defaultGrace = 10 * time.Second
	// reportMargin is how long an engine may take to hear of a change, act on it and report that.
	reportMargin = time.Minute
)

// release lets the held task of a slot start, or records what it waits for.
func (r *reconciler) release(s *slot) {
	t := s.current
	if t.Status.State == api.TaskState_NEW && !t.outdated && r.unsupported() != "" {
		t.Status.Message, t.Status.Err, t.SlotState.Wait = "waits", r.unsupported(), api.SlotState_UNSUPPORTED
		return
	}
	need := r.dependencyOf(t)
	showDependency(t, need)
	t.SlotState.Wait = r.obstacle(s, need)
	if t.SlotState.Wait == api.SlotState_NOTHING { // the incumbent comes last, since it is stopped to meet its condition
		t.SlotState.Wait = r.relieveIncumbents(s)
	}
	if t.SlotState.Wait != api.SlotState_NOTHING {
		return
	}
	t.SlotState.NextStart = store.Timestamp(r.Now)
	t.DesiredState = api.TaskState_RUNNING
	if r.isJob() && !r.oldFormat() {
		t.DesiredState = api.TaskState_COMPLETE
	}
}

// obstacle returns the first condition for a start that is not met, apart from the incumbent.
func (r *reconciler) obstacle(s *slot, need Unmet) api.SlotState_Wait {
	switch t := s.current; {
	case need.Why != "":
		return api.SlotState_DEPENDENCY
	case !r.passed(store.Time(t.SlotState.NextStart)):
		return api.SlotState_RESTART_DELAY
	case !t.outdated && r.awaitsOtherMode():
		return api.SlotState_PREDECESSOR
	}
	for _, others := range [][]*instance{s.tasks, r.namesakes()[s.NodeID]} {
		for _, other := range others {
			if wait := r.awaitCopy(s, other); wait != api.SlotState_NOTHING {
				return wait
			}
		}
	}
	return api.SlotState_NOTHING
}

// awaitCopy returns whether the held task of a slot must wait for another task that is stopping, or whose node is down.
func (r *reconciler) awaitCopy(s *slot, other *instance) api.SlotState_Wait {
	switch {
	case !other.mayRun():
		return api.SlotState_NOTHING
	case isDown(other.node):
		// The usual short delay is there to spare a restart, and a task that was stopping anyway cannot be spared.
		wasStopping := !task.Wanted(other.Task) && store.Time(other.SlotState.StopRequestedAt).Before(store.Time(other.node.Status.Since))
		worthWaiting := !wasStopping || r.expectsNodesBack()
		if r.exclusive() || worthWaiting && !r.isLost(other.node) {
			return api.SlotState_NODE_DOWN
		}
		// A task that may start and has no node could get the lost one when that is back, beside the copy that still runs there.
		if !task.Assigned(s.current.Task) {
			return api.SlotState_PLACEMENT
		}
		return api.SlotState_NOTHING
	case task.Wanted(other.Task), r.startsFirst() && s.incumbent() != nil: // the slot runs two copies anyway, or relieveIncumbents decides
		return api.SlotState_NOTHING
	case other.node.GetStatus().Awaited: // the engine is healthy, but has not heard since the takeover that it must stop the task
		return api.SlotState_PREDECESSOR
	case r.exclusive() || !r.passed(r.killedBy(other)):
		return api.SlotState_PREDECESSOR
	}
	return api.SlotState_NOTHING
}

// relieveIncumbents stops the tasks that run on in a stop-first slot, once their successor is prepared. So the slot is idle only briefly.
func (r *reconciler) relieveIncumbents(s *slot) api.SlotState_Wait {
	wait := api.SlotState_NOTHING
	for _, t := range s.tasks {
		if r.startsFirst() || t == s.current || !task.Wanted(t.Task) || !t.runs() {
			continue
		}
		if s.current.Status.State < api.TaskState_READY {
			return api.SlotState_PLACEMENT
		}
		r.stop(t, "replaced")
		wait = api.SlotState_PREDECESSOR
	}
	return wait
}

// killedBy returns when an engine has killed a task that was told to stop. If there is no report by then, the engine hangs, and must not
// keep the slot idle for ever.
func (r *reconciler) killedBy(t *instance) time.Time {
	grace := defaultGrace
	if d := t.Spec.GetContainer().GetStopGracePeriod(); d != nil {
		grace = duration(d)
	}
	requested := store.Time(cmp.Or(t.SlotState.StopRequestedAt, t.Meta.UpdatedAt)) // format 1 has no SlotState
	return latest(requested, r.heardSince(t.node)).Add(grace).Add(reportMargin)
}

// heardSince returns since when an engine could get assignments and send reports without a break.
func (r *reconciler) heardSince(n *api.Node) time.Time {
	return latest(store.Time(n.Status.Since), r.LeaderSince)
}

// findNamesakes returns the tasks of removed services with this name that may still run, by the NodeID of the slots that wait for them. The
// slots of a replicated service wait for all of them, since their numbers need not be the same as before.
func (r *reconciler) findNamesakes() map[string][]*instance {
	found := map[string][]*instance{}
	for _, stored := range r.Namesakes {
		t := r.load(stored)
		r.remove(t) // their own pass may still have to do that
		if t.mayRun() {
			found[""], found[t.NodeID] = append(found[""], t), append(found[t.NodeID], t)
		}
	}
	return found
}
