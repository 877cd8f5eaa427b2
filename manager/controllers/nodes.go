package controllers

import (
	"holdfast/api"
	"holdfast/manager/leader"
	"holdfast/manager/state/store"
)

// nodeCache keeps decoded nodes from one run to the next, by their IDs. In a large cluster, nearly every task of a service is on another
// node, so each run would otherwise decode as many nodes as tasks. Use it only with committed revisions. A nil cache keeps nothing.
type nodeCache map[string]*api.Node

// get returns a node, or nil if there is none.
func (c nodeCache) get(tx store.ReadTx, id string) *api.Node {
	if n := c[id]; n != nil && n.Meta.Version.Index == store.Nodes.Version(tx, id) {
		return n
	}
	n := store.Nodes.Get(tx, id)
	if c != nil && n != nil {
		c[id] = n
	}
	return n
}

// observe forgets the nodes that have changed or were removed.
func (c nodeCache) observe(changes leader.Changes) {
	if changes.All {
		clear(c)
	}
	for _, change := range changes.Objects {
		if n, ok := change.Old.(*api.Node); ok {
			delete(c, n.ID)
		}
	}
}
