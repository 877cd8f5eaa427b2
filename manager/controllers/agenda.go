package controllers

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/task"
	"holdfast/manager/controllers/internal/placement"
	"holdfast/manager/controllers/internal/reconcile"
	"holdfast/manager/leader"
	"holdfast/manager/state/store"
)

// A large service rests between two passes, in proportion to its size. Otherwise the reports of its tasks would keep the reconciler busy.
const (
	largeService = 1000 // tasks
	restPerTask  = 50 * time.Microsecond
)

// agenda knows which services must be reconciled, and when.
type agenda struct {
	// The two queues take turns, so that a change need not wait for a pass over all services.
	changed, sweep queue
	sweepsNext     bool

	due        map[string]time.Time
	restsUntil map[string]time.Time
	watchNodes map[string]bool // services that any node concerns
}

func newAgenda() *agenda {
	return &agenda{due: map[string]time.Time{}, restsUntil: map[string]time.Time{}, watchNodes: map[string]bool{}}
}

// next takes the service whose turn it is.
func (a *agenda) next() (id string, ok bool) {
	a.sweepsNext = !a.sweepsNext
	if a.changed.empty() || a.sweepsNext && !a.sweep.empty() {
		return a.sweep.take()
	}
	return a.changed.take()
}

func (a *agenda) reconciled(id string, tasks int, r reconcile.Result, now time.Time) {
	delete(a.due, id)
	if !r.Next.IsZero() {
		a.due[id] = r.Next
	}
	delete(a.watchNodes, id)
	if r.WatchesNodes {
		a.watchNodes[id] = true
	}
	delete(a.restsUntil, id)
	if tasks > largeService {
		a.restsUntil[id] = now.Add(time.Duration(tasks) * restPerTask)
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
	found := concernedBy(tx, c)
	if found.nodes {
		maps.Copy(found.services, a.watchNodes)
	}
	for id := range found.ofTasks {
		at := a.restsUntil[id]
		if due, ok := a.due[id]; !ok || at.Before(due) {
			a.due[id] = at
		}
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

// concerned is what some changes concern.
type concerned struct {
	all      bool
	nodes    bool              // a node has changed
	services map[string]bool   // IDs
	ofTasks  map[string]bool   // IDs of services whose tasks, or the nodes of those, have changed
	names    map[string]bool   // of both
	stacks   map[string]string // by the IDs in ofTasks, if the tasks have local volumes
}

func concernedBy(tx store.ReadTx, c leader.Changes) concerned {
	found := concerned{
		all: c.All, services: map[string]bool{}, ofTasks: map[string]bool{}, names: map[string]bool{}, stacks: map[string]string{},
	}
	for _, change := range c.Objects {
		switch o := change.Object().(type) {
		case *api.Service:
			found.services[o.ID], found.names[o.Spec.Annotations.Name] = true, true
		case *api.Task:
			found.addTask(o)
		case *api.Node:
			old, _ := change.Old.(*api.Node)
			found.addNode(tx, old, o, change.New == nil)
		case *api.Volume:
			if o.Spec.Availability == api.VolumeSpec_DRAIN {
				for _, t := range find(tx, store.Tasks, store.ByField("volume", o.ID)) {
					found.addTask(t)
				}
			}
		case *api.Cluster:
			old, _ := change.Old.(*api.Cluster)
			found.all = found.all || old == nil || old.Format != o.Format || !old.Spec.Equal(&o.Spec)
		}
	}
	for name := range found.names {
		found.addServices(tx, store.ByDependency(name))
		found.addServices(tx, store.ByName(name)) // such a service may wait for the tasks of a removed one
	}
	for id, stack := range found.stacks {
		if store.Services.Version(tx, id) == 0 { // see view.formerUsers
			found.addServices(tx, store.ByStack(stack))
		}
	}
	return found
}

// addServices adds the services that have a value in an index, without decoding them.
func (c *concerned) addServices(tx store.ReadTx, by store.By) {
	ids, err := store.Services.Versions(tx, by)
	if err != nil { // impossible: services have these indexes
		panic(fmt.Sprintf("controllers: %v", err))
	}
	for id := range ids {
		c.ofTasks[id] = true
	}
}

func (c *concerned) addTask(t *api.Task) {
	if t.ServiceID != "" {
		c.ofTasks[t.ServiceID], c.names[t.ServiceAnnotations.Name] = true, true
	}
	if stack := t.ServiceAnnotations.Labels[store.StackLabel]; stack != "" && task.HasLocalVolume(&t.Spec) {
		c.stacks[t.ServiceID] = stack
	}
}

func (c *concerned) addNode(tx store.ReadTx, old, n *api.Node, removed bool) {
	updated := old != nil && !removed
	if !kinds.IsWorker(n) { // the address of a manager decides about node.role of the engine beside it
		c.all = c.all || !updated || old.ManagerStatus.GetAddr() != n.ManagerStatus.GetAddr()
		return
	}
	if updated && sameForTasks(old, n) {
		return
	}
	c.nodes = true
	for _, t := range find(tx, store.Tasks, store.ByNodeID(n.ID)) {
		c.addTask(t)
	}
}

// sameForTasks reports whether two versions of a node differ only in what the reconciler does not read, such as addresses in networks.
func sameForTasks(a, b *api.Node) bool {
	return a != nil && b != nil && a.Status.Equal(&b.Status) && a.Spec.Equal(&b.Spec) && a.Description.Equal(b.Description)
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
