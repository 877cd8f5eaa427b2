package reconcile

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// Service reconciles one service.
func Service(in Input) Result {
	// Stage 1: group the tasks by their slots, and find the current and the outdated ones.
	p := newPass(in)
	if in.Service != nil && p.rollout.hasLateCrash(in.Service, p.slots.all) {
		p.service.FailedCanary = servicespec.TaskDigest(&p.service.Spec.Task)
	}

	// Stages 2 to 6 change the drafts of the tasks and of the service.
	switch {
	case in.Service == nil:
		for _, s := range p.slots.all {
			s.vacate(p.clock)
		}
	case progress.IsStopped(in.Service):
		if t := p.runStopped(); t != nil {
			return t.result(in.Service)
		}
	case p.spec.isJob():
		p.runJob()
	default:
		if t := p.runService(); t != nil {
			// What happens to the tasks depends on the state of the rollout. So the drafts are dropped, and the next pass begins from there.
			result := t.result(in.Service)
			result.Service.FailedCanary = p.service.FailedCanary
			return result
		}
		p.updateVerdict()
	}

	// Stage 7: delete old history, set the timers, and compare the drafts with the input.
	return p.collector().collect(p.slots)
}

// runService reconciles a replicated or global service. It returns the transition of the rollout, or nil.
func (p *pass) runService() *transition {
	// Stage 2: end the handovers that are done, or no longer needed.
	p.guard.excuseDisplaced()
	p.handovers().settle(p.slots.all)

	// Stage 3: fill and vacate slots. The later stages see only those that have a task.
	// The tasks that show which spec was last rolled out must be read before they are removed.
	if overtaken := p.overtaking().decide(p.slots.all); overtaken != nil {
		return overtaken
	}
	slots := p.scale()

	// Stage 4: begin a rollout if tasks are outdated.
	if begun := p.beginning().decide(slots); begun != nil {
		return begun
	}
	if p.rollout.idle() {
		p.service.RolledOut = nil // only an unfinished rollout needs the earlier spec
	}
	// This must be seen before stage 5 restarts the task.
	if p.rollout.hasFailedCanary(slots) {
		p.service.FailedCanary = servicespec.TaskDigest(&p.service.Spec.Task)
	}

	// Stage 5: let each slot do what it can do alone.
	p.advance(slots)

	// Stage 6: take working tasks away, a few at a time. A drain is the most urgent reason for that, and rebalancing the least.
	p.drain(slots)
	if failed := p.continueRollout(slots); failed != nil {
		return failed
	}
	p.rebalance(slots)
	return nil
}

// runJob reconciles the run that goes on, ends it when no task is left that may complete, and begins the next one when that is due.
func (p *pass) runJob() {
	j := p.job()
	vacated, earlierRunHasEnded := j.clearEarlierRuns(p.slots.all)
	p.service.Homes = p.homes.remember(p.service.Homes, vacated, 0) // the next run needs the data of the last one

	switch {
	case !servicespec.JobRuns(&p.service):
		j.closeRun(p.slots.all, p.editor())
	case earlierRunHasEnded: // otherwise the run waits, because two runs never overlap
		// These are stages 2, 3 and 5. A job has no rollout, and its tasks are not moved while they work.
		p.handovers().settle(p.slots.all)
		slots := p.scale()
		p.advance(slots)
		if outcome, why := j.outcome(slots); outcome != api.JobRun_RUNNING {
			jobrun.End(&p.service, outcome, why, p.clock.now)
		}
	}
	p.wakeAt(followSchedule(&p.service, p.clock))
}

// scale gives the service the slots that it should have. It returns those that have a current task.
func (p *pass) scale() []*slot {
	editor := p.editor()
	if p.spec.isGlobal() {
		p.watchesNodes = true // any node may come to fit
		g := p.global()
		g.leaveNodes(p.slots.all, editor)
		editor.fill(p.slots, g.vacancies(p.slots))
		return p.slots.occupied()
	}
	plan := p.replicated().plan(p.slots)
	p.service.Homes = p.homes.remember(p.service.Homes, currentTasks(plan.vacate), plan.highestKept)
	for _, s := range plan.vacate {
		s.scaleAway(p.clock)
	}
	editor.fill(p.slots, plan.fill)
	return p.slots.occupied()
}

// advance decides about each slot, and carries that out.
func (p *pass) advance(slots []*slot) {
	decider, editor := p.decider(), p.editor()
	for _, s := range slots {
		if task.Parked(s.current.Task) {
			editor.renew(s)
		}
		p.homes.record(s.current)
		if decider.needsRetry(s) {
			editor.retry(s)
		}
		editor.apply(s, decider.decide(s))
		p.homes.explain(s)
	}
}

// drain begins handovers for the tasks on drained nodes whose turn it is.
func (p *pass) drain(slots []*slot) {
	for _, s := range p.drainer().due(slots) {
		p.editor().beginHandover(s, p.templates.successorOf(s.current), "")
	}
}

// continueRollout replaces the outdated tasks whose turn it is, and keeps the update status. It returns a transition if the rollout fails.
func (p *pass) continueRollout(slots []*slot) (failed *transition) {
	// A global task can be outdated after its rollout, if its node was paused or down. It follows at the usual pace, but without a status.
	p.catchesUp = p.rollout.idle() && slices.ContainsFunc(slots, (*slot).needsUpdate)
	if !p.rollout.active && !p.catchesUp {
		return nil
	}
	stoppedFirst := p.rollout.status.GetProgress().GetStoppedFirst()
	for _, turn := range p.turns().repeatStopFirst(slots) {
		p.editor().takeTurn(turn)
		stoppedFirst = cmp.Or(turn.stoppedFirst, stoppedFirst)
	}
	for _, s := range p.turns().strandedCanaries(slots) {
		p.editor().withdrawCanary(s)
	}

	// The judge looks at the new tasks before more slots get one.
	found := p.surveyor().survey(slots)
	review := p.judge().review(found)
	if review.failed != nil {
		return review.failed
	}
	p.follow(review)
	if !review.givesTurns || p.rollout.losesCanary(p.slots.all) {
		return nil
	}

	for _, turn := range p.turns().next(found) {
		p.editor().takeTurn(turn)
		stoppedFirst = cmp.Or(turn.stoppedFirst, stoppedFirst)
		found.progressedAt(p.clock.now)
	}
	if p.catchesUp {
		return nil
	}

	// The rollout is complete now, or it goes on, or it has missed its progress deadline.
	conclusion := p.judge().conclude(found, stoppedFirst)
	if conclusion.failed == nil {
		p.follow(conclusion)
	}
	return conclusion.failed
}

// rebalance moves one task to another node, if that is wanted and all else is calm.
func (p *pass) rebalance(slots []*slot) {
	if !p.service.Rebalancing && !p.spec.Rebalance {
		return
	}
	p.watchesNodes = true // any node may become a better place
	m := p.rebalancer().next(slots, p.service.Rebalancing)
	p.service.Rebalancing = m.stillAsked
	p.wakeAt(m.retryAt)
	if m.slot != nil {
		p.in.Balancer.Begin(m.slot.current.Task, m.to)
		p.editor().beginHandover(m.slot, p.templates.present(), m.to.ID)
	}
}

// Movable returns which tasks of a service may move now if somebody asks for that.
func Movable(in Input) Mobility {
	p := newPass(in)
	p.handovers().settle(p.slots.all)
	return p.rebalancer().mobility(p.slots.occupied())
}
