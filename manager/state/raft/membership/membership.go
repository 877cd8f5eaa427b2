// Package membership decides who may join, change and leave a cluster.
//
//	plan, peer, err := membership.CheckJoin(membership.Join{NodeID: id, Addr: addr}, peers)
//
// All functions are pure: they depend only on what the leader passes to them, so that tests can list every case
// in a table.
package membership

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// Join describes a manager that asks to join.
type Join struct {
	NodeID   string
	Addr     string
	Hostname string
	HasState bool // it has a log of this cluster
}

// Plan is what to do about a request to join.
type Plan int

// The plans.
const (
	Add     Plan = iota // add a new learner with a new raft ID
	Keep                // already a member: change nothing
	Update              // a member with a new address or hostname: update them
	Replace             // a learner of an earlier attempt that has no log: remove it and add a new one
)

// CheckJoin decides about a request to join. A node is identified by its ID, not by its address: with a log of
// this cluster it is the same member as before, at any address. A node without a log is new, even at an old
// member's address. A voter that lost its log must be removed first, since what it had acknowledged counted for
// a quorum.
func CheckJoin(j Join, peers []holdfast.Peer) (Plan, holdfast.Peer, error) {
	for _, p := range peers {
		if p.Addr == j.Addr && p.NodeID != j.NodeID {
			return 0, holdfast.Peer{}, errAddrTaken(p)
		}
	}
	for _, p := range peers {
		if p.NodeID != j.NodeID {
			continue
		}
		switch {
		case !j.HasState && p.Learner:
			return Replace, p, nil
		case !j.HasState:
			return 0, holdfast.Peer{}, errkind.New(errkind.Refused,
				"node %s is already the voting member %s, but has lost its Raft log", p.NodeID, nameOf(p)).
				WithHint("remove it first: ctl member rm %d", p.RaftID)
		case p.Addr == j.Addr && p.Hostname == j.Hostname:
			return Keep, p, nil
		}
		p.Addr, p.Hostname = j.Addr, j.Hostname
		return Update, p, nil
	}
	if j.HasState {
		return 0, holdfast.Peer{}, errkind.New(errkind.Refused, "node %s is not a member any more", j.NodeID).
			WithHint("to rejoin the machine, move its state directory aside")
	}
	return Add, holdfast.Peer{}, nil
}

// NewRaftID returns a raft ID that no member has or had. random is a source of random numbers.
func NewRaftID(random func() uint64, peers []holdfast.Peer, removed []uint64) uint64 {
	for {
		id := random() >> 1 // raft reserves the highest IDs
		if id == 0 || slices.Contains(removed, id) ||
			slices.ContainsFunc(peers, func(p holdfast.Peer) bool { return p.RaftID == id }) {
			continue
		}
		return id
	}
}

// CheckRemove returns an error if a member may not be removed. A quorum of the remaining voters must be
// reachable.
func CheckRemove(target uint64, peers []holdfast.Peer, reachable func(raftID uint64) bool) error {
	found := false
	var name string
	voters, online := 0, 0
	var away []string
	for _, p := range peers {
		switch {
		case p.RaftID == target:
			found, name = true, nameOf(p)
		case p.Learner:
		case reachable(p.RaftID):
			voters++
			online++
		default:
			voters++
			away = append(away, fmt.Sprintf("%s (%s)", p.Hostname, p.Addr))
		}
	}
	switch {
	case !found:
		return errkind.New(errkind.NotFound, "is not a member").On("member", fmt.Sprint(target)).
			WithHint("see the members with: ctl member ls")
	case voters == 0:
		return errkind.New(errkind.Refused, "is the last voting manager, and cannot be removed").On("member", name)
	case online < voters/2+1:
		return errkind.New(errkind.Refused,
			"removing it would break the quorum: of the %d voting managers that would remain, "+
				"%d can be reached, and %d are needed; unreachable: %s",
			voters, online, voters/2+1, strings.Join(away, ", ")).
			On("member", name).
			WithHint("first restart an unreachable manager, or remove one that is permanently lost")
	}
	return nil
}

// nameOf returns the name of a member in a message: its hostname, or its raft ID if it has none.
func nameOf(p holdfast.Peer) string { return cmp.Or(p.Hostname, fmt.Sprint(p.RaftID)) }
