package controllers

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/internal/task"
	"holdfast/manager/leader"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// removeDetached deletes the tasks of containers that were attached to a network, and have ended without leaving it.
func removeDetached(ctx context.Context, s Store, c leader.Changes) error {
	var tasks []*api.Task
	if c.All {
		tasks = find(s.Root(), store.Tasks, store.ByRuntime("attachment"))
	}
	for _, change := range c.Objects {
		if t, ok := change.New.(*api.Task); ok && isDetached(t) {
			tasks = append(tasks, t)
		}
	}
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return !isDetached(t) })
	ctx = state.WithRequest(ctx, state.Request{Caller: leader.Caller})
	for some := range slices.Chunk(tasks, maxEdits) {
		if _, err := s.Update(ctx, func(tx *store.Tx) error {
			for _, t := range some {
				if !isDetached(store.Tasks.Get(tx, t.ID)) {
					continue
				}
				if _, err := store.Tasks.Delete(tx, t.ID); err != nil {
					return err
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

func isDetached(t *api.Task) bool {
	return t != nil && t.ServiceID == "" && t.Spec.GetAttachment() != nil && task.Ended(t)
}
