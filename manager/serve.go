package manager

import (
	"context"
	"crypto/rand"
	"sync"

	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/host/version"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/docker/managerengine"
	"holdfast/internal/manager/docker/storedlist"
	"holdfast/internal/manager/engines"
	"holdfast/internal/manager/engines/containerapi"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/engines/plugins"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/handlers/caapi"
	"holdfast/internal/manager/handlers/clusterapi"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/handlers/support"
	"holdfast/internal/manager/handlers/watchapi"
	"holdfast/internal/manager/handlers/writeapi"
	"holdfast/internal/manager/leader/expiry"
	"holdfast/internal/manager/member/identity"
	"holdfast/internal/manager/member/incarnation"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/member/peers"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/server/access"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/manager/swarm/handback"
	"holdfast/internal/manager/swarm/mirror"
	"holdfast/internal/model/id"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager/backup"
	"holdfast/manager/controlapi"
	"holdfast/manager/state/raft/transport"
	"holdfast/manager/state/store"
)

const digestKey = 32 // bytes

// services has what the gRPC services of both listeners share.
type services struct {
	member  *peers.Member
	mode    *mode
	workers *engines.Workers
	guard   *incarnation.Guard
	keeper  *identity.Keeper
	feeder  *managerengine.Feeder
	support *support.Server
	stacks  *stackapi.Server
	expiry  *expiry.Server
	exec    *containerapi.Server
	relays  *relay.Pool
	plugins *plugins.Dialer
	watches *watchapi.Server
	files   *descriptors.Files
	calls   *call.Interceptor

	handsBack bool
	handBack  *handback.Server
	leading   *semaphore.Weighted // held while this manager may run the leader's tasks

	driverCalls sync.WaitGroup // of the volume controller
}

// serve makes the two gRPC servers, one for each listener. Both have the same services, but only the remote one has
// those that managers and engines use among themselves.
func (m *Manager) serve(s *services) (err error) {
	member, key := m.member, make([]byte, digestKey)
	if s.files, err = descriptors.New(); err != nil {
		return err
	}
	rand.Read(key)
	s.calls = &call.Interceptor{
		Methods: access.Methods(), Cluster: member.ClusterID, Forward: member.Proxy, Calls: &call.Drain{}, Logger: m.cfg.Logger,
		NodeID:   member.NodeID,
		Leads:    func() bool { return member.Node.Leading() && s.mode.fits() && s.guard.Clear() },
		Blocked:  func(who ca.Identity) error { return certificates.CheckOwner(member.Store.Root(), who) },
		Outdated: member.CheckProof, EngineRole: member.EngineRole, Removed: member.IsRemoved, WithLeader: member.Node.WithLeader,
		HasLeader: func() bool { return member.HasLeader() && s.guard.Clear() },
		Position:  member.Store.Position, CheckChanges: rights.Checker{Differ: fielddiff.New(s.files)}.Changes, Sees: rights.CallerSees,
		Format: func() uint32 { return store.FormatOf(member.Store.Root()) },
		Audit:  m.audit.Handled, ForViewer: rights.RedactForViewer, Handled: m.metrics.Handled, Streaming: m.metrics.Streaming,
	}
	s.stacks = stackapi.New(stackapi.Config{Store: s.mode.writes, Reader: member.Reader(), Files: s.files, Key: key})
	s.expiry = expiry.New(member.Store)
	m.serveContainers(s)
	s.watches = watchapi.New(watchapi.Config{
		Store: member.Store, Reader: member.Reader(), Full: m.metrics.Counter(metrics.Watchers), HasLeader: member.HasLeader,
		Refused: func(ctx context.Context, err error) { s.calls.Refused(ctx, holdfast.Watch_Watch_FullMethodName, err) },
	})
	sources := metrics.Sources{
		Store: member.Store, Node: member.Node, ClusterID: member.ClusterID, Certificate: member.Keys.Valid, Clock: m.cfg.clock,
		StateDir: m.cfg.StateDir, Watches: s.watches.Open, ClockState: member.ClockState, Users: member.UserCertificates,
		Space: member.Node.Space,
	}
	if m.cfg.Backups != nil {
		sources.LastBackup, sources.BackupError = m.cfg.Backups.Last, m.cfg.Backups.Failure
	}
	m.metrics.Watch(sources)
	receiver := func(l receive.Limits) *receive.Receiver {
		l.TooLarge, l.NoMemory = m.metrics.Counter(metrics.RequestSize), m.metrics.Counter(metrics.RequestMemory)
		return receive.New(l)
	}
	// Messages between managers have their own limits, so that they never wait for clients. Logs wait for slow readers, and copies for slow
	// containers, so these must not take the memory of other requests.
	requests, batches, lines := receiver(receive.Limits{}), receiver(receive.Limits{Message: listen.MaxMessage}), receiver(receive.Limits{})
	copies := receiver(receive.Limits{AllDecoded: containerapi.MaxInputBytes})
	ofEngines := managerengine.Calls{
		Store: member.Store, ClusterID: member.ClusterID, Feeder: s.feeder, AwaitUnlocked: member.AwaitUnlocked,
		Lists: &storedlist.Lists{Reader: member.Reader(), Root: member.Store.Root},
	}
	m.servers = m.listeners.Servers(s.calls, ofEngines.Unary)
	for _, server := range []*grpc.Server{m.servers.Control, m.servers.Remote} {
		s.register(requests.Registrar(server))
		holdfast.RegisterContainersServer(copies.Registrar(server), s.exec)
		s.files.RegisterReflection(requests.Registrar(server))
	}
	holdfast.RegisterRaftServer(batches.Registrar(m.servers.Remote), transport.NewServer(member.Transport))
	holdfast.RegisterIncarnationsServer(requests.Registrar(m.servers.Remote), s.guard)
	holdfast.RegisterSessionsServer(requests.Registrar(m.servers.Remote), s.exec)
	holdfast.RegisterRelaysServer(requests.Registrar(m.servers.Remote), relay.Host{Pool: s.relays})
	holdfast.RegisterCopiesServer(requests.Registrar(m.servers.Remote), &orchestrator.Server{Store: s.mode.writes})
	holdfast.RegisterPluginsServer(requests.Registrar(m.servers.Remote), &plugins.Server{Dialer: s.plugins})
	api.RegisterRaftServer(requests.Registrar(m.servers.Remote), s.feeder)
	api.RegisterLogBrokerServer(lines.Registrar(m.servers.Remote), s.workers.Broker)
	holdfast.RegisterWorkerLogsServer(lines.Registrar(m.servers.Remote), s.workers.Broker)
	return nil
}

