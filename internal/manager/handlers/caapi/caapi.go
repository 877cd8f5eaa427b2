// Package caapi serves SwarmKit's CA and NodeCA: nodes get their certificates here, with a join token, and renew them
// with the certificate that they have.
//
// Each manager has the cluster's root key in its state. Managers renew their own certificates with it, and do not call
// this service for that.
package caapi

import (
	"context"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// Store is where nodes are written.
type Store interface {
	// Update runs fn in a transaction and returns when its outcome is known. fn may run twice.
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
	// Root returns the state that this manager has.
	Root() store.ReadTx
}

// Config is what a Server needs. All fields but Showing must be set.
type Config struct {
	Store     Store
	Reader    query.Reader
	ClusterID string
	Clock     func() time.Time
	// Showing is called before a person gets the unlock key.
	Showing func(ctx context.Context, key []byte)
}

// Server implements api.CAServer and api.NodeCAServer.
type Server struct {
	api.UnimplementedCAServer
	api.UnimplementedNodeCAServer
	cfg Config
}

// New returns a server.
func New(c Config) *Server { return &Server{cfg: c} }

func (s *Server) cluster() (*api.Cluster, error) {
	if c := store.Clusters.Get(s.cfg.Store.Root(), s.cfg.ClusterID); c != nil {
		return c, nil
	}
	return nil, errkind.New(errkind.NoLeader, "this manager is starting").WithHint("try again, or try another manager")
}

// GetRootCACertificate implements api.CAServer.
func (s *Server) GetRootCACertificate(context.Context, *api.GetRootCACertificateRequest) (*api.GetRootCACertificateResponse, error) {
	c, err := s.cluster()
	if err != nil {
		return nil, err
	}
	return &api.GetRootCACertificateResponse{Certificate: c.RootCA.CACert, Lineage: certificates.Lineage(c)}, nil
}

// leaderTimeout limits how long a manager looks for a leader before it answers from its own state.
const leaderTimeout = 2 * time.Second

// GetUnlockKey implements api.CAServer. The caller must be a member now, as the leader sees it. Without a leader this
// manager's own state decides, so that two of three managers that were restarted are unlocked by the third.
func (s *Server) GetUnlockKey(ctx context.Context, _ *api.GetUnlockKeyRequest) (*api.GetUnlockKeyResponse, error) {
	forPerson := hasDeadlineOfPerson(ctx) // before the wait for a leader uses up a part of the deadline
	limited, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	limited = metadata.NewIncomingContext(limited, nil) // the caller does not choose how fresh the state is
	if _, err := s.cfg.Reader.Read(limited); err != nil && !errkind.Is(err, errkind.NoLeader) && limited.Err() == nil {
		return nil, err
	}
	c, err := s.cluster()
	if err != nil {
		return nil, err
	}
	caller := call.CallerFrom(ctx)
	if caller.Role == ca.Manager {
		if n := store.Nodes.Get(s.cfg.Store.Root(), caller.Name); n == nil || n.Role != api.NodeRole_MANAGER {
			return nil, errkind.New(errkind.NotAllowed, "is not a manager of this cluster").On(store.Nodes.Noun(), caller.Name)
		}
	}
	r := &api.GetUnlockKeyResponse{Version: c.Meta.Version}
	r.UnlockKey, r.OlderKeys = clusterkeys.UnlockKeys(c)
	switch {
	case caller.Role == ca.Manager: // no person sees the key
	case caller.Role == call.ManagerEngine && !forPerson, clusterstate.IsHandedBack(c): // an engine locks itself with this key, or has done so
		r.UnlockKey = clusterkeys.KeyInForce(c)
	case c.UnshownUnlockKey != nil && s.cfg.Showing != nil:
		s.cfg.Showing(ctx, r.UnlockKey)
	}
	if caller.Role == call.ManagerEngine {
		r.OlderKeys = nil
	}
	return r, nil
}

// hasDeadlineOfPerson reports whether a manager engine asks for the unlock key on behalf of a person. An engine also asks for itself,
// whenever it receives a certificate. Only the deadline tells the two apart: 5 seconds for itself, and 20 for a person. Any other deadline
// counts as the engine's, because managers that lock themselves with a key that nobody has seen cannot be started again.
func hasDeadlineOfPerson(ctx context.Context) bool {
	const ofEngine, longest = 5 * time.Second, time.Minute
	deadline, limited := ctx.Deadline()
	left := time.Until(deadline)
	return limited && left > ofEngine && left < longest
}

// IssueNodeCertificate implements api.NodeCAServer. The transaction sees the present join tokens, whatever state the
// caller asks to read.
func (s *Server) IssueNodeCertificate(ctx context.Context, r *api.IssueNodeCertificateRequest) (*api.IssueNodeCertificateResponse, error) {
	resp := &api.IssueNodeCertificateResponse{NodeMembership: api.NodeSpec_ACCEPTED}
	result, err := s.cfg.Store.Update(ctx, func(tx *store.Tx) error {
		c := store.Clusters.Get(tx, s.cfg.ClusterID)
		owner, err := ownerOf(tx, c, call.CallerFrom(ctx), r, s.cfg.Clock())
		if err != nil {
			return err
		}
		if r.Token != "" {
			if err := checkLoopback(tx, call.CallerFrom(ctx).Addr); err != nil {
				return err
			}
		}
		chain, err := certificates.SignNode(c, r.CSR, owner, s.cfg.Clock())
		if err != nil {
			return err
		}
		isEngine := r.Token != "" && r.NodeID == "" || store.Nodes.Get(tx, owner.Name).GetManagerEngine() != nil
		resp.NodeID = owner.Name
		if owner.Role == ca.Manager && !isEngine {
			tx.PrecedeUpgrade() // the upgrade may need this manager for its quorum
			resp.Certificate = chain
			if store.Nodes.Get(tx, owner.Name) == nil {
				return nil // the node comes with the member
			}
		}
		return keep(tx, owner.Name, r, certificates.Issued(owner, r.CSR, chain))
	})
	if errkind.Is(err, errkind.NoLeader) && isReturning(call.CallerFrom(ctx), r) {
		return s.issueWithoutLeader(r)
	}
	if err != nil {
		return nil, err
	}
	if result.Replayed && len(result.IDs) > 0 { // the first request made the node
		resp.NodeID = result.IDs[0]
	}
	return resp, nil
}

// issueWithoutLeader signs the certificate of a returning manager from this manager's own state. There may be no quorum without that one.
// It has the certificate recorded once there is a leader.
func (s *Server) issueWithoutLeader(r *api.IssueNodeCertificateRequest) (*api.IssueNodeCertificateResponse, error) {
	c, err := s.cluster()
	if err == nil {
		err = checkReturning(s.cfg.Store.Root(), c, r, s.cfg.Clock())
	}
	if err != nil {
		return nil, err
	}
	chain, err := certificates.SignNode(c, r.CSR, ca.Identity{Name: r.NodeID, Role: ca.Manager, Cluster: c.ID}, s.cfg.Clock())
	return &api.IssueNodeCertificateResponse{NodeID: r.NodeID, NodeMembership: api.NodeSpec_ACCEPTED, Certificate: chain}, err
}

// isReturning reports whether a request claims to be of a manager whose certificate is no longer accepted.
func isReturning(caller call.Caller, r *api.IssueNodeCertificateRequest) bool {
	return caller.Role == "" && r.Token == "" && r.NodeID != ""
}

// ownerOf returns whose certificate is asked for: that of a new node by its join token, or the caller's own, which the caller
// proves with the certificate or its key.
func ownerOf(tx *store.Tx, c *api.Cluster, caller call.Caller, r *api.IssueNodeCertificateRequest, now time.Time) (ca.Identity, error) {
	tokens := &c.RootCA.JoinTokens
	owner := ca.Identity{Name: caller.Name, Role: caller.Role, Cluster: c.ID}
	switch {
	case ca.SameToken(tokens.Manager, r.Token) && r.NodeID == "": // a Docker Engine
		owner.Name, owner.Role = tx.NewID(), ca.Manager
		return owner, nil
	case ca.SameToken(tokens.Manager, r.Token):
		owner.Name, owner.Role = r.NodeID, ca.Manager
		if !id.Valid(r.NodeID) {
			return owner, errkind.Field("node_id", "is not the ID of a node")
		}
		if store.Nodes.Get(tx, r.NodeID) != nil {
			return owner, errkind.New(errkind.Refused, "has a certificate already").On(store.Nodes.Noun(), r.NodeID).
				WithHint("remove the node, or join the machine with an empty state directory")
		}
	case ca.SameToken(tokens.Worker, r.Token):
		owner.Name, owner.Role = tx.NewID(), ca.Worker
	case r.Token != "":
		return owner, errcode.InvalidToken.At("token").WithHint("ctl cluster token prints the current tokens")
	case isReturning(caller, r):
		owner.Name, owner.Role = r.NodeID, ca.Manager
		return owner, checkReturning(tx, c, r, now)
	case caller.Role == ca.Worker || caller.Role == call.ManagerEngine: // its role may have been changed
		owner.Role = ca.Worker
		if kinds.IsManagerEngine(store.Nodes.Get(tx, caller.Name)) {
			owner.Role = ca.Manager
		}
	case caller.Role != ca.Manager:
		return owner, errcode.NoToken.New()
	}
	return owner, nil
}

// checkReturning fails unless a request comes from a manager that was off while the authority was replaced. Nobody accepts
// its certificate anymore, but it has the key. If managers are locked, the certificate must not have expired: else whoever
// finds its disk later could unlock it.
func checkReturning(tx store.ReadTx, c *api.Cluster, r *api.IssueNodeCertificateRequest, now time.Time) error {
	refused := errkind.New(errkind.NotAllowed, "a certificate request requires a join token, or the node's current certificate or key").
		WithHint("rejoin the manager with an empty state directory")
	n := store.Nodes.Get(tx, r.NodeID)
	if n == nil || n.Role != api.NodeRole_MANAGER || kinds.IsManagerEngine(n) {
		return refused
	}
	had, err := ca.Describe(n.Certificate.Certificate)
	if err != nil || !had.HasKeyOf(r.CSR) || c.Spec.EncryptionConfig.AutoLockManagers && now.After(had.Valid.Until) {
		return refused
	}
	return nil
}

// keep stores the certificate of a node. An engine's node may be new.
func keep(tx *store.Tx, nodeID string, r *api.IssueNodeCertificateRequest, issued api.Certificate) error {
	n, write := store.Nodes.Get(tx, nodeID).Copy(), store.Nodes.Update
	switch {
	case n != nil:
	case r.Token == "":
		return errkind.New(errkind.NotFound, "was removed from the cluster").On(store.Nodes.Noun(), nodeID).
			WithHint("rejoin the node with a join token")
	default:
		spec := api.NodeSpec{DesiredRole: issued.Role, Membership: api.NodeSpec_ACCEPTED, Availability: r.Availability}
		n, write = (&api.Node{ID: nodeID, Role: issued.Role, Spec: spec}), store.Nodes.Create
		if issued.Role == api.NodeRole_MANAGER {
			n.ManagerEngine = &api.ManagerEngine{}
		}
	}
	if err := rules.KeepCertificate(n, issued); err != nil {
		return err
	}
	_, err := write(tx, n)
	return err
}

// NodeCertificateStatus implements api.NodeCAServer.
func (s *Server) NodeCertificateStatus(ctx context.Context, r *api.NodeCertificateStatusRequest) (*api.NodeCertificateStatusResponse, error) {
	tx, err := s.cfg.Reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	o, err := query.ByID(tx, store.Nodes.AnyTable, r.NodeID)
	if err != nil {
		return nil, err
	}
	n, _ := o.(*api.Node)
	return &api.NodeCertificateStatusResponse{Status: &n.Certificate.Status, Certificate: &n.Certificate}, nil
}
