package manager

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/tap"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/codec"
	"holdfast/internal/connection"
	"holdfast/internal/descriptors"
	"holdfast/internal/id"
	"holdfast/internal/version"
	"holdfast/internal/wire"
	"holdfast/manager/backup"
	"holdfast/manager/caapi"
	"holdfast/manager/call"
	"holdfast/manager/clusterapi"
	"holdfast/manager/controlapi"
	"holdfast/manager/controllers"
	"holdfast/manager/dispatcher"
	"holdfast/manager/metrics"
	"holdfast/manager/objectapi"
	"holdfast/manager/proxy"
	"holdfast/manager/receive"
	"holdfast/manager/rules"
	"holdfast/manager/socket"
	"holdfast/manager/stackapi"
	"holdfast/manager/state/raft/transport"
	"holdfast/manager/state/store"
	"holdfast/manager/watchapi"
	"holdfast/manager/writeapi"
)

// Limits of a connection.
const (
	// Only a batch with a single entry, of a single transaction, is longer than 2 MiB.
	maxRaftMessage    = store.MaxTransactionBytes + 64<<10
	connectionWindow  = 4 << 20 // memory is bounded by the streams' windows, not by this
	readBuffer        = 4 << 10 // thousands of engines are connected, and mostly silent; longer messages are read past it
	streamWorkers     = 512     // a call that finds no free one gets a goroutine whose stack must grow
	maxStreams        = 1000
	connectionTimeout = 10 * time.Second
	helloTimeout      = 3 * time.Second
	digestKey         = 32
)

// listener is a listener with the credentials for its connections.
type listener struct {
	net.Listener
	creds credentials.TransportCredentials
	tap   tap.ServerInHandle // may be nil
}

func (m *Manager) listen() (err error) {
	if m.control.creds, err = socket.NewCredentials(); err != nil {
		return err
	}
	if m.control.Listener, err = socket.Listen(m.cfg.Control); err != nil {
		return err
	}
	known := methods()
	strangers := &receive.Strangers{
		TransportCredentials: m.keys.Server(), Logger: m.cfg.Logger, Limits: m.cfg.Anonymous, Limited: m.metrics.Counter(metrics.Anonymous),
		Refused: func(from net.Addr, method string, err error) {
			host, _, _ := net.SplitHostPort(from.String())
			m.audit(call.Event{Caller: call.Caller{Addr: host}, Method: method, Message: err.Error(), Err: err})
		},
		Allowed: func(method string) bool { return known[method].Callers&call.Strangers != 0 },
	}
	m.remote.creds, m.remote.tap = strangers, strangers.Tap
	if m.remote.Listener, err = net.Listen("tcp", m.cfg.Remote); err != nil {
		return errkind.Field("--listen-remote-api", "%v", err)
	}
	addr := m.cfg.Advertise
	if addr == "" {
		addr, err = Advertised(m.remote.Addr().String())
	}
	m.advertised.Store(&addr)
	return err
}

// serve makes the two gRPC servers, one for each listener. Both have the same services, but only the remote one has
// the Raft service, which managers use among themselves.
func (m *Manager) serve() error {
	files, err := descriptors.New()
	if err != nil {
		return err
	}
	icept := &call.Interceptor{
		Methods: methods(), Cluster: m.node.Identity().ClusterID, Leads: m.node.Leading, Forward: m.proxy, Calls: &m.calls, Logger: m.cfg.Logger,
		Blocked:  func(who ca.Identity) error { return rules.CheckOwner(m.store.Root(), who) },
		Position: m.store.Position,
		Audit:    m.handled, ForViewer: forViewer, Handled: m.metrics.Handled, Streaming: m.metrics.Streaming,
	}
	reads := call.Reader{Node: m.node, Store: m.store}
	m.stacks = stackapi.New(stackapi.Config{Store: m.writes, Reader: reads, Files: files, Key: randomBytes(digestKey)})
	watches := watchapi.New(watchapi.Config{
		Store: m.store, Reader: reads, Full: m.metrics.Counter(metrics.Watchers),
		HasLeader: func() bool { return m.node.Leader() != 0 },
	})
	m.metrics.Watch(m.sources(watches))
	// Messages between managers have their own limits, so that they never wait for clients.
	requests, batches := m.receiver(receive.Limits{}), m.receiver(receive.Limits{Message: maxRaftMessage})
	lines := m.receiver(receive.Limits{}) // logs wait for slow readers, and must not take the memory of other requests
	for _, l := range []listener{m.control, m.remote} {
		s := grpc.NewServer(serverOptions(
			grpc.Creds(l.creds), grpc.InTapHandle(l.tap), grpc.ChainUnaryInterceptor(icept.Unary), grpc.ChainStreamInterceptor(icept.Stream),
		)...)
		m.register(requests.Registrar(s), files, watches, icept)
		files.RegisterReflection(requests.Registrar(s))
		m.servers = append(m.servers, s)
	}
	holdfast.RegisterRaftServer(batches.Registrar(m.servers[1]), transport.NewServer(m.transport))
	api.RegisterLogBrokerServer(lines.Registrar(m.servers[1]), m.broker)
	holdfast.RegisterWorkerLogsServer(lines.Registrar(m.servers[1]), m.broker)
	return nil
}