func (s *services) register(r grpc.ServiceRegistrar) {
	m, writes, reads := s.member, s.mode.writes, s.member.Reader()
	together := writeapi.New(m.Store, s.calls)
	control, objects := controlapi.New(writes, reads), objectapi.New(writes, reads, s.files)
	for _, to := range []grpc.ServiceRegistrar{r, together} {
		api.RegisterControlServer(to, control)
		holdfast.RegisterObjectsServer(to, objects)
	}
	holdfast.RegisterWritesServer(r, together)
	cluster := clusterapi.Config{
		Node: m.Node, Store: m.Store, ClusterID: m.ClusterID, RaftID: m.RaftID, Clock: m.Clock, RandomID: id.NewNumber,
		AppliedRevision: m.RevisionOf, Format: m.FormatOf, Version: m.VersionOf, Upkeep: m.UpkeepOf, StateHash: m.StateHash,
		Following: s.mode.status, Advertise: m.Advertise, MovePeer: m.MovePeer, Hello: m.Hello, Migration: s.describeMigration,
		IssuerOf: m.IssuerOf, History: m.Store.Log,
	}
	api.RegisterRaftMembershipServer(r, clusterapi.NewMembership(cluster))
	holdfast.RegisterClusterServer(r, clusterServer{clusterapi.New(cluster), backupSender(m)})
	holdfast.RegisterAccessServer(r, clusterapi.NewAccess(cluster))
	holdfast.RegisterScopesServer(r, clusterapi.NewScopes(cluster))
	certificates := caapi.New(caapi.Config{Store: writes, Reader: reads, ClusterID: m.ClusterID, Clock: m.Clock, Showing: s.showUnlockKey})
	api.RegisterCAServer(r, certificates)
	api.RegisterNodeCAServer(r, certificates)
	api.RegisterDispatcherServer(r, s.workers.Dispatcher)
	api.RegisterResourceAllocatorServer(r, &dispatcher.Networks{Store: writes})
	holdfast.RegisterWorkersServer(r, s.workers)
	api.RegisterLogsServer(r, s.workers.Logs)
	holdfast.RegisterPlacementServer(r, &orchestrator.Server{Store: writes})
	holdfast.RegisterHomesServer(r, &orchestrator.Server{Store: writes})
	holdfast.RegisterMigrationServer(r, s.handBack)
	holdfast.RegisterHandBacksServer(r, s.handBack)
	holdfast.RegisterExpiryServer(r, s.expiry)
	holdfast.RegisterStacksServer(r, s.stacks)
	holdfast.RegisterStopsServer(r, s.stacks)
	holdfast.RegisterSupportServer(r, s.support)
	holdfast.RegisterWatchServer(r, s.watches)
	api.RegisterWatchServer(r, watchapi.NewSwarm(s.watches))
	api.RegisterHealthServer(r, m.Health)
	healthpb.RegisterHealthServer(r, m.Health.Server)
}

// showUnlockKey prepares for the reply that gives a person a new unlock key. The keeper comes last, because it counts the key as shown if
// the caller is still there when it returns.
func (s *services) showUnlockKey(ctx context.Context, key []byte) {
	s.feeder.Showing(ctx, key)
	s.keeper.Showing(ctx, key)
}

// clusterServer implements the Cluster service.
type clusterServer struct {
	*clusterapi.Server
	*backup.Sender
}

func backupSender(m *peers.Member) *backup.Sender {
	wait := func(ctx context.Context) error {
		_, err := m.Reader().Read(ctx)
		return err
	}
	return &backup.Sender{
		Store: m.Store, ClusterID: m.ClusterID, Version: version.Read().Version, Clock: m.Clock, Wait: wait,
		Check: func() error { return mirror.CheckExport(m.Store.Root()) },
	}
}
