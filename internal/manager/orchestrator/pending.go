package orchestrator

import (
	"context"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// settlePending removes the networks with PendingDelete that nothing needs any more, and keeps those that a service uses again.
func settlePending(ctx context.Context, s Store, c leader.Changes) error {
	root := s.Root()
	for _, id := range networksConcerned(root, c) {
		if !store.Networks.Get(root, id).GetPendingDelete() || !usedAgain(root, id) && stillNeeded(root, id) {
			continue
		}
		if _, err := s.Update(ctx, func(tx *store.Tx) (err error) {
			switch n := store.Networks.Get(tx, id).Copy(); {
			case !n.GetPendingDelete():
			case usedAgain(tx, id):
				n.PendingDelete = false
				_, err = store.Networks.Update(tx, n)
			case !stillNeeded(tx, id):
				_, err = store.Networks.Delete(tx, id)
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// networksConcerned returns the IDs of the networks that may have lost or gained a user.
func networksConcerned(tx store.ReadTx, c leader.Changes) []string {
	ids, all := map[string]bool{}, c.All
	add := func(some ...string) {
		for _, id := range some {
			ids[id] = true
		}
	}
	for _, change := range c.Objects {
		switch o := change.Object().(type) {
		case *api.Task:
			if change.New == nil || task.Ended(o) {
				add(store.Tasks.Values("network", o)...)
			}
		case *api.Service:
			old, _ := change.Old.(*api.Service)
			add(slices.Concat(kinds.NetworksOf(&o.Spec), previousNetworks(o), previousNetworks(old))...)
		case *api.Network:
			add(o.ID)
		case *api.Cluster: // the controllers may have been off
			all = true
		}
	}
	if all {
		for n := range store.Networks.After(tx, "") {
			add(n.GetID())
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// previousNetworks returns the networks that a service's tasks were in before its update. s may be nil.
func previousNetworks(s *api.Service) (ids []string) {
	if s.GetPreviousSpec() != nil {
		ids = kinds.NetworksOf(s.PreviousSpec)
	}
	for _, n := range s.GetRolledOut().GetTask().GetNetworks() {
		ids = append(ids, n.GetTarget())
	}
	return ids
}

func usedAgain(tx store.ReadTx, id string) bool {
	return len(find(tx, store.Services, store.ByNetworkID(id))) > 0
}

// stillNeeded reports whether a task is in a network, or an update that is not over may be rolled back to it.
func stillNeeded(tx store.ReadTx, id string) bool {
	tasks, err := store.Tasks.Find(tx, store.ByNetworkID(id))
	if err != nil {
		return true
	}
	for t := range tasks {
		if !task.Ended(t) || task.Wanted(t) {
			return true
		}
	}
	stack := store.Networks.Get(tx, id).Spec.Annotations.Labels[store.StackLabel]
	services := store.All()
	if stack != "" {
		services = store.ByStack(stack)
	}
	return slices.ContainsFunc(find(tx, store.Services, services), func(s *api.Service) bool {
		state := s.UpdateStatus.GetState()
		return (state == api.UpdateStatus_UPDATING || state == api.UpdateStatus_PAUSED) && slices.Contains(previousNetworks(s), id)
	})
}
