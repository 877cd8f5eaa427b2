package member

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/internal/encoding/codec"
	"holdfast/internal/rpc/connection"
)

// world has a leader that repeats what it is asked, and a member that passes calls on to it.
type world struct {
	t      *testing.T
	root   *ca.Root
	server *server
	addr   string // of the member
	got    chan metadata.MD
	inbox  chan *pb.Message
}

func newWorld(t *testing.T) *world {
	t.Helper()
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, root: root, got: make(chan metadata.MD, 10), inbox: make(chan *pb.Message, 1)}
	leader := w.serve(grpc.NewServer(
		grpc.Creds(w.keys("leader", ca.Manager, "swarm").Server()), grpc.ForceServerCodecV2(codec.New()), grpc.UnknownServiceHandler(w.repeat),
	))
	r, err := openRoster(filepath.Join(t.TempDir(), "members.json"))
	if err == nil {
		err = r.add([]*api.RaftMember{{RaftID: 1, Addr: leader}})
	}
	if err == nil {
		err = r.block(&api.Cluster{BlacklistedCertificates: map[string]*api.BlacklistedCertificate{"removed": {}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	keys := w.keys("member", ca.Manager, "swarm")
	f := &forwarder{lead: newLeadership(), roster: r, conns: &conns{creds: keys.Client(), all: map[string]*grpc.ClientConn{}}}
	t.Cleanup(func() {
		if err := f.conns.close(); err != nil {
			t.Error(err)
		}
	})
	f.lead.set(1)
	w.server = &server{swarm: "swarm", roster: r, forward: f, inbox: w.inbox, assembling: make(chan struct{}, 1)}
	w.addr = w.serve(w.server.grpc(slog.New(slog.DiscardHandler), keys))
	return w
}

func (w *world) serve(s *grpc.Server) (addr string) {
	w.t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- connection.Serve(s, l) }()
	w.t.Cleanup(func() {
		s.Stop()
		if err := <-done; err != nil {
			w.t.Error(err)
		}
	})
	return l.Addr().String()
}

func (w *world) keys(name string, role ca.Role, swarm string) *ca.Keychain {
	w.t.Helper()
	b, err := w.root.NewBundle(ca.Identity{Name: name, Role: role, Cluster: swarm}, ca.Life(time.Now(), time.Hour))
	k := newKeychain()
	if err == nil {
		err = k.Replace(b)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return k
}

// repeat answers each message with the same one.
func (w *world) repeat(_ any, stream grpc.ServerStream) error {
	md, _ := metadata.FromIncomingContext(stream.Context())
	w.got <- md
	for {
		var m codec.Raw
		err := stream.RecvMsg(&m)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && string(m) == "fail" {
			err = status.Error(codes.NotFound, "node not registered")
		}
		if err == nil {
			err = stream.SendMsg(m)
		}
		if err != nil {
			return err
		}
	}
}

func (w *world) dial(creds credentials.TransportCredentials) *grpc.ClientConn {
	w.t.Helper()
	conn, err := dial(w.addr, creds)
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			w.t.Error(err)
		}
	})
	return conn
}

// Calls arrive at the leader with their real caller, whatever the caller says about itself.
func TestForward(t *testing.T) {
	w := newWorld(t)
	const heartbeat, root = "/docker.swarmkit.v1.Dispatcher/Heartbeat", "/docker.swarmkit.v1.CA/GetRootCACertificate"
	for _, c := range []struct {
		name, method string
		creds        credentials.TransportCredentials
		claims       []string
		code         codes.Code
		caller       string
	}{
		{"a worker", heartbeat, w.keys("w", ca.Worker, "swarm").Client(), nil, codes.OK, "w swarm-worker swarm"},
		{"a worker that claims to be a manager", heartbeat, w.keys("w", ca.Worker, "swarm").Client(), []string{keyName, "m", keyRole, "swarm-manager"}, codes.OK, "w swarm-worker swarm"},
		{"a manager", heartbeat, w.keys("m", ca.Manager, "swarm").Client(), nil, codes.OK, "m swarm-manager swarm"},
		{"nobody, to join", root, w.keys("w", ca.Worker, "swarm").Anonymous(), []string{keyRole, "swarm-manager"}, codes.OK, "  "},
		{"nobody", heartbeat, w.keys("w", ca.Worker, "swarm").Anonymous(), nil, codes.PermissionDenied, ""},
		{"a node of another swarm", heartbeat, w.keys("w", ca.Worker, "other").Client(), nil, codes.PermissionDenied, ""},
		{"a node that was removed", heartbeat, w.keys("removed", ca.Manager, "swarm").Client(), nil, codes.PermissionDenied, ""},
		{"a manager that takes this one for the leader", heartbeat, w.keys("m", ca.Manager, "swarm").Client(), []string{keyRedirect, "m"}, codes.Unavailable, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx := metadata.AppendToOutgoingContext(t.Context(), c.claims...)
			var reply codec.Raw
			err := w.dial(c.creds).Invoke(ctx, c.method, codec.Raw("hello"), &reply)
			if status.Code(err) != c.code {
				t.Fatalf("got %v, want %v", err, c.code)
			}
			if err != nil {
				return
			}
			md := <-w.got
			caller := strings.Join([]string{strings.Join(md.Get(keyName), "+"), strings.Join(md.Get(keyRole), "+"), strings.Join(md.Get(keyCluster), "+")}, " ")
			if string(reply) != "hello" || caller != c.caller || strings.Join(md.Get(keyForwarded), "") != "true" || !strings.HasPrefix(md.Get(keyAddr)[0], "127.0.0.1:") {
				t.Errorf("the leader got %v and answered %q", md, reply)
			}
		})
	}
}

