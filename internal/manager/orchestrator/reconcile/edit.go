package reconcile

import (
	"cmp"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
)

// editor carries out what the stages have decided. It creates the drafts of new tasks, and hands the state of a slot on from task to task.
type editor struct {
	service   *api.Service
	spec      *serviceSpec
	rollout   *rollout
	templates *templates
	homes     *homes
	gate      startGate
	clock     clock
	nodes     nodes

	isAwaitedAsComplete func() bool
	runsEarlierSpec     func() bool
}

// apply carries out a decision about the current task of a slot.
func (e *editor) apply(s *slot, d decision) {
	t := s.current
	switch d.action {
	case actionNone:
	case actionWait:
		t.SlotState.Wait = d.wait
	case actionTryStart:
		e.gate.tryStart(s)
	case actionReplace:
		e.replace(s, e.templates.successorOf(t), d.why)
	case actionRestart:
		e.restart(s)
	case actionHandOver:
		e.beginHandover(s, e.templates.successorOf(t), "")
	case actionAbort:
		t.abort(d.why, e.clock)
	case actionFinish:
		e.finish(t)
	}
}

// takeTurn gives a slot the service's present spec.
func (e *editor) takeTurn(turn turn) {
	s := turn.slot
	if turn.repeats {
		// The successor was already told to start. It is replaced with one that waits until the incumbent has stopped.
		incumbent := s.incumbent()
		s.current.remove(e.clock)
		s.current = incumbent
	}
	switch t, next := s.current, e.templates.present(); turn.order {
	case stopsAtOnce:
		served := t.runs()
		e.replace(s, next, whyUpdated)
		if served {
			e.rollout.interrupt(s.current)
		}
	case preparesFirst:
		state := e.inheritance(s, next)
		t.Moves, state.Replaces = false, t.ID
		e.create(s, s.NodeID, next, state)
	case startsFirst:
		e.beginHandover(s, next, "")
	}
}

// withdrawCanary gives a slot the spec from before the rollout.
func (e *editor) withdrawCanary(s *slot) {
	const why = "another slot becomes the canary"
	var state api.SlotState
	e.homes.set(&state, e.homes.of(s.current))
	s.stopAllBut(nil, why, e.clock) // if its lost node returns, it must not be one more canary
	e.create(s, s.NodeID, e.templates.forAddedSlot(), state)
}

// fill gives a first task to each of some vacant slots, and adds those to the table that are not in it.
func (e *editor) fill(table *slotTable, vacant []task.Slot) {
	if len(vacant) == 0 || e.gate.isStopped {
		return
	}
	known, next := table.index(), e.templates.forAddedSlot()
	hasOthers := len(table.occupied()) > 0
	for _, at := range vacant {
		s := known[at]
		if s == nil {
			s = &slot{Slot: at}
			table.all = append(table.all, s)
		}
		var state api.SlotState
		e.homes.set(&state, rememberedHome(e.service.Homes, s.Number))
		// A slot that is added takes no part in the rollout. It begins with a result, so that it neither delays nor fails it.
		// But after a stop, there is nothing else to judge the update by.
		if e.rollout.active && !next.earlier && (hasOthers || e.service.Verdict == nil) {
			state.Verdict = &slotResult{Update: e.rollout.status.StartedAt}
		}
		e.create(s, s.NodeID, next, state)
	}
}

// replace stops the current task of a slot, and creates its successor. That is no restart: it uses no attempt, and adds no delay.
func (e *editor) replace(s *slot, next *template, why string) {
	t := s.current
	// Whatever the reason for the replacement is, such a job must not run a second time.
	if e.spec.mustNotRepeat(t) {
		t.abort(why, e.clock)
		return
	}
	state := e.inheritance(s, next)
	t.stop(why, e.clock)
	e.create(s, s.NodeID, next, state)
}

// restart creates the successor of a task that has ended. The successor is prepared during the restart delay.
func (e *editor) restart(s *slot) {
	t := s.current
	next := e.templates.forRestart(s)
	state := e.inheritance(s, next)
	e.spec.countAttempt(&state, t, next.spec.Restart)
	t.stop("", e.clock)
	e.create(s, s.NodeID, next, state)
}

// retry replaces the task of a slot with one that keeps the home, but none of the attempts, the delay or the result.
func (e *editor) retry(s *slot) {
	t, next := s.current, e.templates.present()
	inherited := e.inheritance(s, next)
	t.stop("the update was resumed", e.clock)
	e.create(s, s.NodeID, next, api.SlotState{
		Home: inherited.Home, HomeHostname: inherited.HomeHostname,
		MustStayUp: inherited.MustStayUp, Replaces: inherited.Replaces, Interrupted: inherited.Interrupted,
	})
}

// beginHandover creates a successor for the running task of a slot. Only rebalancing names a target node.
func (e *editor) beginHandover(s *slot, next *template, target string) {
	t := s.current
	t.Moves, t.SlotState.Wait = target != "", api.SlotState_NOTHING
	e.create(s, cmp.Or(target, s.NodeID), next, e.inheritance(s, next))
}

