package clusterapi

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// makeRoom removes the member that a new manager replaces, if there is one. It comes first, so that a lost voter never counts for a
// larger quorum.
func (m *Membership) makeRoom(ctx context.Context, nodeID string, r *api.JoinRequest) error {
	peers := m.cfg.Store.Applied().Peers
	if slices.ContainsFunc(peers, func(p holdfast.Peer) bool { return p.NodeID == nodeID }) {
		return nil // an earlier attempt has come further
	}
	spec, usedBy := m.cfg.spec(), m.joinedWith(r, peers)
	old := slices.DeleteFunc(slices.Clone(peers), func(p holdfast.Peer) bool {
		return r.Replaces == "" || usedBy != nil || p.Hostname != r.Replaces && p.NodeID != r.Replaces
	})
	if len(old) == 0 && spec.AutoReplace { // --replace may be left from this machine's first start
		old = slices.DeleteFunc(slices.Clone(peers), func(p holdfast.Peer) bool { return p.Hostname != r.Hostname || p.Addr != r.Addr })
	}
	inTheWay := slices.IndexFunc(peers, func(p holdfast.Peer) bool { return p.Addr == r.Addr })
	switch {
	case len(old) == 0 && usedBy != nil:
		return errkind.New(errkind.Refused,
			"already joined with --replace %s, and its state may still exist on a disk that is not mounted", r.Replaces).
			On("member", usedBy.Hostname).WithHint("if this member's state is also permanently lost, use: --replace %s", usedBy.NodeID)
	case len(old) == 1 && inTheWay >= 0 && peers[inTheWay].RaftID != old[0].RaftID:
		return nil // the join is refused for its address, so nobody may be removed for it
	case len(old) == 0:
		return m.checkRemoved(r.Replaces, peers)
	case len(old) > 1:
		return errkind.New(errkind.Invalid, "%d managers have this hostname", len(old)).On("member", r.Replaces).
			WithHint("pass the node ID to --replace; to list the node IDs: ctl member ls")
	case spec.EncryptionConfig.AutoLockManagers:
		// Whoever has missed the new key cannot start the cluster again after a power failure.
		return errkind.New(errkind.Refused,
			"cannot be replaced automatically while autolock is enabled: removing it rotates the unlock key, and you must save the new key").
			On("member", old[0].Hostname).
			WithHint("run ctl member rm %s and ctl cluster unlock-key, then start this manager again", old[0].Hostname)
	}
	if err := m.checkLost(ctx, old[0]); err != nil {
		return err
	}
	return m.cfg.Node.Remove(ctx, old[0].RaftID)
}

// joinedWith returns the member on the machine of a new manager, if that has joined with the same --replace. Then the flag is a leftover.
func (m *Membership) joinedWith(r *api.JoinRequest, peers []holdfast.Peer) *holdfast.Peer {
	for _, p := range peers {
		sameMachine := p.Hostname == r.Hostname || p.Addr == r.Addr
		if sameMachine && r.Replaces != "" && store.Nodes.Get(m.cfg.Store.Root(), p.NodeID).GetReplaced() == r.Replaces {
			return &p
		}
	}
	return nil
}

// checkRemoved fails unless the name of a manager to replace is empty, or that of one that was removed. A typing error must not add
// a voter.
func (m *Membership) checkRemoved(name string, peers []holdfast.Peer) error {
	if name == "" {
		return nil
	}
	former, err := rules.FormerManagers(m.cfg.Store.Root(), peers, name)
	if err == nil && len(former) == 0 && !m.awaitsReplacement(name, peers) {
		err = errcode.NotFound.New().On("member", name).WithHint("--replace takes a hostname or a node ID from: ctl member ls")
	}
	return err
}

// awaitsReplacement reports whether a hostname or a node ID is that of a manager that a restore or a forced new cluster has left behind,
// and that nobody has replaced yet. The leader has removed its node, so only the history knows it.
func (m *Membership) awaitsReplacement(name string, peers []holdfast.Peer) bool {
	hasReplacedIt := func(p holdfast.Peer) bool { return store.Nodes.Get(m.cfg.Store.Root(), p.NodeID).GetReplaced() == name }
	if m.cfg.History == nil || slices.ContainsFunc(peers, hasReplacedIt) {
		return false
	}
	history, nodes := m.cfg.History(), store.Nodes.AnyTable
	for _, id := range slices.AppendSeq([]string{name}, history.OnceNamed(nodes, name)) {
		for v := range history.Versions(nodes, id) {
			if n, _ := v.Object.(*api.Node); v.Removal.GetActor() == leader.Caller && n.Spec.DesiredRole == api.NodeRole_MANAGER {
				return true
			}
		}
	}
	return false
}

// checkLost fails if a member still runs.
func (m *Membership) checkLost(ctx context.Context, p holdfast.Peer) error {
	if who, err := m.cfg.Hello(ctx, p.Addr); err == nil && who.NodeID == p.NodeID {
		return errkind.New(errkind.Refused, "is still running at %s", p.Addr).On("member", p.Hostname).
			WithHint("stop it first, or join without --replace")
	}
	st, err := m.cfg.Node.Status(ctx)
	if err == nil && st.Reachable(p.RaftID) {
		err = errkind.New(errkind.NoLeader, "was in contact with the leader a moment ago, and may still be running").
			On("member", p.Hostname).WithHint("stop it, and try again")
	}
	return err
}