// Streams go both ways, end with the leader's error, and end when another one leads.
func TestForwardStream(t *testing.T) {
	w := newWorld(t)
	conn := w.dial(w.keys("w", ca.Worker, "swarm").Client())
	open := func() grpc.ClientStream {
		t.Helper()
		s, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/docker.swarmkit.v1.LogBroker/PublishLogs")
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	say := func(s grpc.ClientStream, text string) error {
		t.Helper()
		if err := s.SendMsg(codec.Raw(text)); err != nil && !errors.Is(err, io.EOF) { // the stream has ended, and RecvMsg says why
			t.Fatal(err)
		}
		var m codec.Raw
		err := s.RecvMsg(&m)
		if err == nil && string(m) != text {
			t.Errorf("got %q, want %q", m, text)
		}
		return err
	}
	s := open()
	for _, text := range []string{"one", "", strings.Repeat("x", 3<<20)} {
		if err := say(s, text); err != nil {
			t.Fatal(err)
		}
	}
	if err := say(s, "fail"); status.Code(err) != codes.NotFound || status.Convert(err).Message() != "node not registered" {
		t.Errorf("the leader's error arrives as %v", err)
	}
	s = open()
	if err := say(s, "one"); err != nil {
		t.Fatal(err)
	}
	w.server.forward.lead.set(0)
	if err := s.RecvMsg(new(codec.Raw)); status.Code(err) != codes.Unavailable {
		t.Errorf("after the leader was lost: %v", err)
	}
	if err := say(open(), "one"); status.Code(err) != codes.Unavailable {
		t.Errorf("without a leader: %v", err)
	}
}

// A large snapshot comes in parts. Only managers may send messages.
func TestRaftMessages(t *testing.T) {
	w := newWorld(t)
	part := func(typ pb.MessageType, index uint64, data string) *api.StreamRaftMessageRequest {
		m, err := proto.Marshal(&pb.Message{Type: typ.Enum(), Index: new(index), Snapshot: &pb.Snapshot{Data: []byte(data)}})
		if err != nil {
			t.Fatal(err)
		}
		return &api.StreamRaftMessageRequest{Message: m}
	}
	for _, c := range []struct {
		name  string
		role  ca.Role
		parts []*api.StreamRaftMessageRequest
		code  codes.Code
		want  string
	}{
		{"one", ca.Manager, []*api.StreamRaftMessageRequest{part(pb.MsgApp, 1, "a")}, codes.OK, "a"},
		{"a snapshot in parts", ca.Manager, []*api.StreamRaftMessageRequest{part(pb.MsgSnap, 1, "a"), part(pb.MsgSnap, 1, "b"), part(pb.MsgSnap, 1, "c")}, codes.OK, "abc"},
		{"none", ca.Manager, nil, codes.InvalidArgument, ""},
		{"parts of two", ca.Manager, []*api.StreamRaftMessageRequest{part(pb.MsgSnap, 1, "a"), part(pb.MsgSnap, 2, "b")}, codes.InvalidArgument, ""},
		{"parts of something else", ca.Manager, []*api.StreamRaftMessageRequest{part(pb.MsgApp, 1, "a"), part(pb.MsgApp, 1, "b")}, codes.InvalidArgument, ""},
		{"nonsense", ca.Manager, []*api.StreamRaftMessageRequest{{Message: []byte("x")}}, codes.InvalidArgument, ""},
		{"from a worker", ca.Worker, []*api.StreamRaftMessageRequest{part(pb.MsgApp, 1, "a")}, codes.PermissionDenied, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			stream, err := api.NewRaftClient(w.dial(w.keys("m", c.role, "swarm").Client())).StreamRaftMessage(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range c.parts {
				if err := stream.Send(p); err != nil && !errors.Is(err, io.EOF) { // it was refused before
					t.Fatal(err)
				}
			}
			if _, err := stream.CloseAndRecv(); status.Code(err) != c.code {
				t.Fatalf("got %v, want %v", err, c.code)
			}
			if c.code != codes.OK {
				return
			}
			if m := <-w.inbox; string(m.GetSnapshot().GetData()) != c.want {
				t.Errorf("got %v", m)
			}
		})
	}
}
