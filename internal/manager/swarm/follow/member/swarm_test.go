package member

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
)

// The Raft IDs of the swarm's only manager, and of the node n if that has a vote.
const (
	leaderID = 1
	voterID  = 9
)

// docker is a manager of a swarm with all that enrolling, observing and leaving need. The node that enrolls has the ID n.
type docker struct {
	api.UnimplementedCAServer
	api.UnimplementedNodeCAServer
	api.UnimplementedRaftMembershipServer
	api.UnimplementedControlServer
	root            *ca.Root
	addr            string
	manager, worker string // tokens

	mu    sync.Mutex
	role  ca.Role
	csr   []byte
	said  []string // the calls that changed something
	fails []error  // of the next calls of Leave and RemoveNode

	hasVote, isRemoved bool // of n
	lacksQuorum        bool
}

// note records a change, unless the call is to fail. The caller holds the lock.
func (d *docker) note(what string) error {
	if len(d.fails) > 0 {
		err := d.fails[0]
		d.fails = d.fails[1:]
		if err != nil {
			return err
		}
	}
	d.said = append(d.said, what)
	return nil
}

func (d *docker) GetRootCACertificate(context.Context, *api.GetRootCACertificateRequest) (*api.GetRootCACertificateResponse, error) {
	return &api.GetRootCACertificateResponse{Certificate: d.root.Certificate}, nil
}

func (d *docker) IssueNodeCertificate(_ context.Context, r *api.IssueNodeCertificateRequest) (*api.IssueNodeCertificateResponse, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch r.Token {
	case d.manager:
		d.role = ca.Manager
	case d.worker:
		d.role = ca.Worker
	default:
		return nil, status.Error(codes.InvalidArgument, "A valid join token is necessary to join this cluster")
	}
	d.csr = r.CSR
	d.said = append(d.said, "node "+r.Availability.String())
	return &api.IssueNodeCertificateResponse{NodeID: "n"}, nil
}

func (d *docker) NodeCertificateStatus(context.Context, *api.NodeCertificateStatusRequest) (*api.NodeCertificateStatusResponse, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	chain, err := d.root.Issue(d.csr, ca.Identity{Name: "n", Role: d.role, Cluster: "swarm"}, ca.Life(time.Now(), time.Hour))
	return &api.NodeCertificateStatusResponse{
		Status: &api.IssuanceStatus{State: api.IssuanceStatus_ISSUED}, Certificate: &api.Certificate{CSR: d.csr, Certificate: chain},
	}, err
}

func (d *docker) own() *api.Node {
	n := &api.Node{ID: "n"}
	if d.hasVote {
		n.ManagerStatus = &api.ManagerStatus{RaftID: voterID, Addr: "127.0.0.1:4"} // nothing listens on this port
	}
	return n
}

func (d *docker) ListNodes(context.Context, *api.ListNodesRequest) (*api.ListNodesResponse, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.lacksQuorum {
		return nil, status.Error(codes.Unknown, "The swarm does not have a leader.")
	}
	leader := &api.Node{ID: "m", ManagerStatus: &api.ManagerStatus{RaftID: leaderID, Addr: d.addr, Leader: true}}
	return &api.ListNodesResponse{Nodes: []*api.Node{leader, d.own()}}, nil
}

func (d *docker) GetNode(_ context.Context, r *api.GetNodeRequest) (*api.GetNodeResponse, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.NodeID != "n" || d.isRemoved {
		return nil, status.Error(codes.NotFound, "no such node")
	}
	return &api.GetNodeResponse{Node: d.own()}, nil
}

func (d *docker) Leave(_ context.Context, r *api.LeaveRequest) (*api.LeaveResponse, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r.Node.GetRaftID() != voterID || !d.hasVote {
		return nil, status.Error(codes.NotFound, "no such member")
	}
	err := d.note("leave")
	d.hasVote = err != nil
	return &api.LeaveResponse{}, err
}

func (d *docker) RemoveNode(_ context.Context, r *api.RemoveNodeRequest) (*api.RemoveNodeResponse, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.hasVote {
		return nil, status.Error(codes.FailedPrecondition, "the node is a member of the raft cluster")
	}
	err := d.note("remove " + r.NodeID)
	d.isRemoved = err == nil
	return &api.RemoveNodeResponse{}, err
}

// with calls fn while no call of the manager runs.
func (d *docker) with(fn func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	fn()
}

func newDocker(t *testing.T) *docker {
	t.Helper()
	root, err := ca.NewRoot(time.Now())
	noError(t, err)
	b, err := root.NewBundle(ca.Identity{Name: "m", Role: ca.Manager, Cluster: "swarm"}, ca.Life(time.Now(), time.Hour))
	noError(t, err)
	keys := newKeychain()
	noError(t, keys.Replace(b))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	noError(t, err)

	d := &docker{root: root, addr: l.Addr().String(), manager: ca.NewToken(root.Certificate), worker: ca.NewToken(root.Certificate)}
	s := grpc.NewServer(grpc.Creds(keys.Server()), grpc.ForceServerCodecV2(codec.New()))
	api.RegisterCAServer(s, d)
	api.RegisterNodeCAServer(s, d)
	api.RegisterRaftMembershipServer(s, d)
	api.RegisterControlServer(s, d)

	done := make(chan error, 1)
	go func() { done <- connection.Serve(s, l) }()
	t.Cleanup(func() {
		s.Stop()
		noError(t, <-done)
	})
	return d
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