func serverOptions(more ...grpc.ServerOption) []grpc.ServerOption {
	return append([]grpc.ServerOption{
		grpc.ForceServerCodecV2(codec.New()),
		// The first assignments of an engine cannot be split, and engines accept this much. Lists keep to their own limit.
		grpc.MaxSendMsgSize(math.MaxInt32),
		grpc.StaticStreamWindowSize(receive.Window), grpc.StaticConnWindowSize(connectionWindow),
		grpc.ReadBufferSize(readBuffer),
		grpc.NumStreamWorkers(streamWorkers), grpc.MaxConcurrentStreams(maxStreams),
		grpc.ConnectionTimeout(connectionTimeout),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 30 * time.Second, Timeout: 10 * time.Second}),
	}, more...)
}

func (m *Manager) register(s grpc.ServiceRegistrar, files *descriptors.Files, watches *watchapi.Server, icept *call.Interceptor) {
	reads := call.Reader{Node: m.node, Store: m.store}
	writes := writeapi.New(m.store, icept)
	control, objects := controlapi.New(m.writes, reads), objectapi.New(m.writes, reads, files)
	for _, to := range []grpc.ServiceRegistrar{s, writes} {
		api.RegisterControlServer(to, control)
		holdfast.RegisterObjectsServer(to, objects)
	}
	holdfast.RegisterWritesServer(s, writes)
	ident := m.node.Identity()
	cluster := clusterapi.Config{
		Node: m.node, Store: m.store, ClusterID: ident.ClusterID, RaftID: ident.RaftID,
		AppliedRevision: func(raftID uint64) uint64 {
			h, _ := m.transport.Heard(raftID)
			return h.Revision
		},
		Format:    m.formatOf,
		Version:   m.versionOf,
		Following: m.following, Advertise: m.advertise, MovePeer: m.movePeer,
		StateHash: m.hashes.statusOf, Hello: m.hello, Clock: m.cfg.clock, RandomID: randomUint64,
	}
	api.RegisterRaftMembershipServer(s, clusterapi.NewMembership(cluster))
	api.RegisterHealthServer(s, m.health)
	certificates := caapi.New(caapi.Config{Store: m.writes, Reader: reads, ClusterID: ident.ClusterID, Clock: m.cfg.clock})
	api.RegisterCAServer(s, certificates)
	api.RegisterNodeCAServer(s, certificates)
	api.RegisterDispatcherServer(s, m.dispatcher)
	api.RegisterResourceAllocatorServer(s, &dispatcher.Networks{Store: m.writes})
	holdfast.RegisterWorkersServer(s, workersServer{m.workers, m})
	api.RegisterLogsServer(s, m.logs)
	holdfast.RegisterPlacementServer(s, &controllers.Server{Store: m.writes})
	holdfast.RegisterStacksServer(s, m.stacks)
	holdfast.RegisterClusterServer(s, clusterServer{clusterapi.New(cluster), &backup.Sender{
		Store: m.store, ClusterID: ident.ClusterID, Version: version.Read().Version, Clock: m.cfg.clock,
		Wait: func(ctx context.Context) error {
			_, err := reads.Read(ctx)
			return err
		},
	}})
	holdfast.RegisterSupportServer(s, m.support)
	holdfast.RegisterWatchServer(s, watches)
	api.RegisterWatchServer(s, watchapi.NewSwarm(watches))
	healthpb.RegisterHealthServer(s, m.health.Server)
}

// clusterServer implements the Cluster service.
type clusterServer struct {
	*clusterapi.Server
	*backup.Sender
}

// formatOf returns the newest format that a peer can read, or 0 if it has not reported one yet.
func (m *Manager) formatOf(raftID uint64) uint32 {
	h, _ := m.transport.Heard(raftID)
	return h.Reads
}

// versionOf returns the version of a member's build, or "" if the member has not reported it.
func (m *Manager) versionOf(raftID uint64) string {
	if raftID == m.node.Identity().RaftID {
		return version.Read().Version
	}
	h, _ := m.transport.Heard(raftID)
	return h.Version
}

// serveUntil serves a listener until ctx ends and stopServers stops the server.
func (m *Manager) serveUntil(ctx context.Context, s *grpc.Server, l net.Listener) error {
	if err := s.Serve(l); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	<-ctx.Done() // Serve returns when the server is stopped
	return nil
}

// stopServers accepts no new calls, and lets those in progress finish until ctx ends.
func (m *Manager) stopServers(ctx context.Context) {
	var group sync.WaitGroup
	for _, s := range m.servers {
		group.Go(s.GracefulStop)
	}
	m.calls.Wait(ctx)
	for _, s := range m.servers {
		s.Stop() // ends the streams from other managers, for which GracefulStop waits
	}
	group.Wait()
}

func (m *Manager) newProxy() *proxy.Proxy {
	return proxy.New(proxy.Config{
		Leader: m.leaderAddr, NoLeader: m.node.NoLeader, WithLeader: m.node.WithLeader, Sending: m.traceForwarded(),
		Dial: func(addr string) (proxy.Conn, error) { return m.dial(addr) }, Self: fmt.Sprint(m.node.Identity().RaftID),
		NodeID: m.node.Identity().NodeID,
		NewRequestID: func(seen uint64) string {
			return wire.FormatRequestID(max(seen, m.store.Root().Revision()), id.New())
		},
	})
}

// dial opens a connection to another manager.
func (m *Manager) dial(addr string) (*grpc.ClientConn, error) {
	return grpc.NewClient(addr, connection.Options(m.keys.Client(), time.Second)...)
}

// hello asks the manager at an address who it is.
func (m *Manager) hello(ctx context.Context, addr string) (_ *holdfast.HelloResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	conn, err := m.dial(addr)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, conn.Close()) }()
	resp, err := holdfast.NewRaftClient(conn).Hello(ctx, &holdfast.HelloRequest{})
	return resp, errkind.FromStatus(err)
}
