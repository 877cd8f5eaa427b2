// Package clusterapi serves the two services that manage the managers of a cluster. Cluster lists and removes
// members, shows how far each one is, and compacts the history; RaftMembership lets managers join and leave.
//
//	cfg := clusterapi.Config{Node: node, Store: store, ...}
//	holdfast.RegisterClusterServer(s, clusterapi.New(cfg))
//	api.RegisterRaftMembershipServer(s, clusterapi.NewMembership(cfg))
//
// Both run on the leader, to which the other managers forward the calls. Without a leader, every manager answers
// Members and UpdateMember.
package clusterapi

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/manager/rules/quota"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

// Node is the part of the raft node that this package uses.
type Node interface {
	Status(ctx context.Context) (raft.Status, error)
	ReadIndex(ctx context.Context) error
	Leader() uint64
	WaitFor(ctx context.Context, ok func() bool) error
	Remove(ctx context.Context, raftID uint64) error
	TransferTo(ctx context.Context, raftID uint64) error
	Change(ctx context.Context, change state.ChangeType, peer holdfast.Peer) error
}

// Store is the part of the store that this package uses.
type Store interface {
	Applied() state.Applied
	Status() store.Status
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
	Compact(ctx context.Context, revision uint64) (floor uint64, err error)
}

// Config configures both services.
type Config struct {
	Node      Node
	Store     Store
	ClusterID string
	RaftID    uint64
	// AppliedRevision returns the newest revision that a peer has reported as applied.
	AppliedRevision func(raftID uint64) uint64
	// Format returns the newest format that a peer can read, or 0 if it has not reported one yet.
	Format func(raftID uint64) uint32
	// Version returns the version of a member's build, or "" if the member has not reported it.
	Version func(raftID uint64) string
	// Upkeep returns how old the certificate and the backups of a member are. It may be nil, and may return nil.
	Upkeep func(raftID uint64) *holdfast.Upkeep
	// StateHash compares a peer's state hash with this manager's. It returns "equal", "differs", or "" if that is not
	// known.
	StateHash func(raftID uint64) string
	// Hello asks the manager at an address who it is.
	Hello func(ctx context.Context, addr string) (*holdfast.HelloResponse, error)
	// Advertise changes the address that this manager reports as its own.
	Advertise func(addr string)
	// MovePeer makes this manager use another address for a peer, and passes the request on to that peer.
	MovePeer func(ctx context.Context, r *holdfast.UpdateMemberRequest) (*holdfast.UpdateMemberResponse, error)
	// IssuerOf returns the key ID of the CA whose certificate a manager uses, or "". It may be nil.
	IssuerOf func(nodeID string) string
	// History returns the history of the store. It may be nil.
	History func() store.Log

	Clock func() time.Time
	// Following describes the Docker swarm that the cluster follows, or returns nil.
	Following func() *holdfast.Following
	// Migration returns the state of a hand-back, and the manager engines that take no feed. It may be nil.
	Migration func() (handBack string, unfed []string)
	// RandomID returns a random number, for new raft IDs.
	RandomID func() uint64
}

// Server implements the Cluster service.
type Server struct {
	holdfast.UnimplementedClusterServer
	cfg Config
}

// New returns the Cluster service.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// Status implements holdfast.ClusterServer.
func (s *Server) Status(ctx context.Context, _ *holdfast.StatusRequest) (*holdfast.StatusResponse, error) {
	if err := s.cfg.Node.ReadIndex(ctx); err != nil {
		return nil, err
	}
	st, err := s.cfg.Node.Status(ctx)
	if err != nil {
		return nil, err
	}
	if !st.Leading {
		return nil, errkind.New(errkind.NoLeader, "this manager is not the leader anymore").WithHint("try again")
	}
	at := s.cfg.Store.Status()
	replacing, outdated, err := s.rotation()
	if err != nil {
		return nil, err
	}
	networks, err := allocator.Use(s.cfg.Store.Root())
	if err != nil {
		return nil, err
	}
	wanted, limit := quota.Use(s.cfg.Store.Root())
	var handBack string
	var unfed []string
	if s.cfg.Migration != nil {
		handBack, unfed = s.cfg.Migration()
	}
	return &holdfast.StatusResponse{
		HandBack: handBack, UnfedEngines: unfed, AwaitedNodes: heldNodes(s.cfg.Store.Root()),
		UnlockKeyPending:   string(clusterstate.PendingKeyOf(store.ClusterOf(s.cfg.Store.Root()))),
		ReplacingAuthority: replacing, OutdatedNodes: outdated, Networks: networks, WantedTasks: wanted, MaxTasks: limit,
		ResourceQuotas: store.ResourceQuotas(s.cfg.Store.Root()),
		ClusterID:      s.cfg.ClusterID, Leader: st.Leader, Term: st.Term,
		Revision: at.Revision, Floor: at.Floor, Hash: hex.EncodeToString(at.Hash), Format: at.Format,
		Members: s.details(s.members(st)), Following: s.cfg.Following(),
	}, nil
}

