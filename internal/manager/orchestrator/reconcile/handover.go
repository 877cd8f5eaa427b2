package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// moveDeadline is how long rebalancing waits for a successor.
const moveDeadline = 10 * time.Minute

// fate is what becomes of an incumbent.
type fate int

const (
	stays      fate = iota // the handover goes on
	stops                  // the successor has the slot
	yields                 // it stops if the guard allows that
	reinstated             // the incumbent has it again
)

// handovers is stage 2. It ends the handovers that are done, or no longer needed.
//
// In a handover, a running task (the incumbent) stays wanted while its successor is on the way. If the reason for it goes away, the
// successor is dropped, and no container was restarted. Updates, drains, rebalancing and lost nodes use it. The reason follows from the
// state of the incumbent and its node. Only a stop-first update stores it, in SlotState.Replaces, because the scheduler must know it, too.
//
// In a stop-first slot, the successor cannot run before the incumbent has stopped. There the startGate stops the incumbent.
type handovers struct {
	spec      *serviceSpec
	rollout   *rollout
	templates *templates
	homes     *homes
	outages   *outages
	evictions *evictions
	guard     *guard
	clock     clock
	// pastFirstBatch reports whether any new task of the rollout has stayed up.
	pastFirstBatch func() bool
}

// settle gives each incumbent its fate.
func (h handovers) settle(slots []*slot) {
	for _, s := range slots {
		// A slot can have several incumbents, if a successor has lost its node in turn. The oldest has the first claim.
		for _, t := range slices.Backward(s.tasks) {
			if t == s.current || !task.Current(t.Task) {
				continue
			}
			switch h.fateOf(s, t) {
			case stays:
			case yields:
				if !isUpdate(t, s.current) || !t.runs() || h.guard.mayStop(s, t, s.current) {
					t.stop(whyReplaced, h.clock)
				}
			case stops:
				t.stop(whyReplaced, h.clock)
			case reinstated:
				h.reinstate(s, t)
			}
		}
	}
}

// reinstate gives a slot back to an incumbent.
func (h handovers) reinstate(s *slot, incumbent *draft) {
	// The incumbent may itself be the successor in an update. That handover goes on, since the new spec may yet be rejected.
	position := slices.Index(s.tasks, incumbent)
	for i, t := range s.tasks {
		awaitsIt := t.runs() && isUpdate(t, incumbent) && !tookOver(incumbent)
		goesOn := i > position && awaitsIt
		if t == incumbent || goesOn {
			continue
		}

		obstacle := t.Status.Err
		t.stop("no longer needed", h.clock)
		if incumbent.Moves { // nothing else records why the move has failed; see progress.Unmoved
			t.Status.Err = obstacle
		}
	}
	s.current = incumbent
}

// fateOf returns what becomes of an incumbent. It changes nothing.
func (h handovers) fateOf(s *slot, incumbent *draft) fate {
	successor := s.current

	var f fate
	switch {
	case h.isGivenBack(s, incumbent):
		f = reinstated
	case task.Ended(incumbent.Task):
		f = h.fateAfterItsEnd(incumbent, successor)
	case !task.Running(incumbent.Task), h.evictions.reason(incumbent) != "":
		f = stops
	case isDown(incumbent.node):
		f = h.fateOnLostNode(incumbent, successor)
	case isDrained(incumbent.node):
		f = h.fateOnDrainedNode(incumbent, successor)
	default:
		f = h.fateOnUsableNode(incumbent, successor)
	}
	// Otherwise each would wait for the other.
	if f == stays && (needsVolumesOf(successor, incumbent) || h.isInTheWay(incumbent, successor)) {
		return yields
	}
	return f
}

// isGivenBack reports whether a slot takes back its turn in an update that does not get on, because the old task has ended or must leave
// its node. The slot then gets another task with the old spec, like those that have not had their turn.
func (h handovers) isGivenBack(s *slot, incumbent *draft) bool {
	// An incumbent on a lost node may have been replaced before the update. Returning to it would stop the task that does the work.
	if serving := s.serving(); serving != nil && serving != incumbent {
		return false
	}

	successor := s.current
	canStay := incumbent.runs() && !isDrained(incumbent.node) && h.evictions.reason(incumbent) == ""
	if canStay || !isUpdate(incumbent, successor) || tookOver(successor) {
		return false
	}

	if h.rollout.paused {
		return h.templates.keepsSpec(incumbent)
	}

	cannotStart := task.Unplaced(successor.Task) || (incumbent.lacksSuccessor && successor.Status.State != api.TaskState_STARTING)
	return cannotStart && h.templates.fallsBack(incumbent)
}

// isInTheWay reports whether the first successor in a stop-first update cannot be prepared while the old task runs. After a rejection,
// there is no reason to think that the old task is the cause.
func (h handovers) isInTheWay(incumbent, successor *draft) bool {
	if !successor.replaces(incumbent) || successor.SlotState.Attempts > 0 || successor.outdated || !incumbent.runs() {
		return false
	}

	// Without a node or an address, it may get the old task's.
	return task.Unplaced(successor.Task) || (task.OnNode(successor.Task) && !awaitsPreparation(h.spec, h.rollout, incumbent))
}

// fateAfterItsEnd decides about an incumbent that has ended by itself during the handover.
func (h handovers) fateAfterItsEnd(incumbent, successor *draft) fate {
	sameSpec := !incumbent.outdated || h.templates.keepsSpec(successor)
	endedForGood := sameSpec && !h.spec.mayRestart(incumbent)
	// Work that is done is not done again, and a handover is no way around the restart policy.
	if endedForGood && (task.Complete(incumbent.Task) || task.Held(successor.Task)) {
		return reinstated
	}
	return stops
}

