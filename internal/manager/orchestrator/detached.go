package orchestrator

import (
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator/reconcile"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// detached deletes the tasks of containers that were attached to a network, and have ended without leaving it, or whose node is gone.
type detached struct {
	orphanedAt map[string]time.Time // by the IDs of the nodes that are down
}

// remove deletes the tasks, and returns the time until it must look again, or 0.
func (d *detached) remove(
	ctx context.Context, s Store, c leader.Changes, now time.Time, clockDistrusted bool,
) (pause time.Duration, err error) {
	tasks := d.observe(s.Root(), c)
	for id, at := range d.orphanedAt {
		if wait := at.Sub(now); wait > 0 {
			pause = sooner(pause, wait)
			continue
		}
		tasks = append(tasks, find(s.Root(), store.Tasks, store.ByNodeID(id))...)
		delete(d.orphanedAt, id)
	}
	isDetached := func(tx store.ReadTx, t *api.Task) bool {
		if t == nil || t.ServiceID != "" || t.Spec.GetAttachment() == nil {
			return false
		}
		at, down := orphanedAt(withSince(store.Nodes.Get(tx, t.NodeID)))
		return task.Ended(t) || down && !clockDistrusted && !now.Before(at)
	}
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return !isDetached(s.Root(), t) })
	return pause, writeInParts(ctx, s, tasks, func(tx *store.Tx, part []*api.Task) error {
		for _, t := range part {
			if !isDetached(tx, store.Tasks.Get(tx, t.ID)) {
				continue
			}
			if _, err := store.Tasks.Delete(tx, t.ID); err != nil {
				return err
			}
		}
		return nil
	})
}

// observe notes the nodes that are down, and returns the tasks that may have ended.
func (d *detached) observe(tx store.ReadTx, c leader.Changes) (tasks []*api.Task) {
	note := func(nodeID string) {
		if at, down := orphanedAt(withSince(store.Nodes.Get(tx, nodeID))); down {
			d.orphanedAt[nodeID] = at
		}
	}
	if c.All {
		tasks = find(tx, store.Tasks, store.ByRuntime("attachment"))
		for _, t := range tasks {
			note(t.NodeID)
		}
	}
	for _, change := range c.Objects {
		switch o := change.New.(type) {
		case *api.Task:
			if o.ServiceID == "" {
				tasks = append(tasks, o)
			}
		case *api.Node:
			note(o.ID)
		}
	}
	return tasks
}

func orphanedAt(n *api.Node) (at time.Time, down bool) {
	status := n.GetStatus()
	return store.Time(status.Since).Add(reconcile.OrphanDelay), status.State == api.NodeStatus_DOWN
}

// sooner returns the shorter of two pauses, of which 0 is endless.
func sooner(a, b time.Duration) time.Duration {
	if a == 0 || b == 0 {
		return a + b
	}
	return min(a, b)
}
