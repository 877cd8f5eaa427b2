package member

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/encoding/codec"
	"holdfast/manager/state/raft/storage"
)

// docker is a manager of a swarm with all that joining and leaving needs. It calls nobody back.
type docker struct {
	api.UnimplementedCAServer
	api.UnimplementedNodeCAServer
	api.UnimplementedRaftMembershipServer
	api.UnimplementedControlServer
	world           *world
	manager, worker string // tokens

	mu    sync.Mutex
	role  ca.Role
	csr   []byte
	said  []string // the calls that changed something
	fails []error  // of the next calls of Join, Leave and RemoveNode
}

func (d *docker) note(what string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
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
	return &api.GetRootCACertificateResponse{Certificate: d.world.root.Certificate}, nil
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
	chain, err := d.world.root.Issue(d.csr, ca.Identity{Name: "n", Role: d.role, Cluster: "swarm"}, ca.Life(time.Now(), time.Hour))
	return &api.NodeCertificateStatusResponse{
		Status: &api.IssuanceStatus{State: api.IssuanceStatus_ISSUED}, Certificate: &api.Certificate{CSR: d.csr, Certificate: chain},
	}, err
}

func (d *docker) Join(ctx context.Context, r *api.JoinRequest) (*api.JoinResponse, error) {
	who, _, err := ca.PeerOf(ctx)
	if err == nil {
		err = d.note("join " + who.Name + " " + r.Addr)
	}
	return &api.JoinResponse{RaftID: self, Members: []*api.RaftMember{{RaftID: self, Addr: r.Addr}, {RaftID: 1, Addr: d.world.addr}}}, err
}

func (d *docker) Leave(_ context.Context, r *api.LeaveRequest) (*api.LeaveResponse, error) {
	if r.Node.GetRaftID() != self {
		return nil, status.Error(codes.NotFound, "no such member")
	}
	return &api.LeaveResponse{}, d.note("leave")
}

func (d *docker) RemoveNode(_ context.Context, r *api.RemoveNodeRequest) (*api.RemoveNodeResponse, error) {
	return &api.RemoveNodeResponse{}, d.note("remove " + r.NodeID)
}

func newDocker(t *testing.T) *docker {
	t.Helper()
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	d := &docker{world: &world{t: t, root: root}, manager: ca.NewToken(root.Certificate), worker: ca.NewToken(root.Certificate)}
	s := grpc.NewServer(grpc.Creds(d.world.keys("m", ca.Manager, "swarm").Server()), grpc.ForceServerCodecV2(codec.New()))
	api.RegisterCAServer(s, d)
	api.RegisterNodeCAServer(s, d)
	api.RegisterRaftMembershipServer(s, d)
	api.RegisterControlServer(s, d)
	d.world.addr = d.world.serve(s)
	return d
}

// Joining goes on where it was interrupted, and leaving, too.
func TestJoinAndLeave(t *testing.T) {
	d := newDocker(t)
	store := &recorder{}
	cfg := Config{
		Dir: t.TempDir(), Listen: "127.0.0.1:0", Advertise: "10.0.0.9:2378", Store: store,
		Keys: storage.NewKeys(storage.Key{1}), Logger: slog.New(slog.DiscardHandler),
	}
	other := cfg
	other.Swarm = "other"
	if _, err := Open(cfg); !errkind.Is(err, errkind.Refused) {
		t.Errorf("before it has joined: %v", err)
	}
	unavailable, fatal := status.Error(codes.Unavailable, "no leader"), status.Error(codes.FailedPrecondition, "no")
	again := status.Error(codes.Unknown, "membership: node was removed during cluster lifetime")
	for _, step := range []struct {
		name  string
		do    func() error
		fails []error
		kind  errkind.Kind // 0: none
		said  string
	}{
		{"a token of another swarm", func() error { return Join(t.Context(), cfg, d.world.addr, ca.NewToken([]byte("other"))) }, nil, errkind.Invalid, ""},
		{"a token that was replaced", func() error { return Join(t.Context(), cfg, d.world.addr, ca.NewToken(d.world.root.Certificate)) }, nil, errkind.Invalid, ""},
		{"a worker's token", func() error { return Join(t.Context(), cfg, d.world.addr, d.worker) }, nil, errkind.Refused, "node DRAIN"},
		{"refused by the leader", func() error { return Join(t.Context(), cfg, d.world.addr, d.manager) }, []error{fatal}, errkind.Refused, "node DRAIN"},
		{"another swarm than the history's", func() error { return Join(t.Context(), other, d.world.addr, d.manager) }, nil, errkind.Refused, ""},
		{"no leader at first", func() error { return Join(t.Context(), cfg, d.world.addr, d.manager) }, []error{unavailable}, 0, "join n 10.0.0.9:2378"},
		{"joined already", func() error { return Join(t.Context(), cfg, d.world.addr, d.manager) }, nil, 0, ""},
		{"joined another swarm", func() error { return Join(t.Context(), cfg, d.world.addr, ca.NewToken([]byte("other"))) }, nil, errkind.Exists, ""},
		{"leave, and lose the leader", func() error { return Leave(t.Context(), cfg.Dir) }, []error{nil, unavailable, again}, 0, "leave, remove n"},
	} {
		d.fails, d.said = step.fails, nil
		err := step.do()
		if (err != nil) != (step.kind != 0) || err != nil && !errkind.Is(err, step.kind) {
			t.Fatalf("%s: got %v", step.name, err)
		}
		if said := strings.Join(d.said, ", "); said != step.said {
			t.Errorf("%s: the swarm did %q, want %q", step.name, said, step.said)
		}
	}
}