// fateOnLostNode decides about an incumbent whose node is down. If it is told to stop, its engine does that as soon as it is back.
func (h handovers) fateOnLostNode(incumbent, successor *draft) fate {
	// If there is no node for its successor, it may as well go on when its own is back, unless it holds addresses.
	isInTheWay := task.Assigned(successor.Task) || len(incumbent.Networks) > 0
	if !h.spec.exclusive() && h.outages.goneForGood(incumbent.node) && isInTheWay {
		return stops
	}
	if tookOver(successor) {
		return stops
	}
	// A drain or a move had begun before the node fell silent. But a slot that has another home must go there.
	slotsHome := h.homes.of(successor).id
	hasMovedOn := slotsHome != "" && slotsHome != incumbent.NodeID
	if h.outages.boundToNode(incumbent) && !successor.mayRun() && !hasMovedOn {
		return reinstated
	}
	return stays
}

// fateOnDrainedNode decides about an incumbent that may run on its drained node until it has a successor.
func (h handovers) fateOnDrainedNode(incumbent, successor *draft) fate {
	// Docker's drain empties the node even if the slot has nowhere to go. ctl's drain waits.
	evicts := incumbent.node.Spec.Drain.GetEvict()
	nowhereToGo := task.Unplaced(successor.Task) || task.Failed(successor.Task)
	if tookOver(successor) || (evicts && nowhereToGo) {
		return stops
	}
	if !h.wouldOverlap(successor) {
		return stays
	}

	// The successor was told to start while the node was down, so one of the two must go. If the successor is not prepared, it may never
	// run. The drainer then begins another handover.
	if successor.Status.State < api.TaskState_READY && !evicts {
		return reinstated
	}
	return stops
}

// fateOnUsableNode decides about an incumbent that could run on where it is.
func (h handovers) fateOnUsableNode(incumbent, successor *draft) fate {
	rolledBack := successor.outdated && !incumbent.outdated
	updating := isUpdate(incumbent, successor) && (h.rollout.startsFirst || successor.replaces(incumbent))
	switch {
	case rolledBack, h.isOvertaken(successor, incumbent):
		return reinstated
	case updating && h.isOnProbation(successor, incumbent):
		return stays
	case tookOver(successor):
		// If the incumbent's node was away, only the successor is known to run: a restarted engine first repeats what it had stored.
		return yields
	case updating, incumbent.Moves && h.moveGoesOn(successor):
		return stays
	}
	return reinstated // the reason for the handover has gone away
}

// isOvertaken reports whether the spec has changed again before a successor could show that it stays up.
func (h handovers) isOvertaken(successor, incumbent *draft) bool {
	wasUpdate := successor.outdated && !servicespec.SameWork(&successor.Spec, &incumbent.Spec)
	return wasUpdate && successor.runs() && !h.clock.outlasted(successor, h.rollout.firstTasksPeriod())
}

// isOnProbation reports whether a successor belongs to the first batch of an update, and has not stayed up yet. The update waits for that
// anyway. Without a health check a task counts as running at once, so its incumbent would be lost to a version that exits at once.
func (h handovers) isOnProbation(successor, incumbent *draft) bool {
	r := h.rollout
	// The successor may be about to lock the volume. But one that has started late may only seem to run: see task.NeverHealthy.
	needsVolumeAlone := task.WriteToSameVolume(&successor.Spec, &incumbent.Spec) && !successor.StartedLate
	switch {
	case r.idle(), r.rollback: // a rollback wants to be rid of the incumbent
		return false
	case task.Ended(successor.Task):
		return successor.exitedUnexpectedly()
	case needsVolumeAlone:
		return false
	case h.clock.outlasted(successor, r.firstTasksPeriod()):
		return false
	}
	return r.paused || !h.pastFirstBatch()
}

// moveGoesOn reports whether the successor of a task that is rebalanced may still take over. There is no second try: the incumbent works.
func (h handovers) moveGoesOn(successor *draft) bool {
	failed := task.Ended(successor.Task) || task.Unplaced(successor.Task) || successor.outdated
	badTarget := successor.node == nil || isDown(successor.node) || h.evictions.reason(successor) != ""
	tooLate := h.clock.passed(store.Time(successor.Meta.CreatedAt).Add(moveDeadline))
	return !failed && !badTarget && !tooLate && !h.wouldOverlap(successor)
}

// wouldOverlap reports whether a successor was told to start, though its slot does not allow it to run beside the incumbent.
func (h handovers) wouldOverlap(successor *draft) bool {
	return !h.rollout.startsFirst && task.Live(successor.Task) && !task.Held(successor.Task)
}

// needsVolumesOf reports whether a successor has a node, and cannot be prepared until the incumbent has given up its cluster volumes. An
// incumbent on a node that is down stays: its volumes come free only if the node returns, and then it can go on.
func needsVolumesOf(successor, incumbent *draft) bool {
	wait := successor.SlotState.Wait
	couldStart := task.Live(successor.Task) && wait != api.SlotState_DEPENDENCY && wait != api.SlotState_RESTART_DELAY
	return successor.VolumeWait == api.VolumeWait_VOLUME_WAIT_INCUMBENT && couldStart && incumbent.runs() && !isDown(successor.node)
}

func tookOver(successor *draft) bool { return successor.runs() || successor.hasDoneItsWork() }
