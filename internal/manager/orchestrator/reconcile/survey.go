package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// survey is how far the slots of a service are in its rollout. Frozen slots take no part in it, and count only in updatedFrozen.
type survey struct {
	slots int
	steps [numberOfSteps]int // how many slots are at each step

	updated       []*draft // the current tasks that have the new spec, whether it works or not
	updatedFrozen int

	waiting     []*slot  // the slots at stepOutdated, in the order of their turns
	toRetry     []*slot  // those of them that a resumed update must try before all others
	spared      int      // how many more are at that step, but cannot be canaries
	busy        int      // how many slots count against the parallelism
	failedTasks []string // the IDs of the first new tasks that have failed

	awaitsConfirmation bool // the canaries seem to work, but an engine has not been heard since

	lastProgress time.Time // or the end of a wait that is intended, which may lie ahead
	stuckOn      string    // why a slot does not get on that should, or ""
	lacksRoom    string    // why the successor of a task that still serves has found no node, or ""

	// hold is what keeps the rollout from progressing through no fault of the new spec. The progress deadline does not run meanwhile.
	hold       api.UpdateProgress_Hold
	holdReason string
}

// decided returns how many slots have shown whether the new spec works.
func (s *survey) decided() int { return s.steps[stepWorking] + s.steps[stepFailing] }

// undecided returns how many slots have a first new task that is on its way, or is being monitored.
func (s *survey) undecided() int { return s.steps[stepStarting] + s.steps[stepMonitored] }

// done reports whether the new tasks run. Failures that the update config tolerates are left out, but they cannot be all there is.
func (s *survey) done() bool {
	somethingWorks := s.steps[stepWorking] > 0 || s.slots == 0
	return s.busy == 0 && s.decided() == s.slots && somethingWorks && !s.awaitsConfirmation
}

func (s *survey) progressedAt(at time.Time) { s.lastProgress = latest(s.lastProgress, at) }

// spareFromCanaries takes those slots off the waiting list where a canary could not run.
func (s *survey) spareFromCanaries() {
	outdated := len(s.waiting)
	s.waiting = slices.DeleteFunc(s.waiting, func(one *slot) bool { return one.outgoing })
	hasNoNode := func(one *slot) bool { return !task.Assigned(one.current.Task) && one.serving() == nil }
	// If no slot has a node, the new spec may be the remedy.
	if len(s.updated) > 0 || slices.ContainsFunc(s.waiting, func(one *slot) bool { return !hasNoNode(one) }) {
		s.waiting = slices.DeleteFunc(s.waiting, hasNoNode)
	}
	s.spared = outdated - len(s.waiting)
}

// surveyor is the part of stage 6 that looks at all slots of a rollout. It changes nothing.
type surveyor struct {
	rollout    *rollout
	homes      *homes
	dependency Unmet
	clock      clock
	nodes      nodes

	verdict     *api.Verdict
	isConfirmed func(*api.Task) bool // see pass.isConfirmed
}

// standing is how far one slot is in the rollout.
type standing struct {
	*slot
	trial
	step step
}

func (v surveyor) survey(slots []*slot) *survey {
	found := &survey{}
	standings := make([]standing, 0, len(slots))
	for _, s := range slots {
		if s.frozen {
			if !s.current.outdated {
				found.updatedFrozen++
			}
			continue
		}
		tried := v.rollout.trialOf(s.current)
		standings = append(standings, standing{slot: s, trial: tried, step: stepOf(s, tried)})
	}
	for _, s := range standings {
		v.countStep(found, s)
	}
	slices.SortStableFunc(found.waiting, func(a, b *slot) int { return cmp.Compare(v.rank(a), v.rank(b)) })
	if v.rollout.canariesOnly {
		found.spareFromCanaries()
		found.awaitsConfirmation = v.awaitsConfirmation(found)
	}
	found.toRetry = v.toRetry(found)
	v.countFirstTasks(found, standings)
	unplaced := v.countUnplaced(found, standings)
	found.hold, found.holdReason = v.hold(found, standings, unplaced)
	return found
}

