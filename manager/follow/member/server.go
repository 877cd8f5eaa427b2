package member

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/encoding/codec"
	"holdfast/internal/model/errcode"
	"holdfast/internal/rpc/connection"
	"holdfast/manager/receive"
)

// Limits of the server.
const (
	maxRaftMessage    = 5 << 20   // SwarmKit sends up to 4 MiB at once
	maxAssembled      = 512 << 20 // a snapshot that comes in parts
	connectionWindow  = 4 << 20
	connectionTimeout = 10 * time.Second
	maxStreams        = 1000
)

// server answers what the swarm's managers ask each of them, and passes everything else on to the leader.
type server struct {
	api.UnimplementedHealthServer
	api.UnimplementedRaftServer
	swarm   string // ID of the cluster
	roster  *roster
	forward *forwarder

	inbox      chan<- *pb.Message // nil while this manager joins
	assembling chan struct{}      // holds one item while a large snapshot is received
}

// grpc returns a server at which the swarm's managers and engines may call.
func (s *server) grpc(logger *slog.Logger, keys *ca.Keychain) *grpc.Server {
	strangers := &receive.Strangers{TransportCredentials: keys.Server(), Allowed: forStrangers, Logger: logger}
	calls, messages := receive.New(receive.Limits{}), receive.New(receive.Limits{Message: maxRaftMessage})
	g := grpc.NewServer(
		grpc.Creds(strangers), grpc.InTapHandle(strangers.Tap),
		grpc.ForceServerCodecV2(codec.New()), grpc.MaxSendMsgSize(connection.MaxReply),
		grpc.StaticStreamWindowSize(receive.Window), grpc.StaticConnWindowSize(connectionWindow),
		grpc.MaxConcurrentStreams(maxStreams), grpc.ConnectionTimeout(connectionTimeout),
		grpc.UnaryInterceptor(func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			if err := s.onlyManagers(ctx); err != nil {
				return nil, err
			}
			reply, err := handle(ctx, r)
			return reply, errkind.Status(err).Err()
		}),
		grpc.UnknownServiceHandler(calls.Unknown(func(_ any, stream grpc.ServerStream) error {
			return errkind.Status(s.pass(stream)).Err()
		})),
	)
	api.RegisterHealthServer(messages.Registrar(g), s)
	api.RegisterRaftServer(messages.Registrar(g), s)
	return g
}

// forStrangers reports whether a method may be called without a certificate: those with which a node joins.
func forStrangers(method string) bool {
	switch method {
	case "/docker.swarmkit.v1.CA/GetRootCACertificate", "/docker.swarmkit.v1.NodeCA/IssueNodeCertificate", "/docker.swarmkit.v1.NodeCA/NodeCertificateStatus":
		return true
	}
	return false
}

// caller returns who calls: nobody, if there is no certificate.
func (s *server) caller(ctx context.Context) (ca.Identity, error) {
	who, _, err := ca.PeerOf(ctx)
	switch {
	case err != nil || who == ca.Identity{}:
		return who, err
	case who.Cluster != s.swarm:
		return who, errkind.New(errkind.NotAllowed, "the certificate of %s is for another swarm", who.Name)
	case s.roster.blocked(who.Name):
		return who, errkind.New(errkind.NotAllowed, "node %s was removed from swarm", who.Name) // the words that engines know
	}
	return who, nil
}

func (s *server) onlyManagers(ctx context.Context) error {
	who, err := s.caller(ctx)
	if err == nil && who.Role != ca.Manager {
		err = errkind.New(errkind.NotAllowed, "only managers of the swarm may call this")
	}
	return errkind.Status(err).Err()
}

// pass hands a call to the forwarder.
func (s *server) pass(stream grpc.ServerStream) error {
	who, err := s.caller(stream.Context())
	if err != nil {
		return err
	}
	if s.forward == nil {
		return errNoLeader() // this manager joins
	}
	return s.forward.stream(who, stream)
}

// Check implements api.HealthServer. The leader calls it before it adds a member.
func (*server) Check(context.Context, *api.HealthCheckRequest) (*api.HealthCheckResponse, error) {
	return &api.HealthCheckResponse{Status: api.HealthCheckResponse_SERVING}, nil
}

