package reconcile

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/state/store"
)

// In a handover, a running task (the incumbent) stays wanted while its successor is on the way. If the reason for it goes away, the
// successor is dropped, and no container was restarted. Start-first updates, drains, rebalancing and lost nodes use it.

// moveDeadline is how long rebalancing waits for a successor.
const moveDeadline = 10 * time.Minute

// fate is what becomes of an incumbent.
type fate int

const (
	stays      fate = iota // the handover goes on
	stops                  // the successor has the slot
	reinstated             // the incumbent has it again
)

// beginHandover creates a successor for the running task of a slot. Only rebalancing names a target node.
func (r *reconciler) beginHandover(s *slot, next *template, target string) {
	t := s.current
	t.Moves, t.SlotState.Wait = target != "", api.SlotState_NOTHING
	state := r.inheritance(t, next)
	if t.Moves { // it leaves its home on purpose
		r.setHome(&state, home{})
	}
	r.create(s, cmp.Or(target, s.NodeID), next, state)
}

// settleHandover ends the handover in a slot if it is done, or no longer needed.
func (r *reconciler) settleHandover(s *slot) {
	for _, t := range slices.Backward(s.tasks) {
		if t == s.current || !task.Current(t.Task) {
			continue
		}
		switch r.fateOf(t, s.current) {
		case stays:
			if needsVolumesOf(s.current, t) {
				r.stop(t, "replaced")
			}
		case stops:
			r.stop(t, "replaced")
		case reinstated:
			for _, other := range s.tasks {
				if other != t {
					r.stop(other, "no longer needed")
				}
			}
			s.current = t
		}
	}
}

func (r *reconciler) fateOf(incumbent, successor *instance) fate {
	switch {
	case task.Ended(incumbent.Task):
		// Work that is done is not done again, and a handover is no way around the restart policy.
		sameSpec := !incumbent.outdated || r.keepsSpec(successor)
		endedForGood := sameSpec && !r.mayRestart(incumbent)
		if endedForGood && (task.Complete(incumbent.Task) || task.Held(successor.Task)) {
			return reinstated
		}
		return stops
	case !task.Running(incumbent.Task), r.displacement(incumbent) != "":
		return stops
	case isDown(incumbent.node):
		return r.fateOnLostNode(incumbent, successor)
	case isDrained(incumbent.node):
		return r.fateOnDrainedNode(incumbent, successor)
	}
	return r.fateOnUsableNode(incumbent, successor)
}

// fateOnUsableNode decides about an incumbent that could run on where it is.
func (r *reconciler) fateOnUsableNode(incumbent, successor *instance) fate {
	rolledBack := successor.outdated && !incumbent.outdated
	updating := incumbent.outdated && !successor.outdated && r.startsFirst()
	switch {
	case rolledBack, r.hasTheData(incumbent) && successor.NodeID != incumbent.NodeID:
		return reinstated
	case tookOver(successor):
		// If the incumbent's node was away, only the successor is known to run: a restarted engine first repeats what it had stored.
		return stops
	case updating, incumbent.Moves && r.moveGoesOn(successor):
		return stays
	}
	return reinstated // the reason for the handover has gone away
}

// needsVolumesOf reports whether a successor has a node, and cannot be prepared until the incumbent has given up its cluster volumes. An
// incumbent on a node that is down stays: its volumes come free only if the node returns, and then it can go on.
func needsVolumesOf(successor, incumbent *instance) bool {
	wait := successor.SlotState.Wait
	couldStart := task.Live(successor.Task) && wait != api.SlotState_DEPENDENCY && wait != api.SlotState_RESTART_DELAY
	return successor.VolumeWait == api.VolumeWait_VOLUME_WAIT_INCUMBENT && couldStart && incumbent.runs() && !isDown(successor.node)
}

func tookOver(successor *instance) bool { return successor.runs() || task.Complete(successor.Task) }

// moveGoesOn reports whether the successor of a task that is rebalanced may still take over. There is no second try: the incumbent works.
func (r *reconciler) moveGoesOn(t *instance) bool {
	failed := task.Ended(t.Task) || task.Unplaced(t.Task) || t.outdated
	badTarget := t.node == nil || isDown(t.node) || r.displacement(t) != ""
	return !failed && !badTarget && !r.wouldOverlap(t) && !r.passed(store.Time(t.Meta.CreatedAt).Add(moveDeadline))
}

// wouldOverlap reports whether a successor was told to start, though its slot does not allow it to run beside the incumbent.
func (r *reconciler) wouldOverlap(successor *instance) bool {
	return !r.startsFirst() && task.Live(successor.Task) && !task.Held(successor.Task)
}

// startsFirst reports whether a successor starts while the incumbent runs. replace-after never wins over the update order.
func (r *reconciler) startsFirst() bool {
	return r.update().config.GetOrder() == api.UpdateConfig_START_FIRST && !r.exclusive()
}
