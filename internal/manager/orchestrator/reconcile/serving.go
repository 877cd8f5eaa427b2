package reconcile

import (
	"time"

	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// roomPoll is how often an update that waits for room looks at the updates of other services. Their changes cause no pass.
const roomPoll = 15 * time.Second

// guard protects the tasks that serve from their service's updates.
type guard struct {
	spec    *serviceSpec
	rollout *rollout
	homes   *homes
	slots   *slotTable

	successorFits func(old *draft) bool // see Balancer.SuccessorFits

	down map[*slot]bool // the slots that are down because of updates; nil until it is needed
}

// mayStop reports whether an update may now stop a task that serves. Every such stop asks here, at the moment when it would happen. If the
// answer is yes, the caller must stop the task. successor is nil if it is created only then.
//
// A handover whose successor already runs always finishes, so that no two writers remain. Otherwise, all of this must hold:
//
//   - The update is neither paused nor failed. A pull may end long after its slot has had its turn.
//   - The successor can run somewhere once the old task is gone. A global task has only one node, and stops in any case, unless that
//     node's engine is too old for the successor.
//   - The slots that are down because of updates stay within the parallelism, however often the spec has changed since they went down.
//     Failures that the update tolerates do not count. A change of the endpoint mode must stop all slots at once.
//
// A slot that is down has nothing to lose, and gets a new spec without asking.
func (g *guard) mayStop(s *slot, old, successor *draft) bool {
	if successor != nil && tookOver(successor) {
		return true
	}
	if g.rollout.paused {
		return false
	}

	// A resumed update has failed before, so it risks one slot at a time until the retried ones have stayed up.
	limit := g.rollout.parallelism()
	if g.rollout.retrying {
		limit = 1
	}
	if len(g.downSlots()) >= limit && !g.spec.hasOtherEndpointMode(old) {
		return false
	}

	if awaitsOtherNode := successor != nil && localdata.Waits(successor.Task) && successor.SlotState.Home != old.NodeID; awaitsOtherNode {
		return false
	}
	hasNode := successor != nil && task.Assigned(successor.Task)
	stopsAnyway := g.spec.isGlobal() && !task.IsTooOld(old.node, &g.spec.Task)
	if !hasNode && !stopsAnyway && !g.successorFits(old) {
		return false
	}

	g.down[s] = true
	if successor != nil {
		g.rollout.interrupt(successor)
	}
	return true
}

// downSlots returns the slots whose serving task an update has stopped, and that do not serve again yet.
func (g *guard) downSlots() map[*slot]bool {
	if g.down != nil {
		return g.down
	}

	g.down = map[*slot]bool{}
	for _, s := range g.slots.occupied() {
		if g.rollout.active && g.isDown(s) {
			g.down[s] = true
		}
	}
	return g.down
}

func (g *guard) isDown(s *slot) bool {
	t := s.current
	tried := g.rollout.trialOf(t)
	// With a result, the slot has either served again, or has failed without failing the update.
	hasResult := tried.first != nil
	// No update can help a slot whose node takes no task.
	lacksNode := isDown(t.node) || (g.spec.isGlobal() && !takesTasks(t.node)) || g.homes.isUnavailable(t)
	if !g.rollout.isInterrupted(t) || hasResult || lacksNode {
		return false
	}

	isRetried := g.rollout.retrying && s.incumbent() == nil && !tried.hasStayedUp
	return s.serving() == nil || isRetried
}

// excuseDisplaced ends the interruption of the slots that hold no room, once as many slots serve as before the rollout. In a service that
// is too large for the cluster, another slot may get the room that an old task has left.
func (g *guard) excuseDisplaced() {
	progress := g.rollout.status.GetProgress()
	if progress == nil {
		return
	}

	slots := g.slots.occupied()
	serving := countServing(slots)
	for _, s := range slots {
		if serving >= count(progress.IdleSlots) && holdsNoRoom(s.current) {
			s.current.SlotState.Interrupted, s.current.SlotState.ServedBefore = false, 0
		}
	}
}

// wasDisplaced reports whether excuseDisplaced would have ended the interruption of a task's slot, had the spec not changed first.
func wasDisplaced(t *draft, serving int) bool {
	before := count(t.SlotState.ServedBefore)
	return before > 0 && serving >= before && holdsNoRoom(t)
}

func holdsNoRoom(t *draft) bool { return task.Unplaced(t.Task) || task.Ended(t.Task) }

func countServing(slots []*slot) (n int) {
	for _, s := range slots {
		if s.serving() != nil {
			n++
		}
	}
	return n
}

// interrupt records in a successor that the rollout has stopped the task that served in its slot.
func (r *rollout) interrupt(successor *draft) {
	successor.SlotState.Interrupted = true
	successor.SlotState.ServedBefore = r.status.GetProgress().GetIdleSlots()
}

// isInterrupted reports whether an update has stopped what served in a task's slot, and nothing has stayed up there since.
func (r *rollout) isInterrupted(t *draft) bool {
	isDone := t.hasDoneItsWork() && !t.exitedUnexpectedly()
	if !t.SlotState.Interrupted || isDone {
		return false
	}

	// A task whose end was reported late seems to have run for longer.
	isNew := !store.Time(t.RunningAt).Before(store.Time(r.status.GetStartedAt()))
	mayHaveFailedEarly := isNew && t.exitedUnexpectedly() && r.clock.wasUnheard(t)
	return r.clock.uptime(t) <= r.failureWindow() || mayHaveFailedEarly
}

// isUpdate reports whether a successor takes an incumbent's place because of an update, and not only because of its node.
func isUpdate(incumbent, successor *draft) bool { return incumbent.outdated && !successor.outdated }
