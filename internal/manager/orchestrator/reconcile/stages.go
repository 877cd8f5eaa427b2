package reconcile

import (
	"slices"
	"sync"

	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// Each method here makes the input of one stage, and so shows what that stage can see.

func (p *pass) classifier() classifier {
	return classifier{
		service: p.in.Service, spec: p.spec, homes: p.homes, clock: p.clock, cluster: p.in.Cluster,
	}
}

func (p *pass) handovers() handovers {
	hasStayedUp := func(t *draft) bool { return p.rollout.trialOf(t).hasStayedUp }
	pastFirstBatch := sync.OnceValue(func() bool { return slices.ContainsFunc(currentTasks(p.slots.occupied()), hasStayedUp) })
	return handovers{
		spec: p.spec, rollout: p.rollout, templates: p.templates, homes: p.homes, outages: p.outages, evictions: p.evictions, clock: p.clock,
		guard: p.guard, pastFirstBatch: pastFirstBatch,
	}
}

func (p *pass) replicated() replicated {
	maxSlots := func() int { return count(p.in.Cluster.MaxSlots(p.in.Service)) }
	return replicated{
		homeOf: p.homes.of, spec: p.spec, rollout: p.rollout, hasHomes: p.homes.enabled, homes: p.service.Homes,
		maxSlots: maxSlots, clock: p.clock,
	}
}

func (p *pass) global() global {
	runBegan := store.Time(p.service.JobStatus.GetLastExecution())
	return global{
		spec: p.spec, rollout: p.rollout, templates: p.templates, evictions: p.evictions, runBegan: runBegan,
		clock: p.clock, cluster: p.in.Cluster,
	}
}

func (p *pass) job() job {
	return job{service: p.in.Service, spec: p.spec, outages: p.outages, clock: p.clock}
}

func (p *pass) overtaking() overtaking {
	s := p.in.Service
	return overtaking{service: s, rollout: p.rollout, monitor: progress.Monitor(s), cluster: p.in.Cluster, clock: p.clock}
}

func (p *pass) beginning() beginning {
	return beginning{rollout: p.rollout, rolledOut: p.service.RolledOut, verdict: p.service.Verdict, clock: p.clock}
}

func (p *pass) decider() decider {
	return decider{
		spec: p.spec, rollout: p.rollout, templates: p.templates, homes: p.homes, outages: p.outages, evictions: p.evictions, clock: p.clock,
	}
}

func (p *pass) drainer() drainer {
	return drainer{rollout: p.rollout, evictions: p.evictions, clock: p.clock}
}

func (p *pass) surveyor() surveyor {
	return surveyor{
		rollout: p.rollout, homes: p.homes, dependency: p.in.Dependency, clock: p.clock, nodes: p.in.Cluster,
		verdict: p.service.Verdict, isConfirmed: p.isConfirmed,
	}
}

func (p *pass) judge() judge {
	return judge{service: &p.service, tasks: p.in.Tasks, rollout: p.rollout, clock: p.clock, nodes: p.in.Cluster}
}

func (p *pass) turns() turns {
	fitsInstead := func(t, other *draft) bool {
		return p.in.Balancer.FitsInstead(p.in.Service, t.Task, other.Task, p.clock.now)
	}
	return turns{
		spec: p.spec, rollout: p.rollout, dependency: p.in.Dependency, homes: p.homes, writers: p.writers(), fitsInstead: fitsInstead,
		templates: p.templates, guard: p.guard, nodes: p.in.Cluster,
	}
}

func (p *pass) rebalancer() rebalancer {
	return rebalancer{
		service: p.in.Service, spec: p.spec, rollout: p.rollout, homes: p.homes, outages: p.outages,
		evictions: p.evictions, balancer: p.in.Balancer, clock: p.clock, nodes: p.in.Cluster,
	}
}

func (p *pass) collector() collector {
	removed := p.in.Service == nil
	return collector{
		stored: p.in.Service, service: &p.service, wakeTimes: p.wakeTimes, watchesNodes: p.watchesNodes,
		history: history{spec: p.spec, rollout: p.rollout, limit: p.in.HistoryLimit, serviceRemoved: removed, clock: p.clock},
		timers: timers{
			spec: p.spec, rollout: p.rollout, outages: p.outages, serviceRemoved: removed, catchesUp: p.catchesUp, clock: p.clock,
		},
	}
}

func (p *pass) editor() *editor {
	return &editor{
		service: p.in.Service, spec: p.spec, rollout: p.rollout, templates: p.templates, homes: p.homes,
		gate: p.startGate(), clock: p.clock, nodes: p.in.Cluster,
		isAwaitedAsComplete: func() bool { return p.in.Cluster.IsAwaitedAsComplete(p.in.Service) },
		runsEarlierSpec:     p.runsEarlierSpec,
	}
}

func (p *pass) writers() writers { return writers{spec: p.spec, slotsOn: p.slotsOn} }

func (p *pass) startGate() startGate {
	return startGate{
		spec: p.spec, rollout: p.rollout, outages: p.outages, dependency: p.in.Dependency, namesakes: p.slots.namesakes,
		guard: p.guard, wasStable: wasStable(p.in.Service), unsupported: p.unsupported, hasStarted: p.hasStarted, otherMode: p.otherMode,
		writers: p.writers(), rival: p.in.Cluster.Rival, clock: p.clock,
		isStopped: progress.IsStopped(p.in.Service), awaitsFirstStart: p.awaitsFirstStart,
	}
}