// heldNodes returns the hostnames of the nodes that have not connected since the takeover.
func heldNodes(tx store.ReadTx) (names []string) {
	if c := store.ClusterOf(tx); c.GetTakeOver() == nil || clusterstate.IsHandedBack(c) {
		return nil
	}
	for o := range store.Nodes.After(tx, "") {
		if n, _ := o.(*api.Node); kinds.IsHeld(n) {
			names = append(names, store.Nodes.Name(n))
		}
	}
	slices.Sort(names)
	return names
}

// rotation reports whether the certificate authority is being replaced, and names the nodes that this waits for.
func (s *Server) rotation() (replacing bool, outdated []string, err error) {
	tx := s.cfg.Store.Root()
	c := store.Clusters.Get(tx, s.cfg.ClusterID)
	if c == nil || c.RootCA.RootRotation == nil {
		return false, nil, nil
	}
	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil {
		return false, nil, err
	}
	awaited := certificates.Outdated(c, nodes)
	if s.cfg.IssuerOf != nil {
		awaited = append(awaited, certificates.OnFormerCertificate(c, nodes, s.cfg.IssuerOf)...)
	}
	for _, n := range awaited {
		name := n.ID
		if n.Description.GetHostname() != "" {
			name = n.Description.Hostname
		}
		if n.Status.State == api.NodeStatus_DOWN {
			name += " (down)"
		}
		if !slices.Contains(outdated, name) { // a manager and its engine have the same hostname
			outdated = append(outdated, name)
		}
	}
	return true, outdated, nil
}

// details adds to each member the newest format that it reads, and how its state hash compares with this leader's.
func (s *Server) details(members []*holdfast.Member) []*holdfast.Member {
	for _, m := range members {
		m.StateHash, m.Format = "equal", store.Format
		if m.RaftID != s.cfg.RaftID {
			m.StateHash, m.Format = s.cfg.StateHash(m.RaftID), s.cfg.Format(m.RaftID)
		}
	}
	return members
}

// Members implements holdfast.ClusterServer. The leader answers, since it knows which managers can be reached.
// Without a leader, any manager lists the members, and reports only itself as reachable.
func (s *Server) Members(ctx context.Context, _ *holdfast.MembersRequest) (*holdfast.MembersResponse, error) {
	st, err := s.cfg.Node.Status(ctx)
	if err != nil {
		return nil, err
	}
	return &holdfast.MembersResponse{Members: s.members(st)}, nil
}

func (s *Server) members(st raft.Status) []*holdfast.Member {
	at := s.cfg.Store.Applied()
	members := make([]*holdfast.Member, 0, len(at.Peers))
	for _, p := range at.Peers {
		m := &holdfast.Member{
			RaftID: p.RaftID, NodeID: p.NodeID, Hostname: p.Hostname, Addr: p.Addr, Role: "voter",
			Leader: p.RaftID == st.Leader, Reachable: st.Reachable(p.RaftID),
			AppliedRevision: s.cfg.AppliedRevision(p.RaftID), Version: s.cfg.Version(p.RaftID),
		}
		if p.Learner {
			m.Role = "learner"
		}
		if s.cfg.Upkeep != nil {
			m.Upkeep = s.cfg.Upkeep(p.RaftID)
		}
		if p.RaftID == s.cfg.RaftID {
			m.AppliedRevision = at.Revision
		}
		for _, f := range st.Followers {
			if f.RaftID == p.RaftID {
				m.MatchIndex, m.State = f.Match, f.State
			}
		}
		members = append(members, m)
	}
	return members
}

