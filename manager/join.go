package manager

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// Times for joining a cluster, and for reporting a new address.
const (
	joinTimeout      = 30 * time.Second
	joinRetry        = 300 * time.Millisecond
	announceInterval = time.Second
)

// join asks a member to let this node join, and creates an empty log with the identity that it gets. Before the
// leader agrees, it calls back at this node's address.
func (m *Manager) join(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	var resp *api.JoinResponse
	err := m.persist(ctx, func() error { return m.enroll(ctx) })
	if err == nil {
		err = m.persist(ctx, func() (err error) {
			resp, err = m.callJoin(ctx, m.cfg.Join, "")
			return err
		})
	}
	if err != nil {
		return joinError(m.cfg.Join, err)
	}
	m.cfg.Logger.Info("joining", "cluster", resp.ClusterID, "raft", resp.RaftID)
	if m.vault, err = newVault(m.dir.keys()); err != nil {
		return err
	}
	return raft.Join(m.dir.raft(m.vault.keys), storage.Identity{
		ClusterID: resp.ClusterID, NodeID: m.nodeID, RaftID: resp.RaftID,
	})
}

// joinError adds to err through which address this manager tried to join, and what to check.
func joinError(addr string, err error) error {
	e := &errkind.Error{
		Kind: errkind.Of(err), Msg: fmt.Sprintf("join cluster through %s: %v", addr, err), Hint: errkind.Hint(err), Err: err,
	}
	if e.Hint == "" {
		e.Hint = "check that a manager runs at " + addr + ", and that it is up to date: ctl member ls"
	}
	return e
}

// persist tries a step of joining until it succeeds, or fails for a reason that will not pass.
func (m *Manager) persist(ctx context.Context, try func() error) error {
	for {
		err := try()
		if err == nil || ctx.Err() != nil || !errkind.Is(err, errkind.NoLeader) && !errkind.Is(err, errkind.UnknownOutcome) {
			return err
		}
		m.cfg.Logger.Debug("joining failed, will retry", "err", err)
		select {
		case <-time.After(joinRetry):
		case <-ctx.Done():
			return err
		}
	}
}

// callJoin calls Join once. clusterID is the cluster of this manager's log, or "" if it has no log.
func (m *Manager) callJoin(ctx context.Context, addr, clusterID string) (*api.JoinResponse, error) {
	conn, err := m.dial(addr)
	if err != nil {
		return nil, err
	}
	resp, err := api.NewRaftMembershipClient(conn).Join(ctx, &api.JoinRequest{
		Addr: m.addr(), Hostname: m.cfg.Hostname, ClusterID: clusterID, Replaces: m.cfg.Replace,
	})
	return resp, errors.Join(errkind.FromStatus(err), conn.Close())
}

// addr returns where the other managers reach this one.
func (m *Manager) addr() string { return *m.advertised.Load() }

// advertise changes that address.
func (m *Manager) advertise(addr string) {
	m.cfg.Logger.Info("this manager has a new address", "addr", addr, "before", m.addr())
	m.advertised.Store(&addr)
	m.transport.Advertise(addr)
	select {
	case m.moved <- struct{}{}:
	default:
	}
}

// movePeer sends a peer's messages to its new address, and passes the request on to the peer.
func (m *Manager) movePeer(ctx context.Context, r *holdfast.UpdateMemberRequest) (*holdfast.UpdateMemberResponse, error) {
	conn, err := m.dial(r.Addr)
	if err != nil {
		return nil, err
	}
	m.transport.Moved(r.RaftID, r.Addr)
	resp, err := holdfast.NewClusterClient(conn).UpdateMember(ctx, r)
	return resp, errors.Join(errkind.FromStatus(err), conn.Close())
}

// announce reports this manager's address and hostname to the leader whenever the membership has others, until ctx ends.
func (m *Manager) announce(ctx context.Context) error {
	ident := m.node.Identity()
	for {
		changed := m.node.Changed()
		var again <-chan time.Time
		if self, ok := m.store.Applied().Peer(ident.RaftID); !ok || self.Addr != m.addr() || self.Hostname != m.cfg.Hostname {
			m.announceOnce(ctx)
			again = time.After(announceInterval)
		}
		select {
		case <-changed:
		case <-m.moved:
		case <-again:
		case <-ctx.Done():
			return nil
		}
	}
}

// announceOnce sends the report once.
func (m *Manager) announceOnce(ctx context.Context) {
	ident := m.node.Identity()
	_, member := m.store.Applied().Peer(ident.RaftID)
	if !member || store.Clusters.Get(m.store.Root(), ident.ClusterID) == nil {
		return // this manager has not caught up yet
	}
	err := m.throughAny(ctx, func(ctx context.Context, addr string) error {
		_, err := m.callJoin(ctx, addr, ident.ClusterID)
		return err
	})
	if err != nil {
		m.cfg.Logger.Debug("could not report this manager's address", "err", err)
	}
}

// throughAny makes a call to the leader through this manager, which forwards it. If that fails, it tries the other managers.
func (m *Manager) throughAny(ctx context.Context, call func(ctx context.Context, addr string) error) error {
	var errs []error
	for _, addr := range append(append([]string{m.addr()}, m.peers()...), m.cfg.Join) {
		if addr == "" {
			continue
		}
		try, cancel := context.WithTimeout(ctx, helloTimeout)
		err := call(try, addr)
		cancel()
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		errs = append(errs, fmt.Errorf("through %s: %w", addr, err))
	}
	return errors.Join(errs...)
}

// locate finds out which member answers at --join-addr, and gives its address to the transport, until there is a leader.
// Without it, managers that all came back at new addresses could not find each other.
func (m *Manager) locate(ctx context.Context) error {
	if m.cfg.Join == "" {
		return nil
	}
	ident, warned := m.node.Identity(), false
	for m.node.Leader() == 0 {
		who, err := m.hello(ctx, m.cfg.Join)
		switch {
		case err == nil && who.ClusterID == ident.ClusterID:
			m.transport.Moved(who.RaftID, m.cfg.Join)
		case err != nil && !warned: // a manager of another cluster has another authority, and fails here, too
			warned = true
			m.cfg.Logger.Warn("no manager of this cluster answers at --join-addr", "addr", m.cfg.Join, "err", err)
		}
		select {
		case <-time.After(announceInterval):
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
