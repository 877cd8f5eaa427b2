package orchestrator

import (
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator/placement"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state/store"
)

// A large service rests between two passes, in proportion to its size. Otherwise the reports of its tasks would keep the reconciler busy.
const (
	largeService = 1000 // tasks
	restPerTask  = 50 * time.Microsecond
)

// While a service only waits for many new tasks to start, a pass has nothing to do but to judge its version in the end. So their progress
// is looked at less often. Any other change, such as a failure, is looked at as usual.
const (
	manyStarting    = 100 // tasks
	patiencePerTask = 5 * time.Millisecond
	maxPatience     = 3 * time.Second
)

// agenda knows which services must be reconciled, and when.
type agenda struct {
	// The two queues take turns, so that a change need not wait for a pass over all services.
	changed, sweep queue
	sweepsNext     bool

	due          map[string]time.Time
	restsUntil   map[string]time.Time
	patientUntil map[string]time.Time
	watchNodes   map[string]bool // services that any node concerns
}

func newAgenda() *agenda {
	return &agenda{
		due: map[string]time.Time{}, restsUntil: map[string]time.Time{}, patientUntil: map[string]time.Time{}, watchNodes: map[string]bool{},
	}
}

// next takes the service whose turn it is.
func (a *agenda) next() (id string, ok bool) {
	a.sweepsNext = !a.sweepsNext
	if a.changed.empty() || a.sweepsNext && !a.sweep.empty() {
		return a.sweep.take()
	}
	return a.changed.take()
}

func (a *agenda) reconciled(id string, in reconcile.Input, r reconcile.Result) {
	delete(a.due, id)
	if !r.Next.IsZero() {
		a.due[id] = r.Next
	}
	delete(a.watchNodes, id)
	if r.WatchesNodes {
		a.watchNodes[id] = true
	}

	delete(a.restsUntil, id)
	if tasks := len(in.Tasks); tasks > largeService {
		a.restsUntil[id] = in.Now.Add(time.Duration(tasks) * restPerTask)
	}
	delete(a.patientUntil, id)
	if starting := onlyStarting(in.Service, in.Tasks); starting > manyStarting {
		a.patientUntil[id] = in.Now.Add(min(maxPatience, time.Duration(starting)*patiencePerTask))
	}
}

// onlyStarting returns how many tasks of a replicated service are on their way to running. It returns 0 if one task may wait for another.
func onlyStarting(s *api.Service, tasks []*api.Task) (starting int) {
	if s == nil || s.Spec.GetReplicated() == nil || progress.IsUnfinished(s.UpdateStatus) {
		return 0
	}

	var live uint64
	for _, t := range tasks {
		if t.Status.State > api.TaskState_RUNNING {
			continue
		}
		live++
		if t.DesiredState != api.TaskState_RUNNING || live > progress.WantedSlots(s) {
			return 0
		}
		if t.Status.State < api.TaskState_RUNNING {
			starting++
		}
	}
	return starting
}

// dueBy makes sure that a service is reconciled no later than at some time.
func (a *agenda) dueBy(id string, at time.Time) {
	if due, ok := a.due[id]; !ok || at.Before(due) {
		a.due[id] = at
	}
}

// pause returns the time until there is work, or 0 if there is none. It is at most a minute: timers stand still while a machine sleeps, and
// do not know when its clock is set.
func (a *agenda) pause(now time.Time) time.Duration {
	switch {
	case !a.changed.empty() || !a.sweep.empty():
		return retry
	case len(a.due) == 0:
		return 0
	}
	pause := time.Minute
	for _, at := range a.due {
		pause = min(pause, at.Sub(now))
	}
	return max(pause, retry)
}

// observe queues the services that changes concern, and those that are due.
func (a *agenda) observe(tx store.ReadTx, c leader.Changes, now time.Time) {
	found := concernedBy(tx, c, a.patientUntil)
	if found.nodes {
		maps.Copy(found.services, a.watchNodes)
	}
	for id := range found.ofTasks {
		a.dueBy(id, a.restsUntil[id])
	}
	for id := range found.advancing {
		a.dueBy(id, slices.MaxFunc([]time.Time{a.restsUntil[id], a.patientUntil[id]}, time.Time.Compare))
	}
	for id, at := range a.due {
		if !at.After(now) {
			found.services[id] = true
			delete(a.due, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(found.services)) {
		a.changed.add(id)
	}
	if !found.all {
		return
	}
	for s := range store.Services.After(tx, "") {
		a.sweep.add(s.GetID())
	}
	for t := range placement.Tasks(tx) { // also those whose service is gone
		a.sweep.add(t.ServiceID)
	}
}

// queue is a FIFO queue of IDs, each at most once.
type queue struct {
	order []string
	has   map[string]bool
}

func (q *queue) empty() bool { return len(q.order) == 0 }

func (q *queue) add(id string) {
	if q.empty() {
		q.order, q.has = nil, map[string]bool{}
	}
	if id != "" && !q.has[id] {
		q.order, q.has[id] = append(q.order, id), true
	}
}

func (q *queue) take() (id string, ok bool) {
	if q.empty() {
		return "", false
	}
	id, q.order = q.order[0], q.order[1:]
	delete(q.has, id)
	return id, true
}
