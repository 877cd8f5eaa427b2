package reconcile

import (
	"sync"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
)

// pass is what one call of Service carries from stage to stage. No stage sees it: each gets its own input from a method in stages.go.
type pass struct {
	in Input

	// These facts stay the same throughout the pass.
	spec  *serviceSpec
	homes *homes
	clock clock

	// These follow from the update status. readRollout makes them again when the judge has changed that.
	rollout   *rollout
	templates *templates
	outages   *outages
	evictions *evictions
	guard     *guard

	// These are the drafts that the stages change. The service is empty if it was removed.
	service api.Service
	slots   *slotTable

	// Few passes need these, so they are computed on first use.
	unsupported     func() string
	hasStarted      func() bool
	slotsOn         func() map[string]int
	otherMode       func() []*draft
	runsEarlierSpec func() bool

	awaitsFirstStart func() bool

	// The stages leave these for the collector.
	wakeTimes    []time.Time
	watchesNodes bool
	catchesUp    bool // outdated tasks are replaced without an update status
}

// newPass reads the input, and classifies its tasks.
func newPass(in Input) *pass {
	p := &pass{
		in:    in,
		spec:  newServiceSpec(in.Service),
		clock: clock{now: in.Now, leaderSince: in.LeaderSince, distrusted: in.ClockDistrusted, confirmed: in.Confirmed},
	}
	if in.Service != nil {
		p.service = *in.Service
	}
	p.homes = newHomes(p.spec, in.Cluster)
	p.readRollout()
	p.slots = p.classifier().classify(in.Tasks, in.Namesakes)
	p.readSlots()

	p.unsupported = sync.OnceValue(func() string { return in.Cluster.Unsupported(in.Service) })
	p.hasStarted = sync.OnceValue(func() bool { return hasStarted(in.Service, in.Tasks) })
	p.awaitsFirstStart = sync.OnceValue(func() bool { return awaitsFirstStart(in.Service, in.Tasks) })
	p.slotsOn = sync.OnceValue(p.slots.countByNode)
	p.otherMode = sync.OnceValue(func() []*draft { return tasksWithOtherEndpointMode(p.spec, p.slots.all) })
	p.runsEarlierSpec = sync.OnceValue(p.slots.runsEarlierSpec)
	return p
}

// readRollout derives the rollout from the draft of the service, and the facts that depend on it.
func (p *pass) readRollout() {
	cluster := p.in.Cluster
	p.rollout = newRollout(&p.service, p.spec, p.in.Dependency, p.clock)
	p.templates = newTemplates(p.in.Service, p.in.Tasks, p.rollout, cluster, p.onlyOldSpecFits)
	p.outages = newOutages(p.spec, p.rollout, p.homes, p.clock, p.in.Tasks, cluster)
	p.evictions = &evictions{spec: p.spec, rollout: p.rollout, homes: p.homes, clock: p.clock, cluster: cluster}
}

// readSlots completes the facts that depend on both the rollout and the classified slots.
func (p *pass) readSlots() {
	p.templates.isStable = sync.OnceValue(p.isStable)
	p.guard = &guard{spec: p.spec, rollout: p.rollout, homes: p.homes, slots: p.slots, successorFits: p.successorFits}
}

// successorFits asks the balancer, and asks again later if the answer is no.
func (p *pass) successorFits(old *draft) bool {
	fits := p.in.Balancer.SuccessorFits(p.in.Service, old.Task, p.clock.now)
	if !fits {
		p.wakeAt(p.clock.now.Add(roomPoll))
	}
	return fits
}

// onlyOldSpecFits asks the balancer about a task of a replicated service.
func (p *pass) onlyOldSpecFits(old *draft) bool {
	return p.spec.GetReplicated() != nil && p.in.Balancer.OnlyOldSpecFits(p.in.Service, old.Task, p.clock.now)
}

// follow gives the service the status that the judge has ruled. The rest of the pass sees the rollout in that state.
func (p *pass) follow(r ruling) {
	p.service.UpdateStatus = r.status
	if r.completed {
		p.service.RolledOut = nil
		if progress.HadFailedCanary(&p.service) { // a person has promoted it nevertheless
			p.service.FailedCanary = nil
		}
	}
	p.wakeAt(r.wakeAt)
	p.readRollout()
	p.readSlots()
}

// wakeAt asks for another pass at a time. The zero time asks for none.
func (p *pass) wakeAt(at time.Time) { p.wakeTimes = append(p.wakeTimes, at) }