// RemoveMember implements holdfast.ClusterServer.
func (s *Server) RemoveMember(ctx context.Context, r *holdfast.RemoveMemberRequest) (*holdfast.RemoveMemberResponse, error) {
	if r.RaftID == 0 {
		return nil, errcode.Empty.At("raft_id")
	}
	if err := s.cfg.Node.Remove(ctx, r.RaftID); err != nil {
		return nil, fmt.Errorf("remove member: %w", err)
	}
	return &holdfast.RemoveMemberResponse{NewUnlockKey: s.cfg.spec().EncryptionConfig.AutoLockManagers}, nil
}

// spec returns the cluster's settings.
func (c *Config) spec() api.ClusterSpec {
	return store.Clusters.Get(c.Store.Root(), c.ClusterID).GetSpec()
}

// recordTimeout is how long UpdateMember waits for the membership. There may be no leader until other members are updated, too.
const recordTimeout = 5 * time.Second

// UpdateMember implements holdfast.ClusterServer. The member itself reports the address to the leader: it names its address in each message,
// and would undo a change that it did not know of.
func (s *Server) UpdateMember(ctx context.Context, r *holdfast.UpdateMemberRequest) (*holdfast.UpdateMemberResponse, error) {
	p, ok := s.cfg.Store.Applied().Peer(r.RaftID)
	if !ok {
		return nil, errcode.NotFound.New().On("member", fmt.Sprint(r.RaftID))
	}
	if err := checkAddr(r.Addr); err != nil {
		return nil, err
	}
	if err := s.cfg.callBack(ctx, p.NodeID, r.Addr); err != nil {
		return nil, errkind.Naming(err, "member", p.Hostname)
	}
	if r.RaftID != s.cfg.RaftID {
		resp, err := s.cfg.MovePeer(ctx, r)
		return resp, errkind.Naming(err, "member", p.Hostname) // the peer calls itself "this manager"
	}
	s.cfg.Advertise(r.Addr)
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	err := s.cfg.Node.WaitFor(ctx, func() bool {
		p, _ := s.cfg.Store.Applied().Peer(r.RaftID)
		return p.Addr == r.Addr
	})
	return &holdfast.UpdateMemberResponse{Recorded: err == nil}, nil
}

// MoveLeader implements holdfast.ClusterServer.
func (s *Server) MoveLeader(ctx context.Context, r *holdfast.MoveLeaderRequest) (*holdfast.MoveLeaderResponse, error) {
	if p, ok := s.cfg.Store.Applied().Peer(r.RaftID); r.RaftID != 0 {
		switch {
		case !ok:
			return nil, errcode.NotFound.New().On("member", fmt.Sprint(r.RaftID))
		case p.Learner:
			return nil, errkind.New(errkind.Refused, "is still joining, and cannot become the leader yet").On("member", p.Hostname)
		case r.RaftID == s.cfg.RaftID:
			return &holdfast.MoveLeaderResponse{}, nil // it leads
		}
	}
	if err := s.cfg.Node.TransferTo(ctx, r.RaftID); err != nil {
		return nil, fmt.Errorf("transfer leadership: %w", err)
	}
	return &holdfast.MoveLeaderResponse{}, nil
}

// Compact implements holdfast.ClusterServer.
func (s *Server) Compact(ctx context.Context, r *holdfast.CompactRequest) (*holdfast.CompactResponse, error) {
	floor, err := s.cfg.Store.Compact(ctx, r.Revision)
	if err != nil {
		return nil, err
	}
	return &holdfast.CompactResponse{Floor: floor}, nil
}

// Unlock implements holdfast.ClusterServer. A manager that serves is unlocked.
func (*Server) Unlock(context.Context, *holdfast.UnlockRequest) (*holdfast.UnlockResponse, error) {
	return nil, errkind.New(errkind.Refused, "this manager is not locked")
}
