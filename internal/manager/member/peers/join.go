package peers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v5"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// Times for joining a cluster, and for reporting a new address.
const (
	joinTimeout      = 30 * time.Second
	joinRetry        = 300 * time.Millisecond
	announceInterval = time.Second
)

// Join asks a member to let this node join, after enroll has got its certificate. It returns the identity for its empty log. Before the
// leader agrees, it calls back at this node's address. enroll returns a request for the certificate's key.
func (s *Self) Join(ctx context.Context, enroll func(context.Context) (csr []byte, err error)) (storage.Identity, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	var resp *api.JoinResponse
	var csr []byte
	err := s.persist(ctx, func() (err error) {
		csr, err = enroll(ctx)
		return err
	})
	if err == nil {
		err = s.persist(ctx, func() (err error) {
			resp, err = s.callJoin(ctx, s.JoinAddr, "", csr)
			return err
		})
	}
	if err != nil {
		return storage.Identity{}, joinError(s.JoinAddr, err)
	}
	s.Logger.Info("joining the cluster", "cluster", resp.ClusterID, "raft", resp.RaftID)
	return storage.Identity{ClusterID: resp.ClusterID, NodeID: s.NodeID, RaftID: resp.RaftID}, nil
}

// joinError adds to err through which address this manager tried to join, and what to check.
func joinError(addr string, err error) error {
	e := &errkind.Error{
		Kind: errkind.Of(err), Msg: fmt.Sprintf("join cluster through %s: %v", addr, err), Hint: errkind.Hint(err), Err: err,
	}
	if e.Hint == "" {
		e.Hint = "check that a manager is running at " + addr + ", and that it is up to date: ctl member ls"
	}
	return e
}

// persist tries a step of joining until it succeeds, or fails for a reason that will not pass.
func (s *Self) persist(ctx context.Context, try func() error) (last error) {
	_, err := backoff.Retry(ctx, func() (any, error) {
		err := try()
		if last != nil && err != nil && isOver(ctx) { // this attempt was cut short, and the one before knows what is wrong
			return nil, backoff.Permanent(last)
		}
		last = err
		if last == nil || !errkind.Is(last, errkind.NoLeader) && !errkind.Is(last, errkind.UnknownOutcome) {
			return nil, backoff.Permanent(last)
		}
		s.Logger.Debug("joining failed, will retry", "err", last)
		return nil, last
	}, backoff.WithBackOff(backoff.NewConstantBackOff(joinRetry)))
	if err == nil {
		return nil
	}
	return last // it says more than the end of ctx
}

// isOver reports whether ctx has ended. gRPC may notice the deadline a moment before ctx does.
func isOver(ctx context.Context) bool {
	deadline, limited := ctx.Deadline()
	return ctx.Err() != nil || limited && !time.Now().Before(deadline)
}

// callJoin calls Join once. clusterID is the cluster of this manager's log, or "" if it has no log.
func (s *Self) callJoin(ctx context.Context, addr, clusterID string, csr []byte) (*api.JoinResponse, error) {
	return connection.Call[api.JoinResponse](ctx, addr, s.Keys.Client(), api.RaftMembership_Join_FullMethodName, &api.JoinRequest{
		Addr: s.Addr(), Hostname: s.Hostname, ClusterID: clusterID, Replaces: s.Replace, CSR: csr,
	})
}

// Advertise changes the address at which the others reach this manager.
func (m *Member) Advertise(addr string) {
	m.Logger.Info("this manager has a new address", "addr", addr, "before", m.Addr())
	m.SetAddr(addr)
	m.Transport.Advertise(addr)
	select {
	case m.moved <- struct{}{}:
	default:
	}
}

// MovePeer sends a peer's messages to its new address, and passes the request on to the peer.
func (m *Member) MovePeer(ctx context.Context, r *holdfast.UpdateMemberRequest) (*holdfast.UpdateMemberResponse, error) {
	m.Transport.Moved(r.RaftID, r.Addr)
	return connection.Call[holdfast.UpdateMemberResponse](ctx, r.Addr, m.Keys.Client(), holdfast.Cluster_UpdateMember_FullMethodName, r)
}

// Announce reports this manager's address and hostname to the leader whenever the membership has others, until ctx ends.
func (m *Member) Announce(ctx context.Context) error {
	ident := m.Node.Identity()
	for {
		changed := m.Node.Changed()
		var again <-chan time.Time
		if self, ok := m.Store.Applied().Peer(ident.RaftID); !ok || self.Addr != m.Addr() || self.Hostname != m.Hostname {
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
func (m *Member) announceOnce(ctx context.Context) {
	ident := m.Node.Identity()
	_, member := m.Store.Applied().Peer(ident.RaftID)
	if !member || store.Clusters.Get(m.Store.Root(), ident.ClusterID) == nil {
		return // this manager has not caught up yet
	}
	err := m.ThroughAny(ctx, func(ctx context.Context, addr string) error {
		_, err := m.callJoin(ctx, addr, ident.ClusterID, nil)
		return err
	})
	if err != nil {
		m.Logger.Debug("could not report this manager's address", "err", err)
	}
}

// ThroughAny makes a call to the leader through this manager, which forwards it. If that fails, it tries the other managers.
func (m *Member) ThroughAny(ctx context.Context, call func(ctx context.Context, addr string) error) error {
	var errs []error
	for _, addr := range append(append([]string{m.Addr()}, m.Peers()...), m.JoinAddr) {
		if addr == "" {
			continue
		}
		try, cancel := context.WithTimeout(ctx, CallTimeout)
		err := call(try, addr)
		cancel()
		if err == nil || ctx.Err() != nil {
			return ctx.Err()
		}
		errs = append(errs, fmt.Errorf("through %s: %w", addr, err))
	}
	return errors.Join(errs...)
}

// Locate finds out which member answers at --join-addr, and gives its address to the transport, until there is a leader.
// Without it, managers that all came back at new addresses could not find each other.
func (m *Member) Locate(ctx context.Context) error {
	if m.JoinAddr == "" {
		return nil
	}
	ident, warned := m.Node.Identity(), false
	for m.Node.Leader() == 0 {
		who, err := m.Hello(ctx, m.JoinAddr)
		switch {
		case err == nil && who.ClusterID == ident.ClusterID:
			m.Transport.Moved(who.RaftID, m.JoinAddr)
		case err != nil && !warned: // a manager of another cluster has another authority, and fails here, too
			warned = true
			m.Logger.Warn("no manager of this cluster answers at --join-addr", "addr", m.JoinAddr, "err", err)
		}
		select {
		case <-time.After(announceInterval):
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
