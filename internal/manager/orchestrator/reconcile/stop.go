package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// A stopped service keeps its slots. The task of each is replaced with a parked one, which stays NEW, so it holds no node and no address.
// It hands on what the slot knows, such as its home and which spec it has in a rollout that is held. Nothing is judged meanwhile.

// dependentsPoll is how often a service looks whether it may stop. The tasks of the services that depend on it cause no pass.
const dependentsPoll = 200 * time.Millisecond

const whyStopped = "the service is stopped"

// runStopped reconciles a stopped service or job. It returns the transition that begins a rollout, or nil.
func (p *pass) runStopped() *transition {
	if slices.ContainsFunc(p.in.Dependents, p.mayNeedService) {
		p.wakeAt(p.clock.now.Add(dependentsPoll))
		return nil
	}
	if p.spec.isJob() {
		p.stopJob()
		return nil
	}

	// The rollout must know the earlier spec before the last task with that spec is gone.
	slots := p.scale()
	if begun := p.beginning().decide(slots); begun != nil {
		return begun
	}

	editor := p.editor()
	for _, s := range slots {
		editor.park(s)
	}
	return nil
}

// mayNeedService reports whether a task of a dependent service has yet to stop. Nobody waits for a node that is down, or for an engine
// that hangs.
func (p *pass) mayNeedService(stored *api.Task) bool {
	t := p.classifier().draftOf(stored)
	return t.mayRun() && !isDown(t.node) && (task.Wanted(stored) || !p.clock.passed(p.clock.killedBy(t)))
}

// stopJob interrupts the run of a job. It continues after the start, unless it has a schedule, or a task that must not run twice.
func (p *pass) stopJob() {
	j, editor := p.job(), p.editor()
	vacated, _ := j.clearEarlierRuns(p.slots.all)
	p.service.Homes = p.homes.remember(p.service.Homes, vacated, 0)

	// The last task may have ended by itself while the job waited for its dependents.
	slots := p.slots.occupied()
	if outcome, why := j.outcome(slots); len(slots) > 0 && outcome != api.JobRun_RUNNING {
		jobrun.End(&p.service, outcome, why, p.clock.now)
	}

	isLost := func(s *slot) bool { return task.Live(s.current.Task) && p.spec.mustNotRepeat(s.current) }
	switch {
	case p.spec.Schedule != nil:
		jobrun.End(&p.service, api.JobRun_STOPPED, "", p.clock.now)
	case slices.ContainsFunc(slots, isLost):
		jobrun.End(&p.service, api.JobRun_FAILED, "the job was stopped, and its restart condition allows no second attempt", p.clock.now)
	}

	if !servicespec.JobRuns(&p.service) {
		j.closeRun(p.slots.all, editor)
		return
	}
	for _, s := range slots {
		editor.park(s)
	}
}

// park stops the tasks of a slot, and gives it a parked one. A task that has ended for good stays as it is.
func (e *editor) park(s *slot) {
	t := s.current
	s.stopAllBut(t, whyStopped, e.clock)

	switch {
	case t.SlotState.Final:
	case task.Ended(t.Task) && !e.spec.mayRestart(t):
		e.finish(t)
	case s.frozen: // the slot is filled when its node takes tasks again
		t.stop(whyStopped, e.clock)
		s.current = nil
	case !task.Parked(t.Task), t.outdated && !e.templates.keepsSpec(t): // an earlier spec would keep its secrets from being removed
		e.renew(s)
	}
}

// renew replaces the task of a slot at a stop or a start. The start gate parks the successor if the service is stopped. All deadlines count
// from the creation of a task, so a parked one cannot simply be started.
func (e *editor) renew(s *slot) {
	t := s.current
	next := e.templates.successorOf(t)
	state := e.inheritance(s, next)
	state.NextStart, state.Crashes = nil, 0                              // the backoff begins anew
	state.Replaces, state.Interrupted, state.ServedBefore = "", false, 0 // no update is to blame that the slot does not serve

	t.stop(whyStopped, e.clock)
	e.create(s, s.NodeID, next, state)
}