// ResolveAddress implements api.RaftServer.
func (s *server) ResolveAddress(_ context.Context, r *api.ResolveAddressRequest) (*api.ResolveAddressResponse, error) {
	if addr := s.roster.addr(r.RaftID); addr != "" {
		return &api.ResolveAddressResponse{Addr: addr}, nil
	}
	return nil, errcode.NotFound.New().On("member", fmt.Sprint(r.RaftID))
}

// ProcessRaftMessage implements api.RaftServer.
func (s *server) ProcessRaftMessage(ctx context.Context, r *api.ProcessRaftMessageRequest) (*api.ProcessRaftMessageResponse, error) {
	m, err := decodeMessage(r.Message)
	if err != nil {
		return nil, err
	}
	return &api.ProcessRaftMessageResponse{}, s.receive(ctx, m)
}

// StreamRaftMessage implements api.RaftServer. Each stream is one message. A large snapshot comes in parts, each a message with a part of the data.
func (s *server) StreamRaftMessage(stream grpc.ClientStreamingServer[api.StreamRaftMessageRequest, api.StreamRaftMessageResponse]) error {
	err := s.onlyManagers(stream.Context())
	var m *pb.Message
	if err == nil {
		m, err = s.assemble(stream.Recv)
	}
	if err == nil {
		err = s.receive(stream.Context(), m)
	}
	if err != nil {
		return errkind.Status(err).Err()
	}
	return stream.SendAndClose(&api.StreamRaftMessageResponse{})
}

// assemble returns the message that is sent in parts.
func (s *server) assemble(next func() (*api.StreamRaftMessageRequest, error)) (*pb.Message, error) {
	var whole *pb.Message
	for parts := 0; ; parts++ {
		r, err := next()
		switch {
		case errors.Is(err, io.EOF) && whole != nil:
			return whole, nil
		case errors.Is(err, io.EOF):
			return nil, errkind.New(errkind.Invalid, "the message is missing")
		case err != nil:
			return nil, err
		}
		part, err := decodeMessage(r.Message)
		if err != nil {
			return nil, err
		}
		if whole == nil {
			whole = part
			continue
		}
		if parts == 1 {
			select {
			case s.assembling <- struct{}{}:
				defer func() { <-s.assembling }()
			default:
				return nil, errkind.New(errkind.Limit, "another snapshot is being received")
			}
		}
		if err := extend(whole, part); err != nil {
			return nil, err
		}
	}
}

// extend adds a part of a snapshot to those before it.
func extend(whole, part *pb.Message) error {
	if whole.GetType() != pb.MsgSnap || part.GetType() != pb.MsgSnap || part.GetIndex() != whole.GetIndex() || whole.GetSnapshot() == nil {
		return errkind.New(errkind.Invalid, "only a snapshot may have several parts")
	}
	if len(whole.Snapshot.Data)+len(part.GetSnapshot().GetData()) > maxAssembled {
		return errkind.New(errkind.Limit, "the snapshot is larger than %d MiB", maxAssembled>>20)
	}
	whole.Snapshot.Data = append(whole.Snapshot.Data, part.GetSnapshot().GetData()...)
	return nil
}

func decodeMessage(data []byte) (*pb.Message, error) {
	m := &pb.Message{}
	if err := proto.Unmarshal(data, m); err != nil {
		return nil, errkind.New(errkind.Invalid, "the message cannot be decoded: %v", err)
	}
	return m, nil
}

// receive passes a message on to the loop.
func (s *server) receive(ctx context.Context, m *pb.Message) error {
	if s.inbox == nil {
		return errkind.New(errkind.NoLeader, "this manager is joining")
	}
	select {
	case s.inbox <- m:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// listen opens the address at which the swarm calls this manager.
func listen(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, errkind.New(errkind.Refused, "cannot listen for the swarm's managers and engines: %v", err).
			WithHint("choose another port that all nodes can reach; a Docker manager on this machine uses port 2377")
	}
	return l, nil
}
