package raft

import "slices"

// Changed returns a channel that is closed when the leader, the membership or Behind changes, or when a peer becomes
// unreachable, comes back or restarts. Call it before Status, so that no change is missed.
func (n *Node) Changed() <-chan struct{} { return n.group.watchers.wait() }

// group is the state that Changed reports on, as the loop last saw it.
type group struct {
	watchers watchers

	clock          int
	leader         uint64
	term           uint64
	membersChanged bool // the membership has changed
	peers          []groupPeer
}

type groupPeer struct {
	id, process uint64
	reachable   bool
}

// watchGroup wakes the callers of Changed. It checks the peers once per tick, which is how reachability is
// measured. This also gives a new peer time to be heard from.
func (n *Node) watchGroup() {
	g, c := &n.group, n.core
	elected := c.leader != g.leader || c.term != g.term
	if !elected && c.clock == g.clock {
		return
	}
	peers := make([]groupPeer, 0, len(n.peers))
	for _, p := range n.peers {
		peers = append(peers, groupPeer{p.RaftID, n.transport.Process(p.RaftID), c.reachable(p.RaftID)})
	}
	changed := elected || g.membersChanged || !slices.Equal(peers, g.peers)
	g.clock, g.leader, g.term, g.membersChanged, g.peers = c.clock, c.leader, c.term, false, peers
	if changed {
		c.window.forget()
		g.watchers.notify()
	}
}
