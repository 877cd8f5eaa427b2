package membership

import (
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
)

// CheckChange decides whether the leader may propose a change now. needed is false if the change was already
// made, so that repeating it does no harm. raft has no such checks: it makes a voter that is added as a learner
// a learner again, and panics when the last voter is removed.
func CheckChange(change state.ChangeType, peer holdfast.Peer, peers []holdfast.Peer, removed []uint64,
	reachable func(raftID uint64) bool,
) (needed bool, err error) {
	i := slices.IndexFunc(peers, func(p holdfast.Peer) bool { return p.RaftID == peer.RaftID })
	gone := slices.Contains(removed, peer.RaftID)
	if change == state.RemovePeer {
		if i < 0 && gone {
			return false, nil
		}
		return true, CheckRemove(peer.RaftID, peers, reachable)
	}
	switch {
	case peer.RaftID == 0:
		return false, errcode.Empty.At("raft_id")
	case gone:
		return false, errkind.New(errkind.Refused, "was removed, and its ID is never used again").
			On("member", nameOf(peer)).
			WithHint("to rejoin the machine, move its state directory aside")
	case i >= 0 && peers[i].NodeID != peer.NodeID:
		return false, errkind.New(errkind.Refused, "is node %s, not %s", peers[i].NodeID, peer.NodeID).On("member", nameOf(peers[i]))
	case i < 0 && change != state.AddLearner:
		return false, errkind.New(errkind.NotFound, "is not a member").On("member", nameOf(peer)).
			WithHint("a manager joins as a learner first")
	}
	if err := checkFree(peer, peers); err != nil {
		return false, err
	}
	switch change {
	case state.AddLearner:
		return i < 0, nil // a voter stays a voter
	case state.AddVoter:
		return peers[i].Learner, nil
	case state.UpdatePeer:
		return peers[i].Addr != peer.Addr || peers[i].Hostname != peer.Hostname, nil
	case state.NoChange, state.RemovePeer:
	}
	return false, errkind.New(errkind.Internal, "membership change of unknown kind %d", change)
}

// checkFree returns an error if another member has the peer's node ID or address.
func checkFree(peer holdfast.Peer, peers []holdfast.Peer) error {
	for _, p := range peers {
		switch {
		case p.RaftID == peer.RaftID:
		case p.NodeID == peer.NodeID:
			// The node has sent two requests to join at once. When it tries again, it is found to be a member.
			return errkind.New(errkind.NoLeader, "node %s has just become member %s", p.NodeID, nameOf(p)).
				WithHint("nothing was done: try again")
		case p.Addr == peer.Addr && peer.Addr != "":
			return errAddrTaken(p)
		}
	}
	return nil
}

func errAddrTaken(p holdfast.Peer) error {
	return errkind.New(errkind.Refused, "address %s belongs to member %s, node %s", p.Addr, nameOf(p), p.NodeID).
		WithHint("if that member is permanently lost, start this manager with --replace %s, or remove it first: ctl member rm %d",
			p.Hostname, p.RaftID)
}
