package clusterapi

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/membership"
	"holdfast/manager/state/store"
)

// maxHostname is the longest hostname that a member may have, as in DNS.
const maxHostname = 253

// Membership implements the RaftMembership service.
type Membership struct {
	api.UnimplementedRaftMembershipServer
	cfg Config
}

// NewMembership returns the RaftMembership service.
func NewMembership(cfg Config) *Membership {
	return &Membership{cfg: cfg}
}

// Join implements api.RaftMembershipServer. It first calls the node back at its address, and changes nothing if that
// fails. A new node joins as a learner, and becomes a voter once it has caught up. For a member that still has its
// state, Join only updates the address and the hostname.
func (m *Membership) Join(ctx context.Context, r *api.JoinRequest) (*api.JoinResponse, error) {
	if caller := call.CallerFrom(ctx); caller.Role == call.ManagerEngine || caller.Role == ca.Worker {
		return m.joinEngine(ctx, caller, r.Addr)
	}
	if err := m.checkJoin(r); err != nil {
		return nil, err
	}
	if err := m.cfg.Node.ReadIndex(ctx); err != nil {
		return nil, err
	}
	nodeID := call.CallerFrom(ctx).Name // its certificate says who it is
	if err := m.cfg.callBack(ctx, nodeID, r.Addr); err != nil {
		return nil, err
	}
	if r.ClusterID == "" {
		if err := m.makeRoom(ctx, nodeID, r); err != nil {
			return nil, err
		}
	}
	at := m.cfg.Store.Applied()
	plan, peer, err := membership.CheckJoin(membership.Join{
		NodeID: nodeID, Addr: r.Addr, Hostname: r.Hostname, HasState: r.ClusterID != "",
	}, at.Peers)
	if err != nil {
		return nil, err
	}
	switch plan {
	case membership.Keep:
	case membership.Update:
		err = m.cfg.Node.Change(ctx, state.UpdatePeer, peer)
	case membership.Replace:
		if err = m.cfg.Node.Change(ctx, state.RemovePeer, peer); err == nil {
			peer, err = m.add(ctx, nodeID, r)
		}
	case membership.Add:
		peer, err = m.add(ctx, nodeID, r)
	}
	if err != nil {
		return nil, fmt.Errorf("join: %w", err)
	}
	return m.response(peer.RaftID), nil
}

// joinEngine gives a manager engine a Raft group of its own, with the managers as its other members. It gets no vote among these.
func (m *Membership) joinEngine(ctx context.Context, caller call.Caller, addr string) (*api.JoinResponse, error) {
	if host, port, err := net.SplitHostPort(addr); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		addr = net.JoinHostPort(caller.Addr, port)
	}
	if err := checkAddr(addr); err != nil {
		return nil, err
	}
	at := m.cfg.Store.Applied()
	var n *api.Node
	if err := m.cfg.updateAnew(ctx, func(tx *store.Tx) (err error) {
		n, err = rules.JoinEngine(tx, caller.Name, addr, membership.NewRaftID(m.cfg.RandomID, at.Peers, at.Removed))
		return err
	}); err != nil {
		return nil, err
	}
	resp := m.response(n.ManagerEngine.RaftID)
	resp.Members, resp.RemovedMembers = append(resp.Members, &api.RaftMember{RaftID: resp.RaftID, NodeID: n.ID, Addr: addr}), nil
	return resp, nil
}

func (m *Membership) add(ctx context.Context, nodeID string, r *api.JoinRequest) (holdfast.Peer, error) {
	if store.Clusters.Get(m.cfg.Store.Root(), m.cfg.ClusterID).GetFollows() != "" {
		return holdfast.Peer{}, errkind.New(errkind.Refused, "this cluster follows a Docker swarm, so no other manager can join it").
			WithHint("to add a second follower, run managerd follow on the other machine")
	}
	certificate, err := m.certify(nodeID, r.CSR)
	if err != nil {
		return holdfast.Peer{}, err
	}

	at := m.cfg.Store.Applied()
	peer := holdfast.Peer{
		RaftID: membership.NewRaftID(m.cfg.RandomID, at.Peers, at.Removed),
		NodeID: nodeID, Addr: r.Addr, Hostname: r.Hostname,
	}
	if err := m.cfg.Node.Change(ctx, state.AddLearner, peer); err != nil {
		return peer, err
	}
	_, err = m.cfg.Store.Update(ctx, func(tx *store.Tx) error {
		tx.PrecedeUpgrade()                                                            // the member is added already
		if err := rules.RemoveFormerManagers(tx, r.Hostname, r.Replaces); err != nil { // otherwise two nodes would have the same name
			return err
		}
		return recordJoin(tx, peer, r.Replaces, certificate)
	})
	return peer, err
}

