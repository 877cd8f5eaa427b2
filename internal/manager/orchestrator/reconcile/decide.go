package reconcile

import (
	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// The reasons for which tasks are stopped in more than one place.
const (
	whyUpdated  = "the service was updated"
	whyNodeDown = "its node is down"
	whyReplaced = "replaced"
)

// decision is what becomes of the current task of a slot. The editor carries it out.
type decision struct {
	action action
	why    string             // for actionReplace and actionAbort
	wait   api.SlotState_Wait // for actionWait
}

type action int

const (
	actionNone     action = iota // leave the task exactly as it is
	actionWait                   // record what the slot waits for, which may be nothing
	actionTryStart               // let the held task start, if the start gate allows it
	actionReplace                // stop the task, and create a successor at once, unless it is a job that must not run twice
	actionRestart                // create a successor for the ended task, which uses an attempt and waits for the restart delay
	actionHandOver               // create a successor, and leave the task running until that takes over
	actionAbort                  // stop the task, and create no successor
	actionFinish                 // record that the ended task gets no successor
)

func waitFor(what api.SlotState_Wait) decision { return decision{action: actionWait, wait: what} }

func replaceBecause(why string) decision { return decision{action: actionReplace, why: why} }

func abortBecause(why string) decision { return decision{action: actionAbort, why: why} }

// decider is stage 5. It decides what a slot does without regard to the others. It takes no working task away unless that must go now: an
// outdated task that runs waits for its turn in stage 6, and so does one on a drained node.
type decider struct {
	spec      *serviceSpec
	rollout   *rollout
	templates *templates
	homes     *homes
	outages   *outages
	evictions *evictions
	clock     clock
}

// decide returns what becomes of the current task of a slot. It changes nothing.
func (d decider) decide(s *slot) decision {
	switch s.phase(d.evictions) {
	case phaseHeld, phaseStarting:
		return d.decideUnstarted(s)
	case phaseUnreachable:
		return d.decideUnreachable(s.current)
	case phaseEvicted:
		return d.decideEvicted(s.current)
	case phaseEnded:
		return d.decideEnded(s)
	case phaseFinal:
		return d.decideFinal(s)
	default: // it runs
		return waitFor(api.SlotState_NOTHING)
	}
}

func (d decider) decideUnstarted(s *slot) decision {
	t := s.current
	// An outdated task that has not started serves nobody, so it need not wait for its turn.
	if s.needsUpdate() && !d.templates.keepsSpec(t) {
		return replaceBecause(whyUpdated)
	}
	// Rebalancing names the node of a task before it is assigned. If the task that it was to replace is gone, any node will do.
	strandedMove := !d.spec.isGlobal() && t.NodeID != "" && task.Unplaced(t.Task)
	if strandedMove {
		return replaceBecause("its node does not have enough capacity")
	}
	// A pull that hangs is the usual cause of this.
	if deadline, applies := d.clock.startDeadline(t, d.spec); applies && d.clock.passed(deadline) {
		return replaceBecause("its node did not start it")
	}
	// Its successor gets a node only where there is room without that task.
	if d.needsRoomOfHungTask(s) {
		return replaceBecause("the previous task has not stopped")
	}
	if task.Held(t.Task) {
		return decision{action: actionTryStart}
	}
	return waitFor(api.SlotState_NOTHING)
}

// needsRoomOfHungTask reports whether the held task of a slot counts on the host port or the reservations of a task that does not stop.
func (d decider) needsRoomOfHungTask(s *slot) bool {
	old := s.hungPredecessor(d.clock)
	if old == nil || !task.Assigned(s.current.Task) || old.NodeID != s.current.NodeID {
		return false
	}
	return d.spec.needsHostPortOf(old) || old.Spec.Resources.GetReservations().Size() > 0
}

// decideUnreachable decides about a task whose node is down. Nobody knows whether its container runs.
func (d decider) decideUnreachable(t *draft) decision {
	switch {
	case d.outages.boundToNode(t):
		return d.decideBound(t)
	case d.outages.expectsNodesBack() && !d.outages.isLost(t.node):
		return waitFor(api.SlotState_NODE_DOWN)
	case task.Running(t.Task): // if the node is back before the successor runs, no container restarts
		return decision{action: actionHandOver}
	}
	return replaceBecause(whyNodeDown)
}

// decideBound decides about a task that cannot go elsewhere while its node is down.
func (d decider) decideBound(t *draft) decision {
	// After a day, other tasks may have its addresses. A job has its own limit, and a task is never given up that its
	// successor must not join.
	holdsAddresses := len(t.Networks) > 0
	mayBeGivenUp := holdsAddresses && !d.spec.isJob() && !d.spec.exclusive() && !d.homes.isAtHome(t)
	switch {
	case !mayBeGivenUp || !d.outages.goneForGood(t.node):
		return waitFor(api.SlotState_NODE_DOWN)
	case d.rollout.runsOnce(t) && t.mayRun():
		return abortBecause(whyNodeDown)
	}
	// The successor goes on waiting for the node, without an address.
	return replaceBecause(whyNodeDown)
}

func (d decider) decideEvicted(t *draft) decision {
	why := d.evictions.reason(t)
	if d.evictions.endsForGood(t) {
		return abortBecause(why)
	}
	return replaceBecause(why)
}

// decideEnded applies the restart policy.
func (d decider) decideEnded(s *slot) decision {
	t := s.current
	lostWithItsEngine := t.Status.State == api.TaskState_ORPHANED
	getsNewSpec := t.outdated && !d.templates.keepsSpec(t) && !d.rollout.paused
	switch {
	case !d.spec.mayRestart(t):
		return decision{action: actionFinish}
	case s.frozen: // its node takes no task now
		return decision{action: actionNone}
	case lostWithItsEngine, getsNewSpec: // it was not at fault, or the new spec may be the remedy: there is no reason to wait
		return replaceBecause("")
	case !d.clock.passed(store.Time(t.SlotState.NextStart)):
		// Engines pull and create a held task, and may reject it long before its start. Its successor would be rejected just as fast.
		return waitFor(api.SlotState_RESTART_DELAY)
	}
	return decision{action: actionRestart}
}

// decideFinal decides about a task that has ended for good. Only a new spec gives its slot another one.
func (d decider) decideFinal(s *slot) decision {
	t := s.current
	// A slot that has given up gets a new spec at once. One that has done its work waits for its turn, as in Swarm.
	waitsForItsTurn := t.hasDoneItsWork() && !d.rollout.rollback
	rolloutIsHeldUp := d.rollout.paused || d.rollout.withholdsSpec
	switch {
	case s.needsUpdate() && !rolloutIsHeldUp && !waitsForItsTurn:
		return replaceBecause("")
	case task.Ended(t.Task): // an adopted task may have ended for good, and still be wanted
		return decision{action: actionFinish}
	}
	return decision{action: actionNone}
}

// needsRetry reports whether a slot has failed with the new spec before the rollout was resumed. It then gets a new attempt at once, since
// the user has probably removed the cause.
func (d decider) needsRetry(s *slot) bool {
	t, resumed := s.current, d.rollout.started
	if !d.rollout.retrying || t.outdated || s.frozen {
		return false
	}
	// A later task is the new attempt.
	if !store.Time(t.Meta.CreatedAt).Before(resumed) {
		return false
	}
	hadFailed := (task.Failed(t.Task) || task.StoppedServing(t.Task)) && t.endedAt().Before(resumed)
	awaitsRestart := task.Live(t.Task) && task.Held(t.Task) && t.SlotState.Crashes > 0
	return hadFailed || awaitsRestart
}
