package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// A slot that is restarting holds up a drain only within these limits. Beyond them it may never run, and the node would never be empty.
const (
	transitCrashes = 3
	transitDelay   = time.Minute
)

// drain begins handovers for the tasks that run on drained nodes. With stop-first, no more slots are idle at a time than in an update.
func (r *reconciler) drain(slots []*slot) {
	room := r.update().parallelism()
	for _, s := range slots {
		if r.inTransit(s) {
			room--
		}
	}
	for _, s := range slots {
		hasItsTurn := room > 0 || r.startsFirst() // with start-first, no slot is idle
		if isDrained(s.current.node) && r.phaseOf(s) == phaseRunning && hasItsTurn {
			r.beginHandover(s, r.successorOf(s.current), "")
			room--
		}
	}
}

// inTransit reports whether a slot is about to be idle, or is idle and should run again soon.
func (r *reconciler) inTransit(s *slot) bool {
	t := s.current
	if incumbent := s.incumbent(); incumbent != nil && isDrained(incumbent.node) {
		return true
	}
	// Waiting for a slot that has no prospect of running would only keep the node from being emptied.
	if task.Running(t.Task) || t.SlotState.Final || task.Unplaced(t.Task) || isDown(t.node) {
		return false
	}
	if t.VolumeWait == api.VolumeWait_VOLUME_WAIT_OTHER_TASK { // tasks that share a single-node volume must all leave before any can run
		return false
	}
	return t.SlotState.Crashes <= transitCrashes && store.Time(t.SlotState.NextStart).Sub(r.Now) <= transitDelay
}

// outlastsDrain reports whether a task may stay on its drained node for now: a service's until a successor takes over, and a job's until it
// is done. Without a deadline, a job that can be repeated starts over elsewhere, since it may take hours.
func (r *reconciler) outlastsDrain(t *instance) bool {
	drain := t.node.Spec.Drain
	awaitsSuccessor := t.runs() && r.spec.GetReplicated() != nil && !r.endsWhenDisplaced(t)
	mayFinish := r.mustNotRepeat(t) || r.isJob() && t.runs() && drain.GetDeadline() != nil
	if !awaitsSuccessor && !mayFinish {
		return false
	}
	return drain.GetDeadline() == nil || !r.passed(drainDeadline(t.node))
}

func drainDeadline(n *api.Node) time.Time {
	return store.Time(n.Spec.Drain.Since).Add(duration(n.Spec.Drain.Deadline))
}

func (r *reconciler) fateOnDrainedNode(incumbent, successor *instance) fate {
	nowhereToGo := task.Unplaced(successor.Task) || task.Failed(successor.Task)
	if tookOver(successor) || r.wouldOverlap(successor) || nowhereToGo && incumbent.node.Spec.Drain.GetEvict() {
		return stops
	}
	return stays
}