// toRetry returns the failed slots of a resumed update, if a rotation has changed its spec during the pause. No slot has that spec yet, so
// they need a turn to be retried.
func (v surveyor) toRetry(found *survey) []*slot {
	if !v.rollout.retrying || len(found.updated) > 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(found.waiting), func(s *slot) bool {
		t := s.current
		isHealthy := t.runs() && v.clock.outlasted(t, v.rollout.monitor()) // it still counts as interrupted during a long update delay
		return isHealthy || !v.rollout.isInterrupted(t)
	})
}

// countStep adds what follows from the step of one slot.
func (v surveyor) countStep(found *survey, s standing) {
	t := s.current
	found.slots++
	found.steps[s.step]++
	if !t.outdated {
		found.updated = append(found.updated, t)
	}
	switch s.step {
	case stepOutdated:
		found.waiting = append(found.waiting, s.slot)
	case stepNodeDown:
		// A slot whose task is still the old one says nothing about the new spec, so the others need not wait for it. Nor do they wait for
		// a slot that cannot leave its home.
		if !t.outdated && !v.homes.isUnavailable(t) {
			found.busy++
		}
	case stepUnplaced: // countUnplaced decides whether it is busy
		found.progressedAt(t.startableAt())
	case stepStarting:
		found.busy++
		// The grace period of the predecessor is intended, however long it is.
		if t.SlotState.Wait != api.SlotState_PREDECESSOR {
			found.progressedAt(t.startableAt())
			found.stuckOn = cmp.Or(t.Status.Err, "a task is "+display.Word(t.Status.State))
		}
		if old := s.serving(); old != nil && t.replaces(old) && task.Unplaced(t.Task) {
			found.progressedAt(t.startableAt())
			found.stuckOn, found.lacksRoom = t.Status.Err, t.Status.Err
		}
	case stepMonitored: // countFirstTasks decides whether it is busy
		found.progressedAt(store.Time(t.RunningAt).Add(v.rollout.monitor()))
	default: // the slot has its result
	}
}

// rank orders the outdated slots: the lowest has the next turn.
func (v surveyor) rank(s *slot) int {
	switch before := v.rollout.before; {
	case before != nil && !hasSpec(s.current, before):
		// It has the spec of a rollout that never completed. So the same slots are the canaries again.
		return 0
	case !s.current.runs(): // replacing it costs nothing
		return 1
	}
	return 2
}

// hasSpec reports whether a task has the spec that was last rolled out.
func hasSpec(t *draft, before *api.RolledOut) bool {
	if before.Task == nil { // it was too large to be stored
		return t.SpecVersion.GetIndex() <= before.GetSpecVersion().GetIndex()
	}
	return servicespec.SameWork(&t.Spec, before.Task) && servicespec.SamePorts(t.Endpoint.GetSpec(), before.Endpoint)
}

// countFirstTasks adds what follows from the first task that the rollout has started in each slot: its failure, and the waits after it.
func (v surveyor) countFirstTasks(found *survey, standings []standing) {
	if !v.rollout.active {
		return
	}
	oneHasStayedUp, tooYoung := false, 0
	for _, s := range standings {
		t := s.current
		startedAt := store.Time(t.RunningAt)
		if s.first != nil { // the first task may have a successor by now
			startedAt = store.Time(s.first.At)
		}
		// A task that has not started has the zero time. Tasks from before a pause count, so that resuming keeps the rest of their delay.
		if t.outdated || startedAt.Before(v.rollout.firstStarted) {
			continue
		}
		if failed := s.first.GetFailedTask(); failed != "" {
			found.failedTasks = append(found.failedTasks, failed)
		}
		oneHasStayedUp = oneHasStayedUp || s.hasStayedUp

		// A slot stays busy for the update delay.
		delayEnds := startedAt.Add(v.rollout.delay())
		found.progressedAt(delayEnds)
		if !v.clock.passed(delayEnds) {
			found.busy++
		} else if s.first == nil && t.runs() && !s.hasStayedUp {
			tooYoung++
		}
	}
	// One new task must stay up for a while before others are replaced, so that a version that fails soon does little harm. A rollback
	// does not wait, because the tasks that it replaces may not work at all.
	if !oneHasStayedUp && !v.rollout.rollback {
		found.busy += tooYoung
	}
}

