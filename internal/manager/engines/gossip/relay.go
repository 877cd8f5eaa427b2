package gossip

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// forgetAfter is how long it is known that an engine has left a network, so that an older message does not bring it back.
	// Engines use the same time.
	forgetAfter = 30 * time.Minute
	// The longest ID of a network, and the number of networks that one engine can be in: an engine cannot fill the memory.
	maxID, maxNetworks = 64, 10_000
)

// relay passes on which engine is in which network. It implements memberlist.Delegate and memberlist.EventDelegate.
type relay struct {
	name    string
	queue   memberlist.TransmitLimitedQueue
	answers chan answer

	mu    sync.Mutex
	clock uint64 // the latest time that was seen
	nodes map[string]*node
}

// node is a member of the gossip.
type node struct {
	memberlist.Node
	networks map[string]membership // by ID; that of "" is in the gossip itself
}

// membership is the last that is known about an engine in a network.
type membership struct {
	time  uint64
	left  bool
	until time.Time // when it may be forgotten, if it has left
}

// answer is a message for one member.
type answer struct {
	to      memberlist.Node
	message []byte
}

func newRelay(name string, retransmit int) *relay {
	r := &relay{name: name, answers: make(chan answer, 1), nodes: map[string]*node{}}
	r.queue = memberlist.TransmitLimitedQueue{RetransmitMult: retransmit, NumNodes: func() int {
		r.mu.Lock()
		defer r.mu.Unlock()
		return len(r.nodes)
	}}
	return r
}

// learn notes an event, and reports whether it is news. Events of unknown engines are none: memberlist would not tell when these
// are gone.
func (r *relay) learn(e event) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clock = max(r.clock, e.time)
	n := r.nodes[e.node]
	if n == nil || e.node == r.name {
		return false
	}
	old, known := n.networks[e.network]
	if known && old.time >= e.time || !known && (e.left || len(e.network) > maxID || len(n.networks) >= maxNetworks) {
		return false
	}
	n.networks[e.network] = membership{time: e.time, left: e.left, until: time.Now().Add(forgetAfter)}
	return true
}

// NotifyMsg implements memberlist.Delegate.
func (r *relay) NotifyMsg(message []byte) {
	kind, data, err := open(message)
	if err != nil {
		return // it is of no use to anybody
	}
	switch kind {
	case nodeEvent, networkEvent:
		if e, ok, err := decodeEvent(data); err == nil && ok && r.learn(e) {
			r.queue.QueueBroadcast(&broadcast{about: e.node + " " + e.network, message: seal(kind, data)})
		}
	case bulkSync:
		if q, err := decodeRequest(data); err == nil && q.asks {
			r.answer(q)
		}
	}
}

// answer answers an engine that asks for the contents of networks, so that it does not wait. It asks whenever it has found this
// member again.
func (r *relay) answer(q request) {
	r.mu.Lock()
	n := r.nodes[q.node]
	r.mu.Unlock()
	if n == nil {
		return
	}
	select {
	case r.answers <- answer{n.Node, q.emptyAnswer(r.name)}:
	default: // busy; the engine stops waiting after a while
	}
}

// NodeMeta implements memberlist.Delegate.
func (*relay) NodeMeta(int) []byte { return nil }

// GetBroadcasts implements memberlist.Delegate.
func (r *relay) GetBroadcasts(overhead, limit int) [][]byte {
	return r.queue.GetBroadcasts(overhead, limit)
}

// LocalState implements memberlist.Delegate. It returns all that is known about networks.
func (r *relay) LocalState(bool) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	var all []event
	for name, n := range r.nodes {
		maps.DeleteFunc(n.networks, func(_ string, m membership) bool { return m.left && now.After(m.until) })
		for id, m := range n.networks {
			if id != "" {
				all = append(all, event{node: name, network: id, time: m.time, left: m.left})
			}
		}
	}
	return encodeState(r.name, r.clock, all)
}

// MergeRemoteState implements memberlist.Delegate.
func (r *relay) MergeRemoteState(state []byte, _ bool) {
	kind, data, err := open(state)
	if err != nil || kind != pushPull {
		return
	}
	if all, err := decodeState(data); err == nil {
		for _, e := range all {
			r.learn(e)
		}
	}
}

// NotifyJoin implements memberlist.EventDelegate.
func (r *relay) NotifyJoin(n *memberlist.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nodes[n.Name] = &node{Node: *n, networks: map[string]membership{"": {}}}
}

// NotifyLeave implements memberlist.EventDelegate.
func (r *relay) NotifyLeave(n *memberlist.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.nodes, n.Name)
}

// NotifyUpdate implements memberlist.EventDelegate.
func (*relay) NotifyUpdate(*memberlist.Node) {}

// broadcast is a message for all members. It replaces an older one about the same engine and network.
type broadcast struct {
	about   string
	message []byte
}

// Name implements memberlist.NamedBroadcast.
func (b *broadcast) Name() string { return b.about }

// Invalidates implements memberlist.Broadcast.
func (b *broadcast) Invalidates(other memberlist.Broadcast) bool {
	o, ok := other.(*broadcast)
	return ok && o.about == b.about
}

// Message implements memberlist.Broadcast.
func (b *broadcast) Message() []byte { return b.message }

// Finished implements memberlist.Broadcast.
func (*broadcast) Finished() {}
