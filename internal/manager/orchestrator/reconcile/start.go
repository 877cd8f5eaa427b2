package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// dependencyPatience is how long a task waits once its service has started with this spec. After a power cut it does not fail until the
// database is up again, and if that stays away, it runs without it, as it did before. The first tasks wait for as long as it takes.
const dependencyPatience = time.Minute

// rivalPoll is how often a task looks whether its volume is free. The tasks of other services cause no pass.
const rivalPoll = time.Second

// startGate decides when a held task may start. Every task passes it, whichever stage has created it.
type startGate struct {
	spec       *serviceSpec
	rollout    *rollout
	outages    *outages
	guard      *guard
	writers    writers
	rival      func(*api.Task) string // see Cluster.Rival
	dependency Unmet
	namesakes  map[string][]*draft // see slotTable.namesakes

	wasStable bool // whether an earlier version of the service has worked
	isStopped bool

	awaitsFirstStart func() bool // whether no task has run since the service was started after a stop

	unsupported func() string   // what the service asks for that is not implemented, or ""
	hasStarted  func() bool     // whether a task has run with the present spec
	otherMode   func() []*draft // the tasks that may run with another endpoint mode

	clock clock
}

// tryStart lets the held task of a slot start, or records what it waits for.
func (g startGate) tryStart(s *slot) {
	t := s.current
	if g.isStopped {
		t.Status.Message, t.Status.Err, t.SlotState.Wait = "stopped", whyStopped, api.SlotState_STOPPED
		return
	}
	// Such a task stays NEW, so that no engine gets it.
	if t.Status.State == api.TaskState_NEW && !t.outdated && g.unsupported() != "" {
		t.Status.Message, t.Status.Err, t.SlotState.Wait = "waits", g.unsupported(), api.SlotState_UNSUPPORTED
		return
	}
	need := g.dependencyOf(t)
	if need.Why == "" && task.Assigned(t.Task) {
		need.Why = g.rival(t.Task)
		t.hasRival = need.Why != ""
	}
	showDependency(t, need)

	wait := g.obstacle(s, need)
	// The incumbent is stopped only once nothing else is in the way.
	if wait == api.SlotState_NOTHING {
		wait = g.relieveIncumbents(s)
	}
	t.SlotState.Wait = wait
	if wait != api.SlotState_NOTHING {
		return
	}

	t.SlotState.NextStart, t.SlotState.Replaces = g.clock.timestamp(), ""
	t.DesiredState = api.TaskState_RUNNING
	if g.spec.isJob() { // as in SwarmKit
		t.DesiredState = api.TaskState_COMPLETE
	}
}

// obstacle returns the first condition for a start that is not met, apart from the incumbent.
func (g startGate) obstacle(s *slot, need Unmet) api.SlotState_Wait {
	t := s.current
	switch {
	case need.Why != "":
		return api.SlotState_DEPENDENCY
	case !g.clock.passed(store.Time(t.SlotState.NextStart)):
		return api.SlotState_RESTART_DELAY
	case !t.outdated && g.awaitsOtherEndpointMode():
		return api.SlotState_PREDECESSOR
	}
	// What is left are the tasks that could be a second copy of this one.
	for _, others := range [][]*draft{s.tasks, g.namesakes[s.NodeID]} {
		for _, other := range others {
			if wait := g.awaitCopy(s, other); wait != api.SlotState_NOTHING {
				return wait
			}
		}
	}
	return api.SlotState_NOTHING
}

// awaitCopy returns whether the held task of a slot must wait for another task that is stopping, or whose node is down.
func (g startGate) awaitCopy(s *slot, other *draft) api.SlotState_Wait {
	switch {
	case !other.mayRun():
		return api.SlotState_NOTHING
	case isDown(other.node):
		return g.awaitUnreachableCopy(s.current, other)
	case task.Wanted(other.Task): // it is an incumbent, about which relieveIncumbents decides
		return api.SlotState_NOTHING
	case g.writers.wouldJoin(s.current, other): // only the report of its end will do
		return api.SlotState_PREDECESSOR
	case g.startsFirst(s) && s.incumbent() != nil: // the slot runs two copies anyway
		return api.SlotState_NOTHING
	case other.node.GetStatus().Awaited: // the engine is healthy, but has not heard since the takeover that it must stop the task
		return api.SlotState_PREDECESSOR
	case g.spec.exclusive(): // only the report of its end will do
		return api.SlotState_PREDECESSOR
	case !g.clock.passed(g.clock.killedBy(other)):
		return api.SlotState_PREDECESSOR
	}
	return api.SlotState_NOTHING
}

// awaitUnreachableCopy returns whether a held task must wait for another one, which may still run on a node that is down.
func (g startGate) awaitUnreachableCopy(t, other *draft) api.SlotState_Wait {
	// The usual short delay is there to spare a restart, and a task that was stopping anyway cannot be spared.
	wasStopping := !task.Wanted(other.Task) && store.Time(other.SlotState.StopRequestedAt).Before(store.Time(other.node.Status.Since))
	worthWaiting := !wasStopping || g.outages.expectsNodesBack()
	switch {
	case g.spec.exclusive(), worthWaiting && !g.outages.isLost(other.node):
		return api.SlotState_NODE_DOWN
	case task.Assigned(t.Task) && g.writers.wouldJoin(t, other):
		return api.SlotState_NODE_DOWN
	case !task.Assigned(t.Task):
		// A task that may start and has no node could get the lost one when that is back, beside the copy that still runs there.
		return api.SlotState_PLACEMENT
	}
	return api.SlotState_NOTHING
}

