package placement

import (
	"context"
	"errors"
	"maps"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// write stores decisions, in one transaction if they fit. v is the view that they were made from. stale is true if some
// were left out because the store has changed since.
func (s *summary) write(ctx context.Context, to Store, v *view, decisions []decision) (stale bool, err error) {
	parts := store.Splitter[decision]{Most: len(decisions)} // nodes and networks change with the tasks, so they may not fit
	parts.Write = func(part []decision) error {
		var w *writer
		if _, err := to.Update(ctx, func(tx *store.Tx) error {
			w = &writer{
				tx: tx, head: newView(tx, tx.Now()), addresses: allocator.New(tx), guard: copies.NewGuard(tx), unaddressed: map[*group]error{},
			}
			return w.apply(s, part)
		}); err != nil {
			return err
		}
		for g, reason := range w.unaddressed {
			s.lacksAddress(v, g, reason)
		}
		stale = stale || w.stale
		return nil
	}
	parts.TooLarge = func(d decision, err error) error {
		if d.host == nil {
			return err
		}
		s.lacksAddress(v, d.task.group, err) // a task that cannot hold all its networks must not stop the others
		return nil
	}
	err = parts.All(decisions)
	return stale, err
}

// writer applies decisions in one transaction.
type writer struct {
	tx          *store.Tx
	head        *view
	addresses   *allocator.Allocator
	guard       *copies.Guard
	unaddressed map[*group]error
	stale       bool
}

// apply writes the decisions, except those for which the task, the service or the node has changed since.
func (w *writer) apply(s *summary, decisions []decision) error {
	managers, err := ManagersOf(w.tx)
	stale, ok := s.staleHosts(w.tx)
	if err != nil || !ok || !maps.Equal(managers, s.cluster.managers) {
		w.stale = true
		return err
	}
	changedRecords, _ := store.LocalVolumes.ChangedSince(w.tx, s.revision)
	for _, d := range decisions {
		g := d.task.group
		service := w.head.service(g.service)
		unchanged := service != nil && service.Meta.SpecVersion.Index == g.specRevision && store.Tasks.Version(w.tx, d.task.id) == d.task.version
		if !unchanged || stale[d.host] || g.binds && len(changedRecords) > 0 {
			w.stale = true
			continue
		}
		if _, lacks := w.unaddressed[g]; lacks {
			continue
		}
		t := *store.Tasks.Get(w.tx, d.task.id)
		if len(d.volumes) > 0 && !newVolumeUse(w.tx).allows(&t, d.host.id, d.volumes) {
			w.stale = true
			continue
		}
		if d.host == nil {
			d.wait.write(&t)
		} else if err := w.assign(&t, service, d); isStoreLimit(err) {
			return err
		} else if err != nil {
			w.unaddressed[g] = err
			continue
		} else if err := w.giveData(&t, service, d); err != nil {
			return err
		}
		if _, err := store.Tasks.Update(w.tx, &t); err != nil {
			return err
		}
	}
	return nil
}

// write says in a task why it waits.
func (w wait) write(t *api.Task) {
	w.Set(&t.Status)
	if w.home.id != "" {
		settle(t, w.home.id, w.home.hostname)
	}
}

// assign gives a task its node, and takes the addresses that both need.
func (w *writer) assign(t *api.Task, s *api.Service, d decision) error {
	t.NodeID, t.AssignedGenericResources = d.host.id, d.resources
	t.Status.State = api.TaskState_ASSIGNED
	taskreason.AssignedTo(d.host.name()).Set(&t.Status)
	t.AssignedAt = store.Timestamp(w.tx.Now())
	t.Volumes = d.volumes
	if len(d.volumes) > 0 {
		t.VolumeWait = api.VolumeWait_VOLUME_WAIT_ATTACHMENT
	}
	return w.addresses.Task(t, s)
}

// isStoreLimit tells a transaction that has grown too large from a network that is full: only the store's limits name a maximum.
func isStoreLimit(err error) bool {
	e, ok := errors.AsType[*errkind.Error](err)
	return ok && e.Kind == errkind.Limit && e.Max != ""
}

// staleHosts returns the nodes that have changed since the summary was made, or have got tasks that it does not know: a new leader may
// plan before it has applied the last assignments of the old one. ok is false if that cannot be found out.
func (s *summary) staleHosts(tx *store.Tx) (stale map[*host]bool, ok bool) {
	stale = map[*host]bool{}
	nodes, ok := store.Nodes.ChangedSince(tx, s.revision)
	for _, id := range nodes {
		if h := s.cluster.hosts[id]; h != nil && !h.is(store.Nodes.Get(tx, id)) {
			stale[h] = true
		}
	}
	tasks, _ := store.Tasks.ChangedSince(tx, s.revision)
	for _, id := range tasks {
		if c := s.cluster.claimOf(store.Tasks.Get(tx, id)); !s.cluster.claims[id].covers(c) {
			stale[c.host] = true
		}
	}
	return stale, ok
}
