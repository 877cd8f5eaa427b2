package orchestrator

import (
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Networks keeps the addresses of nodes in networks: every engine has one in the ingress network, and gives back those in networks that
// none of its tasks uses any more. The others are taken when a task gets its node. It also removes the networks that a deployment
// has dropped, once nothing needs them. It implements leader.Task.
type Networks struct {
	Store     Store
	ClusterID string
}

// Name implements leader.Task.
func (*Networks) Name() string { return "attach nodes to networks" }

// Kinds implements leader.Task.
func (*Networks) Kinds() []holdfast.Kind {
	return []holdfast.Kind{
		holdfast.Kind_KIND_TASK, holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_CLUSTER,
	}
}

// Signal implements leader.Task.
func (*Networks) Signal() <-chan struct{} { return nil }

// Run implements leader.Task.
func (n *Networks) Run(ctx context.Context, c leader.Changes) (time.Duration, error) {
	tx := n.Store.Root()
	if _, on := enabled(tx, n.ClusterID); !on {
		return 0, nil
	}
	ids, all := map[string]bool{}, c.All
	for _, change := range c.Objects {
		switch o := change.Object().(type) {
		case *api.Task:
			if len(o.Networks) > 0 && (task.Ended(o) || change.New == nil) {
				ids[o.NodeID] = true
			}
		case *api.Node:
			ids[o.ID] = true
		case *api.Network:
			all = all || o.Spec.Ingress && (change.Old == nil || change.New == nil) // it also changes with each address
		case *api.Cluster:
			all = true
		}
	}
	if all {
		nodes, err := store.Nodes.FindAll(tx, store.All())
		if err != nil {
			return 0, err
		}
		for _, o := range nodes {
			ids[o.ID] = true
		}
	}
	var differ []string
	for _, id := range slices.Sorted(maps.Keys(ids)) {
		if next, missing, err := attachments(tx, id); err != nil {
			return 0, err
		} else if next != nil || missing != nil {
			differ = append(differ, id)
		}
	}
	if err := writeInParts(ctx, n.Store, differ, attach); err != nil {
		return 0, err
	}
	return 0, settlePending(state.WithRequest(ctx, state.Request{Caller: leader.Caller}), n.Store, c)
}

// attach gives back the addresses that nodes no longer need, and takes those in the ingress network.
func attach(tx *store.Tx, ids []string) error {
	addresses := allocator.New(tx)
	for _, id := range ids {
		next, missing, err := attachments(tx, id)
		if err == nil && next != nil {
			_, err = store.Nodes.Update(tx, next)
		}
		if err != nil {
			return err
		}
		if missing == nil {
			continue
		}
		if err := addresses.Node(id, []string{missing.ID}); err != nil && !errkind.Is(err, errkind.Limit) { // a task for this node will say so
			return err
		}
	}
	return nil
}

// attachments returns a node without the addresses that it no longer needs, or nil if it needs all of them, and the ingress network if the
// node has no address there.
func attachments(tx store.ReadTx, id string) (next *api.Node, missing *api.Network, err error) {
	n := store.Nodes.Get(tx, id)
	if n == nil || !kinds.IsWorker(n) {
		return nil, nil, nil
	}
	ingress, err := allocator.Ingress(tx)
	if err != nil {
		return nil, nil, err
	}
	if ingress != "" {
		missing = store.Networks.Get(tx, ingress)
	}
	unused, err := unusedNetworks(tx, n, ingress)
	if err != nil {
		return nil, nil, err
	}
	kept := slices.DeleteFunc(slices.Clone(n.Attachments), func(a *api.NetworkAttachment) bool { return unused[a.GetNetwork().GetID()] })
	if slices.ContainsFunc(kept, func(a *api.NetworkAttachment) bool { return a.GetNetwork().GetID() == ingress }) {
		missing = nil
	}
	if len(kept) < len(n.Attachments) {
		next = n.Copy()
		next.Attachments = kept
	}
	return next, missing, nil
}

// unusedNetworks returns the networks of a node that none of its tasks is in. It reads no more tasks than it must, since a node may have
// thousands.
func unusedNetworks(tx store.ReadTx, n *api.Node, ingress string) (map[string]bool, error) {
	unused := map[string]bool{}
	for _, a := range n.Attachments {
		unused[a.GetNetwork().GetID()] = true
	}
	delete(unused, ingress)
	tasks, err := store.Tasks.Find(tx, store.ByNodeID(n.ID))
	if err != nil {
		return nil, err
	}
	for t := range tasks {
		if len(unused) == 0 {
			break
		}
		if task.Ended(t) {
			continue
		}
		for _, a := range t.Networks {
			delete(unused, a.GetNetwork().GetID())
		}
	}
	return unused, nil
}