// finish records that a task has ended for good. It gets SwarmKit's desired state, since tools take all others for busy.
func (e *editor) finish(t *draft) {
	t.SlotState.Final, t.SlotState.Wait = true, api.SlotState_NOTHING
	if e.spec.isJob() && task.Complete(t.Task) {
		t.DesiredState = max(t.DesiredState, api.TaskState_COMPLETE)
	} else {
		t.DesiredState = api.TaskState_SHUTDOWN
	}
}

// create gives a slot a new current task, which starts as soon as it may. An empty nodeID leaves the choice to the scheduler.
func (e *editor) create(s *slot, nodeID string, from *template, state api.SlotState) {
	state.Exclusive = e.spec.exclusive()
	now := e.clock.timestamp()
	t := &draft{node: e.nodes.Node(nodeID), outdated: from.earlier, Task: &api.Task{
		Meta:      api.Meta{CreatedAt: now},
		ServiceID: e.service.ID, ServiceAnnotations: e.service.Spec.Annotations, Slot: s.Number, NodeID: nodeID,
		Spec: from.spec, SpecVersion: from.version, Endpoint: from.endpoint, SlotState: &state,
		DesiredState: api.TaskState_READY, Status: api.TaskStatus{State: api.TaskState_NEW, Timestamp: now},
	}}
	t.lacksSuccessor = t.outdated && s.rejects(&e.service.Spec.Task)
	if e.spec.isJob() {
		t.JobIteration = e.service.JobStatus.GetJobIteration()
	}
	s.tasks, s.current = slices.Insert(s.tasks, 0, t), t
	s.linkOriginal()
	e.gate.tryStart(s)
}

// inheritance returns the state that the current task of a slot hands on to a successor that is made from a template.
func (e *editor) inheritance(s *slot, next *template) api.SlotState {
	t := s.current
	var state api.SlotState
	e.homes.set(&state, e.homes.of(t))

	state.Interrupted = e.rollout.isInterrupted(t) && !e.rollout.idle()
	if state.Interrupted {
		state.ServedBefore = t.SlotState.ServedBefore
	}

	// A new spec gets a fresh start, on the same data.
	if t.outdated && !next.earlier {
		if e.replacesServer(t) && !e.isMeantToEnd(s) {
			state.MustStayUp = types.DurationProto(e.rollout.failureWindow())
		}
		return state
	}

	// With the same spec, the slot keeps its record, so that moving it is no way around the restart policy.
	old := t.SlotState
	state.Attempts, state.Restarts, state.NextStart = old.Attempts, old.Restarts, old.NextStart
	state.Verdict = e.rollout.trialOf(t).first
	if s.hungPredecessor(e.clock) == nil {
		state.Replaces = old.Replaces
	}
	if !e.clock.wasStable(t) {
		state.Crashes = old.Crashes
	}
	if e.clock.uptime(t) <= duration(old.MustStayUp) && !e.isMeantToEnd(s) { // the new spec has not shown yet that it stays up
		state.MustStayUp = old.MustStayUp
	}
	return state
}

// replacesServer reports whether the task that gets the new spec after t fails if it exits with 0 in the monitor period. With the restart
// condition any, that goes for every task. With the others, only the slot's past tells a server from a program that runs to an end.
func (e *editor) replacesServer(t *draft) bool {
	isRestarted := e.spec.Task.Restart.GetCondition() == api.RestartPolicy_ANY
	if isRestarted || e.spec.isJob() {
		return false
	}
	// A program that fails halfway through its work, again and again, has not stayed up.
	isSteady := t.SlotState.Crashes == 0 || e.clock.wasStable(t)
	hasStayedUp := task.Running(t.Task) && isSteady && e.clock.uptime(t) >= e.rollout.failureWindow()
	// A version that has failed hands the record on, so that the next bad version fails too.
	replacedServer := t.SlotState.MustStayUp != nil && !t.hasDoneItsWork()
	return (hasStayedUp || replacedServer) && !e.isAwaitedAsComplete()
}

// isMeantToEnd reports whether a slot that has failed by exiting with 0 no longer counts as a server's. The task that had stayed up may
// have been a slow run of a one-shot service, and then every later update would fail.
func (e *editor) isMeantToEnd(s *slot) bool {
	if !task.ExitedTooSoon(s.current.Task) {
		return false
	}

	// While an old task runs, the failure is what keeps the update from stopping that one, too.
	_, hasHealthCheck := task.UnhealthyAfter(&e.spec.Task)
	if hasHealthCheck || len(e.spec.Endpoint.GetPorts()) > 0 || e.runsEarlierSpec() {
		return false
	}

	// Servers seldom have the restart condition none. With on-failure, it takes a second exit in a row.
	exitedTwice := len(s.tasks) > 1 && task.ExitedTooSoon(s.tasks[1].Task)
	return exitedTwice || e.spec.Task.Restart.GetCondition() == api.RestartPolicy_NONE
}