// startsFirst reports whether the held task of a slot may run beside an incumbent. One that counts on the incumbent's room never may,
// whatever the update order is now. Nor may a second writer.
func (g startGate) startsFirst(s *slot) bool {
	wouldJoin := func(other *draft) bool { return g.writers.wouldJoin(s.current, other) }
	return g.rollout.startsFirst && s.current.SlotState.Replaces == "" && !slices.ContainsFunc(s.tasks, wouldJoin)
}

// relieveIncumbents stops the tasks that run on in a stop-first slot, once their successor is prepared. So the slot is idle only briefly.
func (g startGate) relieveIncumbents(s *slot) api.SlotState_Wait {
	wait := api.SlotState_NOTHING
	if g.startsFirst(s) { // the incumbent stops only after its successor runs: see handovers
		return wait
	}
	for _, t := range s.tasks {
		isIncumbent := t != s.current && task.Wanted(t.Task) && t.runs()
		if !isIncumbent {
			continue
		}
		if s.current.Status.State < api.TaskState_READY {
			return api.SlotState_PLACEMENT
		}
		if isUpdate(t, s.current) && !g.guard.mayStop(s, t, s.current) {
			return api.SlotState_PREDECESSOR
		}
		t.stop(whyReplaced, g.clock)
		wait = api.SlotState_PREDECESSOR
	}
	return wait
}

// awaitsOtherEndpointMode reports whether new tasks must wait until those with the other endpoint mode have ended.
func (g startGate) awaitsOtherEndpointMode() bool {
	return slices.ContainsFunc(g.otherMode(), func(t *draft) bool {
		if !task.Wanted(t.Task) {
			return !g.clock.passed(g.clock.killedBy(t))
		}
		// An active rollout is about to stop it. Otherwise it may stay for long: the rollout is paused, or the node of a global task is.
		return g.rollout.active && !g.spec.isGlobal()
	})
}

// tasksWithOtherEndpointMode returns the value for startGate.otherMode. Nobody waits for a node that is down.
func tasksWithOtherEndpointMode(spec *serviceSpec, slots []*slot) (all []*draft) {
	for _, s := range slots {
		for _, t := range s.tasks {
			if spec.hasOtherEndpointMode(t) && t.mayRun() && !isDown(t.node) {
				all = append(all, t)
			}
		}
	}
	return all
}

// dependencyOf returns what a held task must wait for.
func (g startGate) dependencyOf(t *draft) Unmet {
	need := g.dependency
	if need.Why == "" {
		return Unmet{}
	}
	// An earlier spec has run before, whether a task keeps it or a rollback returns to it.
	hasRunBefore := t.outdated || g.rollout.rollback || g.hasStarted()
	// After scaling to zero, no task is left to show that the service has run. It must not stay down because of one that was removed.
	returnsFromZero := g.wasStable && g.rollout.idle() && !g.spec.isJob()
	switch {
	case need.IsMissing && returnsFromZero:
		return Unmet{}
	case !hasRunBefore:
		return need
	case g.awaitsFirstStart() && !need.SparesRestarts && !need.IsStopped: // a start keeps the order, however slow a dependency is
		return need
	case need.SparesRestarts, g.clock.passed(store.Time(t.Meta.CreatedAt).Add(dependencyPatience)):
		return Unmet{}
	}
	return Unmet{Why: need.Why} // it has had its room before
}

// hasStarted reports whether a task of a service has run as the service should now.
func hasStarted(s *api.Service, tasks []*api.Task) bool {
	return slices.ContainsFunc(tasks, func(t *api.Task) bool { return t.RunningAt != nil && isPresent(s, t) })
}

// awaitsFirstStart reports whether a service was started after a stop, and no task has run since.
func awaitsFirstStart(s *api.Service, tasks []*api.Task) bool {
	hasRunSince := func(t *api.Task) bool { return t.RunningAt != nil && t.RunningAt.Compare(s.StartedAt) >= 0 }
	return s.StartedAt != nil && !slices.ContainsFunc(tasks, hasRunSince)
}

// wasStable reports whether any earlier version of a service has worked. s may be nil.
func wasStable(s *api.Service) bool {
	return slices.ContainsFunc(s.GetVersionRecords(), func(r *api.VersionRecord) bool { return r.Outcome == api.VersionRecord_STABLE })
}

// showDependency says in the status of a held task what it waits for, where Docker's tools show it. It passes a NEW task on to the
// scheduler unless the dependency needs the room.
func showDependency(t *draft, need Unmet) {
	isNew, prepared := t.Status.State == api.TaskState_NEW, t.Status.State == api.TaskState_READY
	switch {
	case isNew && !need.NeedsRoom:
		t.Status.State, t.Status.Message, t.Status.Err = api.TaskState_PENDING, "created", ""
	case !isNew && !prepared: // the status says how far the scheduler or the engine is
	case need.Why != "":
		t.Status.Message, t.Status.Err = "waiting for another service", need.Why
	case t.Status.Err != "":
		t.Status.Message, t.Status.Err = "prepared", ""
	}
}