// unplacedSlots describes the slots for whose new tasks the scheduler has found no node.
type unplacedSlots struct {
	excused int    // how many of them the rollout is not to blame for
	reason  string // the scheduler's, for the last of them
}

// countUnplaced counts unplaced slots as busy as far as fewer slots run than before the rollout. A service may always have been too large
// for the cluster, and can still be updated.
func (v surveyor) countUnplaced(found *survey, standings []standing) (unplaced unplacedSlots) {
	serving, afterNodeLoss, awaitingHome := 0, 0, 0
	for _, s := range standings {
		if s.serving() != nil {
			serving++
		}
		if s.step != stepUnplaced {
			continue
		}
		unplaced.reason = s.current.Status.Err
		if v.homes.isUnavailable(s.current) {
			awaitingHome++
		} else if s.lostItsNode(v.nodes) {
			afterNodeLoss++
		}
	}
	// If nothing runs, there is no sign that the new spec fits anywhere.
	blamed := found.steps[stepUnplaced] - awaitingHome
	if serving > 0 {
		servedBefore := min(count(v.rollout.status.GetProgress().GetIdleSlots()), found.slots)
		blamed = min(blamed, max(0, servedBefore-serving))
	}
	found.busy += blamed
	// A slot that has lost its node is busy, but does not make the rollout miss its progress deadline.
	if blamed > afterNodeLoss {
		found.stuckOn = unplaced.reason
	}
	unplaced.excused = found.steps[stepUnplaced] - blamed
	return unplaced
}

// lostItsNode reports whether the node is down or drained where a slot was to run last, or must run.
func (s *slot) lostItsNode(n nodes) bool {
	last := n.Node(s.current.SlotState.Home)
	if i := slices.IndexFunc(s.tasks, func(t *draft) bool { return t.NodeID != "" }); i >= 0 {
		last = s.tasks[i].node
	}
	return isDown(last) || isDrained(last)
}

// hold returns the values for survey.hold and survey.holdReason.
func (v surveyor) hold(found *survey, standings []standing, unplaced unplacedSlots) (hold api.UpdateProgress_Hold, why string) {
	if v.dependency.Why != "" {
		return api.UpdateProgress_DEPENDENCY, v.dependency.Why
	}
	// A node that is down is no excuse while another slot is stuck.
	if found.stuckOn == "" {
		for _, s := range slices.Backward(standings) {
			if why := v.awaitedNode(s); why != "" {
				return api.UpdateProgress_NODE_DOWN, why
			}
		}
	}
	onlyExcusedAreLeft := unplaced.excused > 0 && found.decided()+unplaced.excused == found.slots
	if onlyExcusedAreLeft {
		return api.UpdateProgress_CAPACITY, "waiting for capacity: " + unplaced.reason
	}
	return api.UpdateProgress_NOTHING, ""
}

// awaitedNode says which node a slot waits for, or returns "".
func (v surveyor) awaitedNode(s standing) string {
	if t := s.current; s.step == stepOutdated && v.homes.isUnavailable(t) {
		return fmt.Sprintf("waiting for node %s, which has the data of task %d, and takes no new tasks", v.homes.of(t).hostname, t.Slot)
	}
	if s.step == stepUnplaced && (s.lostItsNode(v.nodes) || v.homes.isUnavailable(s.current)) {
		return "waiting for a node: " + s.current.Status.Err
	}
	if s.step != stepNodeDown {
		return ""
	}
	for _, t := range s.tasks {
		if t.mayRun() && isDown(t.node) {
			return fmt.Sprintf("waiting for node %s, which is down, and where task %s may still run", kinds.Node().Name(t.node), t.ID)
		}
	}
	return "waiting for a node that is down"
}
