package orchestrator

import (
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/manager/rules/nodecache"
	"holdfast/internal/manager/rules/quota"
	"holdfast/manager/state/store"
)

// The limits of one run. They bound how long a small service waits for large ones.
const (
	maxReads = 5000 // services and tasks, after which no further service is reconciled
	maxSteps = 2000 // changed slots, which the plans share
	minShare = 16   // changed slots of each plan, however many plans there are
)

// Services keeps the wanted number of tasks for each service. It implements leader.Task, for one term.
type Services struct {
	Store     Store
	ClusterID string
	Clock     func() time.Time
	// Distrusts reports whether a time from Clock may be wrong. No task is orphaned then, and no scheduled job runs. It may be nil.
	// Replace the task with a new one when its answer changes.
	Distrusts func(time.Time) bool
	// Confirmed is dispatcher.Leader.Confirmed. Rollouts trust the stored states of tasks only as far as it goes. If it is nil, these
	// count as confirmed.
	Confirmed func(nodeID string) time.Time

	since    time.Time // the first run
	agenda   *agenda
	plans    map[string]*plan // results that are not written completely, by service
	backlog  backlog
	detached detached
	nodes    *nodecache.Cache

	unrecorded []string // see recordVolumes
}

// Name implements leader.Task.
func (*Services) Name() string { return "run services" }

// Kinds implements leader.Task.
func (*Services) Kinds() []holdfast.Kind {
	return []holdfast.Kind{
		holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_CLUSTER, holdfast.Kind_KIND_VOLUME,
		holdfast.Kind_KIND_LOCAL_VOLUME,
	}
}

// Signal implements leader.Task.
func (*Services) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (s *Services) Run(ctx context.Context, c leader.Changes) (time.Duration, error) {
	tx, now := s.Store.Root(), s.Clock()
	if _, on := enabled(tx, s.ClusterID); !on {
		*s = Services{Store: s.Store, ClusterID: s.ClusterID, Clock: s.Clock, Distrusts: s.Distrusts, Confirmed: s.Confirmed}
		return 0, nil
	}
	if s.agenda == nil {
		s.since, s.agenda, s.plans = now, newAgenda(), map[string]*plan{}
		s.detached = detached{orphanedAt: map[string]time.Time{}}
		s.nodes = &nodecache.Cache{}
		c.All = true
	}
	s.agenda.observe(tx, c, now)
	distrusted := s.Distrusts != nil && s.Distrusts(now)
	if err := s.reconcile(tx, now, distrusted); err != nil {
		return 0, err
	}
	if err := s.write(ctx); err != nil {
		clear(s.plans) // the next run is a full pass
		return 0, err
	}
	pause, err := s.detached.remove(ctx, s.Store, c, now, distrusted)
	if err != nil {
		return 0, err
	}
	if len(s.plans) > 0 || !s.backlog.empty() {
		return retry, nil
	}
	return sooner(pause, s.agenda.pause(s.Clock())), nil
}

// reconcile makes plans for the services whose turn it is.
func (s *Services) reconcile(tx store.ReadTx, now time.Time, distrusted bool) error {
	v, err := newView(tx)
	if err != nil {
		return err
	}
	v.decoded = s.nodes
	history := quota.History(tx)
	planFor := func(id string) (p *plan, reads int) {
		in := v.input(id, now)
		in.HistoryLimit, in.LeaderSince, in.ClockDistrusted, in.Confirmed = history, s.since, distrusted, s.Confirmed
		result := reconcile.Service(in)
		s.agenda.reconciled(id, in, result)
		s.unrecorded = append(s.unrecorded, v.unrecorded(in.Service, in.Tasks)...)
		p = &plan{Result: result, id: id, view: v, service: in.Service, large: len(result.Slots) > largePlan}
		return p, 1 + len(in.Tasks) + len(result.Slots)
	}
	s.planBacklog(planFor)
	s.planAgenda(tx, planFor)
	return nil
}

// planner makes the plan for a service, and says how much work that was, in the unit of maxReads.
type planner func(id string) (p *plan, reads int)

// planBacklog makes plans for the services that have waited for room. They have a limit of their own, so that they delay no others.
func (s *Services) planBacklog(planFor planner) {
	for total := 0; total < maxReads && !s.backlog.empty() && hasRoomForLarge(s.plans); {
		p, reads := planFor(s.backlog.take())
		s.plans[p.id], total = p, total+reads
	}
}

// planAgenda makes plans for the services on the agenda. A large plan is dropped if it would have to wait.
func (s *Services) planAgenda(tx store.ReadTx, planFor planner) {
	for total := 0; total < maxReads; {
		id, ok := s.agenda.next()
		if !ok {
			return
		}
		version := store.Services.Version(tx, id)
		// A large plan is written in parts. To make it again after each part would take quadratic time.
		if p := s.plans[id]; p != nil && p.version() == version {
			p.again = true
			continue
		}
		if s.backlog.has(id, version) {
			continue
		}
		delete(s.plans, id)
		p, reads := planFor(id)
		total += reads
		if mustWait := p.large && (!s.backlog.empty() || !hasRoomForLarge(s.plans)); mustWait {
			s.backlog.add(id, version)
			continue
		}
		s.backlog.remove(id)
		s.plans[id] = p
	}
}

// write writes a share of each plan, and forgets those that are done.
func (s *Services) write(ctx context.Context) error {
	unrecorded := s.unrecorded
	s.unrecorded = nil
	if err := recordVolumes(ctx, s.Store, unrecorded); err != nil {
		return err
	}

	ids := slices.Sorted(maps.Keys(s.plans))
	var steps []step
	for _, id := range ids {
		steps = append(steps, s.plans[id].take(max(minShare, maxSteps/len(ids)))...)
	}
	if err := writeSteps(ctx, s.Store, steps); err != nil {
		return err
	}
	for _, id := range ids {
		if p := s.plans[id]; p.done() {
			delete(s.plans, id)
			if p.again || p.skipped {
				s.agenda.changed.add(id)
			}
		}
	}
	return nil
}