// certify returns a certificate that records a new manager's key. The one that the manager has was issued before there was a node to keep
// it in. Without a request, the key is recorded once the manager runs.
func (m *Membership) certify(nodeID string, request []byte) (api.Certificate, error) {
	if len(request) == 0 {
		return api.Certificate{}, nil
	}
	owner := ca.Identity{Name: nodeID, Role: ca.Manager, Cluster: m.cfg.ClusterID}
	chain, err := certificates.SignNode(store.ClusterOf(m.cfg.Store.Root()), request, owner, m.cfg.Clock())
	return certificates.Issued(owner, request, chain), err
}

// recordJoin stores the certificate of a new manager in its node, and the --replace with which it has joined.
func recordJoin(tx *store.Tx, peer holdfast.Peer, replaces string, certificate api.Certificate) error {
	if !slices.ContainsFunc(tx.Peers(), func(p holdfast.Peer) bool { return p.NodeID == peer.NodeID }) {
		return nil // it was removed meanwhile, and its node must not come back
	}

	n, write := store.Nodes.Get(tx, peer.NodeID).Copy(), store.Nodes.Update
	if n == nil {
		n, write = leader.NewMember(peer.NodeID, peer.Hostname), store.Nodes.Create
		n.ManagerStatus = &api.ManagerStatus{RaftID: peer.RaftID, Addr: peer.Addr} // without it, a removal would not dismiss the node
	}
	n.Replaced, n.Certificate = cmp.Or(replaces, n.Replaced), certificate
	_, err := write(tx, n)
	return err
}

func (m *Membership) response(raftID uint64) *api.JoinResponse {
	at := m.cfg.Store.Applied()
	resp := &api.JoinResponse{RaftID: raftID, ClusterID: m.cfg.ClusterID, RemovedMembers: at.Removed}
	leader := m.cfg.Node.Leader()
	for _, p := range at.Peers {
		resp.Members = append(resp.Members, &api.RaftMember{
			RaftID: p.RaftID, NodeID: p.NodeID, Addr: p.Addr,
			Status: api.RaftMemberStatus{Leader: p.RaftID == leader},
		})
	}
	return resp
}

func (m *Membership) checkJoin(r *api.JoinRequest) error {
	if r.ClusterID != "" && r.ClusterID != m.cfg.ClusterID {
		return errkind.Field("cluster_id", "the node's state belongs to cluster %s, and this is cluster %s", r.ClusterID, m.cfg.ClusterID).
			WithHint("to join this cluster, use a different state directory")
	}
	if len(r.Hostname) > maxHostname {
		return errkind.Field("hostname", "is longer than %d characters", maxHostname)
	}
	return checkAddr(r.Addr)
}

func checkAddr(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return errkind.Field("addr", "is not HOST:PORT: %v", err)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || host == "" {
		return errkind.Field("addr", "%q is not HOST:PORT with a port from 1 to 65535", addr)
	}
	return nil
}

// callBack checks that the node answers at its address, and that it can read the cluster's format.
func (c *Config) callBack(ctx context.Context, nodeID, addr string) error {
	who, err := c.Hello(ctx, addr)
	switch {
	case err != nil:
		return &errkind.Error{
			Kind: errkind.Refused, Field: "addr", Err: err,
			Msg:  fmt.Sprintf("no manager answers at %s: %v", addr, err),
			Hint: "the other managers must be able to reach the joining manager at this address: see --advertise-remote-api",
		}
	case who.NodeID != nodeID:
		return errkind.New(errkind.Refused, "node %s answers at %s, instead of %s", who.NodeID, addr, nodeID).
			WithHint("give each manager its own address: see --advertise-remote-api")
	}
	if now := c.Store.Status().Format; who.Format < now {
		return errkind.New(errkind.Refused, "the cluster format is %d, but the manager at %s (version %s) supports only formats up to %d",
			now, addr, who.Version, who.Format).
			WithHint("upgrade the joining manager to the version of the other managers, or a newer one")
	}
	return nil
}

// Leave implements api.RaftMembershipServer.
func (m *Membership) Leave(ctx context.Context, r *api.LeaveRequest) (*api.LeaveResponse, error) {
	if r.Node == nil || r.Node.RaftID == 0 {
		return nil, errcode.Empty.At("node.raft_id")
	}
	if err := m.cfg.Node.Remove(ctx, r.Node.RaftID); err != nil {
		return nil, fmt.Errorf("leave: %w", err)
	}
	return &api.LeaveResponse{}, nil
}
