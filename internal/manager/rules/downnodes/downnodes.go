// Package downnodes finds the nodes that are down, and decides how clients see their tasks.
package downnodes

import (
	"cmp"
	"maps"
	"sync/atomic"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Finder decodes only the nodes that have changed since it was asked last. The zero value is ready to use, and safe for concurrent use.
type Finder struct {
	last atomic.Pointer[states]
}

type states struct {
	revision uint64
	versions map[string]uint64 // of all nodes, by ID
	down     map[string]*api.Node
}

// In returns the nodes that are down in a committed state, by ID. The caller must not change them.
func (f *Finder) In(tx store.ReadTx) (map[string]*api.Node, error) {
	last := cmp.Or(f.last.Load(), &states{down: map[string]*api.Node{}})
	if last.revision == tx.Revision() {
		return last.down, nil
	}

	workers, err := store.Nodes.Versions(tx, store.ByRole(api.NodeRole_WORKER))
	if err != nil {
		return nil, err
	}
	managers, err := store.Nodes.Versions(tx, store.ByRole(api.NodeRole_MANAGER))
	if err != nil {
		return nil, err
	}

	now := &states{revision: tx.Revision(), versions: workers, down: map[string]*api.Node{}}
	maps.Copy(now.versions, managers)
	for id, version := range now.versions {
		node := last.down[id]
		if last.versions[id] != version {
			node = store.Nodes.Get(tx, id)
		}
		if node.GetStatus().State == api.NodeStatus_DOWN {
			now.down[id] = node
		}
	}
	f.last.Store(now)
	return now.down, nil
}

// Show returns a task with the desired state SHUTDOWN if its node is down, as in Swarm. Proxies send requests to every task whose two
// states are RUNNING. The stored task stays as it is, so that it can continue when its node returns. node may be nil.
func Show(t *api.Task, node *api.Node) *api.Task {
	if t.DesiredState > api.TaskState_RUNNING || !task.Lost(t, node) {
		return t
	}
	shown := *t
	shown.DesiredState = api.TaskState_SHUTDOWN
	return &shown
}
