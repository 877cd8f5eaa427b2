package controllers

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/controllers/internal/placement"
	"holdfast/manager/leader"
	"holdfast/manager/state/store"
)

// Services keeps the wanted number of tasks for each service. It implements leader.Task.
type Services struct {
	Store     Store
	ClusterID string
	Clock     func() time.Time

	due      map[string]time.Time // services that must be looked at again, though nothing happens
	detached map[string]bool      // tasks of containers that were attached to a network, and have ended without leaving it
}

// Name implements leader.Task.
func (*Services) Name() string { return "run services" }

// Kinds implements leader.Task.
func (*Services) Kinds() []holdfast.Kind {
	return []holdfast.Kind{holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_CLUSTER}
}

// Signal implements leader.Task.
func (*Services) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (s *Services) Run(ctx context.Context, c leader.Changes) (time.Duration, error) {
	tx, now := s.Store.Root(), s.Clock()
	cluster, on := enabled(tx, s.ClusterID)
	if !on {
		s.due, s.detached = nil, nil
		return 0, nil
	}
	ids, err := s.concerned(tx, c, now)
	if err != nil {
		return 0, err
	}
	if s.due == nil {
		s.due = map[string]time.Time{}
	}
	edits, err := s.detach(tx, c)
	if err != nil {
		return 0, err
	}
	managers, err := placement.ManagersOf(tx)
	if err != nil {
		return 0, err
	}
	nodes, most := map[string]*api.Node{}, sync.OnceValue(func() bool { return mostDown(tx, now) })
	dependencies, balance := newDependencies(tx, nodes), placement.NewBalance(tx)
	for _, id := range ids {
		p := plan{
			tx: tx, managers: managers, nodes: nodes, mostDown: most, dependencies: dependencies, balance: balance,
			service: store.Services.Get(tx, id), now: now, keep: int(cluster.Spec.Orchestration.TaskHistoryRetentionLimit),
		}
		if p.tasks, err = store.Tasks.FindAll(tx, store.ByServiceID(id)); err != nil {
			return 0, err
		}
		p.make()
		for _, e := range p.edits {
			e.check = p.current
			edits = append(edits, e)
		}
		if delete(s.due, id); !p.again.IsZero() {
			s.due[id] = p.again
		}
	}
	if stale, err := write(ctx, s.Store, "", edits); stale {
		for _, id := range ids {
			s.due[id] = now
		}
		return retry, nil
	} else if err != nil {
		return 0, err
	}
	return s.next(now), nil
}

// detach plans to remove the tasks of containers that were attached to a network, and have ended without leaving it.
func (s *Services) detach(tx store.ReadTx, c leader.Changes) (edits []edit, err error) {
	var tasks []*api.Task
	if c.All || s.detached == nil {
		s.detached = map[string]bool{}
		tasks, err = store.Tasks.FindAll(tx, store.ByRuntime("attachment"))
	}
	for _, change := range c.Objects {
		if t, ok := change.New.(*api.Task); ok && t.Spec.GetAttachment() != nil {
			tasks = append(tasks, t)
		}
	}
	for _, t := range tasks {
		if ended(t) && t.ServiceID == "" {
			s.detached[t.ID] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.detached)) {
		if t := store.Tasks.Get(tx, id); t != nil {
			edits = append(edits, edit{old: t})
		} else {
			delete(s.detached, id)
		}
	}
	return edits, err
}

// next returns the time until a service is due, or 0. It is at most a minute: timers stand still while a machine sleeps, and do not know
// when its clock is set.
func (s *Services) next(now time.Time) (again time.Duration) {
	for _, at := range s.due {
		if left := max(at.Sub(now), retry); again == 0 || left < again {
			again = left
		}
	}
	return min(again, time.Minute)
}

// concerned returns the IDs of the services that changes concern, or that are due.
func (s *Services) concerned(tx store.ReadTx, c leader.Changes, now time.Time) ([]string, error) {
	ids, names, all := map[string]bool{}, map[string]bool{}, c.All
	for id, at := range s.due {
		if !at.After(now) {
			ids[id] = true
		}
	}
	for _, change := range c.Objects {
		switch o := change.Object().(type) {
		case *api.Service:
			ids[o.ID], names[o.Spec.Annotations.Name] = true, true
		case *api.Task:
			if o.ServiceID != "" {
				ids[o.ServiceID], names[o.ServiceAnnotations.Name] = true, true
			}
		case *api.Node, *api.Cluster: // they concern many services, and change rarely
			all = true
		}
	}
	for name := range names {
		dependents, err := store.Services.FindAll(tx, store.ByDependency(name))
		if err != nil {
			return nil, err
		}
		for _, o := range dependents {
			ids[o.ID] = true
		}
	}
	if all {
		services, err := store.Services.FindAll(tx, store.All())
		if err != nil {
			return nil, err
		}
		for _, o := range services {
			ids[o.ID] = true
		}
		for t := range placement.Tasks(tx) { // also those whose service is gone
			if t.ServiceID != "" {
				ids[t.ServiceID] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids)), nil
}
