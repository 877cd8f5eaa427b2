package listen

import (
	"context"
	"errors"
	"math"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/tap"

	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/manager/server/socket"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/store"
)

// Limits of a connection.
const (
	// MaxMessage is the longest message: a batch of raft with a single entry, of a single transaction.
	MaxMessage = store.MaxTransactionBytes + 64<<10

	connectionWindow  = 4 << 20 // memory is bounded by the streams' windows, not by this
	readBuffer        = 4 << 10 // thousands of engines are connected, and mostly silent; longer messages are read past it
	streamWorkers     = 4       // they take turns, so with many of them each call gets a cold stack that has been shrunk
	maxStreams        = 1000
	connectionTimeout = 10 * time.Second
)

// listener is a listener with the credentials for its connections.
type listener struct {
	net.Listener
	creds credentials.TransportCredentials
	tap   tap.ServerInHandle // may be nil
}

// Listeners are a manager's control socket and its remote port.
type Listeners struct {
	// Inner leads to the server of the control socket, for the calls of Docker's API and of the HTTP API.
	Inner           socket.Inner
	control, remote listener
}

// Open listens on a unix socket, and on HOST:PORT with the TLS credentials in strangers.
func Open(control, remote string, strangers *receive.Strangers) (_ *Listeners, err error) {
	l := &Listeners{Inner: socket.ListenInner(), remote: listener{creds: strangers, tap: strangers.Tap}}
	if l.control.creds, err = socket.NewCredentials(); err != nil {
		return nil, err
	}
	if l.control.Listener, err = socket.Listen(control); err != nil {
		return nil, err
	}
	if l.remote.Listener, err = net.Listen("tcp", remote); err != nil {
		return nil, errors.Join(errkind.Field("--listen-remote-api", "cannot listen on %s: %v", remote, err), l.control.Close())
	}
	return l, nil
}

// Addr returns the HOST:PORT of the remote port.
func (l *Listeners) Addr() string { return l.remote.Addr().String() }

// Close closes the listeners that no server has closed.
func (l *Listeners) Close() error {
	errs := []error{l.control.Close(), l.remote.Close()}
	return errors.Join(slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, net.ErrClosed) })...)
}

func (l listener) server(more ...grpc.ServerOption) *grpc.Server {
	return grpc.NewServer(serverOptions(append(more, grpc.Creds(l.creds), grpc.InTapHandle(l.tap))...)...)
}

func serverOptions(more ...grpc.ServerOption) []grpc.ServerOption {
	return append([]grpc.ServerOption{
		grpc.ForceServerCodecV2(codec.New()),
		// The first assignments of an engine cannot be split, and engines accept this much. Lists keep to their own limit.
		grpc.MaxSendMsgSize(math.MaxInt32),
		grpc.MaxRecvMsgSize(MaxMessage), // it counts only if package receive cannot read the streams itself
		grpc.StaticStreamWindowSize(receive.Window), grpc.StaticConnWindowSize(connectionWindow),
		grpc.ReadBufferSize(readBuffer), experimental.BufferPool(codec.NewPool()),
		grpc.NumStreamWorkers(streamWorkers), grpc.MaxConcurrentStreams(maxStreams),
		grpc.ConnectionTimeout(connectionTimeout),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: 30 * time.Second, Timeout: 10 * time.Second}),
	}, more...)
}

// Servers are the gRPC servers of a manager that runs.
type Servers struct {
	Control, Remote *grpc.Server
	listeners       *Listeners
	calls           *call.Drain
}

// Servers returns servers without services. All calls pass the interceptor, and unary ones that are handled here then pass inner.
func (l *Listeners) Servers(i *call.Interceptor, inner grpc.UnaryServerInterceptor) *Servers {
	unary, stream := grpc.ChainUnaryInterceptor(i.Unary, inner), grpc.ChainStreamInterceptor(i.Stream)

	// Only the control socket has so few connections that each can have large buffers.
	control := l.control.server(unary, stream, grpc.ReadBufferSize(connection.BulkBuffer), grpc.WriteBufferSize(connection.BulkBuffer))
	return &Servers{Control: control, Remote: l.remote.server(unary, stream), listeners: l, calls: i.Calls}
}

// Run serves until ctx ends, or a listener fails. The servers go on until Stop.
func (s *Servers) Run(ctx context.Context) error {
	l := s.listeners
	servers := map[net.Listener]*grpc.Server{l.control.Listener: s.Control, l.Inner: s.Control, l.remote.Listener: s.Remote}
	ended := make(chan error, len(servers))
	for at, server := range servers {
		go func() { ended <- server.Serve(at) }()
	}
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return nil
	}
}

// Stop accepts no new calls, and lets those in progress finish until ctx ends.
func (s *Servers) Stop(ctx context.Context) {
	var group sync.WaitGroup
	group.Go(s.Control.GracefulStop)
	group.Go(s.Remote.GracefulStop)
	s.calls.Wait(ctx)
	s.Control.Stop()
	s.Remote.Stop() // ends the streams from other managers, for which GracefulStop waits
	group.Wait()
}
