package managertest

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/ca"
	"holdfast/internal/manager/docker/dockerapi"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/handlers/watchapi"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/server/access"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/socket"
	"holdfast/internal/wire"
	"holdfast/internal/wire/codec"
	"holdfast/manager/controlapi"
	"holdfast/manager/state/store"
)

// reader implements query.Reader.
type reader struct{ store *store.MemoryStore }

func (r reader) Read(ctx context.Context) (store.ReadTx, error) {
	if fresh, err := wire.ParseFreshness(wire.Incoming(ctx, wire.Read)); err == nil && fresh.Mode == wire.At {
		return r.store.At(fresh.Revision)
	}
	return r.store.Root(), nil
}

// serve starts the servers of a process.
func (m *Manager) serve(p *process) {
	yes, reads := func() bool { return true }, reader{m.store}
	calls := &call.Interceptor{
		Methods: access.Methods(), Cluster: ClusterID, Calls: &call.Drain{}, Logger: m.logger, Leads: yes, HasLeader: yes,
		Blocked: func(ca.Identity) error { return nil }, Position: m.store.Position, NodeID: managerNodes(m.options)[0].ID,
	}
	delay := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		time.Sleep(time.Duration(m.Latency.Load()))
		return handle(ctx, request)
	}
	creds, err := socket.NewCredentials()
	m.check(err)
	if m.options.Lifelike {
		creds = asRoot{creds}
	}
	server := grpc.NewServer(grpc.Creds(creds), grpc.ForceServerCodecV2(codec.New()), grpc.WaitForHandlers(true),
		grpc.ChainUnaryInterceptor(delay, calls.Unary), grpc.ChainStreamInterceptor(calls.Stream),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}))
	p.stacks = stackapi.New(stackapi.Config{Store: m.store, Reader: reads, Files: m.files, Key: []byte("key")})
	api.RegisterControlServer(server, controlapi.New(m.store, reads))
	holdfast.RegisterObjectsServer(server, objectapi.New(m.store, reads, m.files))
	holdfast.RegisterClusterServer(server, cluster{store: m.store})
	holdfast.RegisterPlacementServer(server, &orchestrator.Server{Store: m.store})
	holdfast.RegisterHomesServer(server, &orchestrator.Server{Store: m.store})
	holdfast.RegisterStacksServer(server, p.stacks)
	holdfast.RegisterStopsServer(server, p.stacks)
	holdfast.RegisterWatchServer(server, watchapi.New(watchapi.Config{Store: m.store, Reader: reads, HasLeader: yes}))

	if m.options.Register != nil {
		m.options.Register(server)
	}

	var supervisor dispatcher.SupervisorFunc
	if m.options.Lifelike {
		supervisor = func(*api.Node) ([]byte, error) { return []byte("no engine runs it"), nil }
	}
	p.dispatcher = dispatcher.New(dispatcher.Config{
		Supervisor: supervisor,
		Store:      m.store, ClusterID: ClusterID, HasLeader: yes, Starts: func(context.Context, string) {}, Read: reads.Read,
		Report: func(ctx context.Context, r *holdfast.WorkersReport) error {
			_, err := p.workers.Load().Report(ctx, r)
			return err
		},
	})

	inner := socket.ListenInner()
	c, err := client.New(client.Options{Endpoints: []string{"unix:///this-manager"}, Dial: inner.Connect})
	m.check(err)
	docker := dockerapi.New(dockerapi.Config{
		Client: c, Logger: m.logger, Audit: func(call.Event) {}, Full: func() {},
		State: func() dockerapi.State {
			return dockerapi.State{NodeID: "manager", ClusterID: ClusterID, Serves: true, HasLeader: true}
		},
	})

	for _, run := range []func() error{
		func() error { return server.Serve(local{p.control, m.user}) },
		func() error { return server.Serve(inner) },
		func() error { return docker.Serve(p.ctx, local{p.docker, m.user}) },
		func() error { return p.dispatcher.Run(p.ctx) },
		func() error {
			<-p.ctx.Done()
			server.Stop()
			return c.Close()
		},
	} {
		p.running.Go(func() {
			if err := run(); err != nil && !errors.Is(err, grpc.ErrServerStopped) {
				m.t.Error(err)
			}
		})
	}
}

// Dial connects to the control socket, whatever the endpoint is.
func (m *Manager) Dial(ctx context.Context, _ string) (net.Conn, error) {
	if p := m.process.Load(); p != nil {
		return p.control.DialContext(ctx)
	}
	return nil, syscall.ECONNREFUSED
}

// DialDocker connects to Docker's API, whatever the address is.
func (m *Manager) DialDocker(ctx context.Context, _, _ string) (net.Conn, error) {
	if p := m.process.Load(); p != nil {
		return p.docker.DialContext(ctx)
	}
	return nil, syscall.ECONNREFUSED
}

// local is a listener whose connections seem to come from the user of this process.
type local struct {
	net.Listener
	user *os.File
}

func (l local) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return localConn{conn, l.user}, nil
}

type localConn struct {
	net.Conn
	user *os.File
}

func (c localConn) SyscallConn() (syscall.RawConn, error) { return c.user.SyscallConn() }

// asRoot are credentials that take every user for root, so that no output depends on who runs the test.
type asRoot struct {
	credentials.TransportCredentials
}

func (r asRoot) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := r.TransportCredentials.ServerHandshake(conn)
	if peer, ok := info.(socket.Peer); ok && !peer.Inner {
		peer.User = "root"
		return conn, peer, err
	}
	return conn, info, err
}
