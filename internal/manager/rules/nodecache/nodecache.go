// Package nodecache decodes each version of a node once, for the loops that look at many nodes again and again. In a large cluster,
// decoding them each time would be among the largest sources of garbage.
package nodecache

import (
	"maps"
	"sync"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// Cache returns nodes without their certificates, which are most of their size. Nobody may change these nodes, or write them to the store.
//
// It is only for committed states, in which a version identifies the content. The zero value is ready to use, and safe for concurrent
// use. A nil cache reads from the store each time.
type Cache struct {
	mu    sync.Mutex
	nodes map[string]*api.Node
	swept int // the length of nodes when the removed ones were last dropped
}

// Get returns a node, or nil.
func (c *Cache) Get(tx store.ReadTx, id string) *api.Node {
	if c == nil {
		return store.Nodes.Get(tx, id)
	}
	version := store.Nodes.Version(tx, id)
	if version == 0 {
		return nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[id]; n != nil && n.Meta.Version.Index == version {
		return n
	}

	if c.nodes == nil {
		c.nodes = map[string]*api.Node{}
	}
	if len(c.nodes) > 2*c.swept {
		maps.DeleteFunc(c.nodes, func(id string, _ *api.Node) bool { return store.Nodes.Version(tx, id) == 0 })
		c.swept = len(c.nodes)
	}

	n := *store.Nodes.Get(tx, id)
	n.Certificate.CSR, n.Certificate.Certificate = nil, nil
	c.nodes[id] = &n
	return &n
}

// All returns all nodes, in the order of their IDs.
func (c *Cache) All(tx store.ReadTx) (all []*api.Node) {
	encoded, isCommitted := store.Nodes.Encoded(tx, store.All(), "")
	if !isCommitted {
		all, _ = store.Nodes.FindAll(tx, store.All()) // that needs no index
		return all
	}

	for e := range encoded {
		all = append(all, c.Get(tx, e.ID))
	}
	return all
}
