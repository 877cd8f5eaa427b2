package workers

import (
	"math/rand/v2"

	"holdfast/api"
)

// managers are those that an engine knows, with their weights. An engine prefers managers that have served it well.
type managers map[string]int

// bad is the weight of a session that has failed. The managers say what a good one weighs.
const bad = -10

// observe changes the weight of a manager after a session with it.
func (m managers) observe(addr string, weight int) {
	if old, known := m[addr]; known {
		m[addr] = (old + weight) / 2
	}
}

// follow replaces the managers. Those that are known keep their weight in part.
func (m managers) follow(peers []*api.WeightedPeer) {
	now := map[string]bool{}
	for _, p := range peers {
		now[p.Peer.Addr] = true
		m[p.Peer.Addr] += 0
		m.observe(p.Peer.Addr, int(p.Weight))
	}
	for addr := range m {
		if !now[addr] {
			delete(m, addr)
		}
	}
}

// choose returns a manager at random. Those without a positive weight are chosen only if no other is left.
func (m managers) choose() (chosen string) {
	const least = 0.001
	sum := 0.0
	for addr, weight := range m {
		w := max(float64(weight), 0) + least
		sum += w
		if rand.Float64()*sum < w {
			chosen = addr
		}
	}
	return chosen
}
