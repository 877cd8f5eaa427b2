package listen

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/version"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/wire"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/store"
)

// startupServer answers on a manager's listeners until the manager can serve. All calls fail at once, so that clients
// try the next manager. The exception is Hello, which the leader calls before it lets this manager join.
type startupServer struct {
	holdfast.UnimplementedRaftServer
	holdfast.UnimplementedClusterServer
	nodeID    string
	clusterID string // "" before this manager has joined
	vault     *statedir.Vault

	servers   []*grpc.Server
	listeners []sharedListener
	group     errgroup.Group
}

// Starting begins to answer on the listeners, which no other server may use until stop is called. That may be called more than once.
func (l *Listeners) Starting(nodeID, clusterID string, keys *statedir.Vault) (stop func() error, err error) {
	s, both := &startupServer{nodeID: nodeID, clusterID: clusterID, vault: keys}, []listener{l.control, l.remote}
	for _, l := range both {
		d, ok := l.Listener.(deadlineListener)
		if !ok {
			return nil, fmt.Errorf("listener %T has no deadline", l.Listener)
		}
		s.listeners = append(s.listeners, sharedListener{d})
	}
	for i, l := range s.listeners {
		server := both[i].server(grpc.UnknownServiceHandler(s.refuse))
		services := receive.New(receive.Limits{}).Registrar(server)
		services.RegisterService(helloOnly(), s)
		if i == 0 { // the control socket
			services.RegisterService(unlockOnly(), s)
		}
		s.servers = append(s.servers, server)
		s.group.Go(func() error { return connection.Serve(server, l) })
	}
	return sync.OnceValue(s.stop), nil
}

// helloOnly returns the description of the Raft service with Hello as its only method.
func helloOnly() *grpc.ServiceDesc {
	desc := holdfast.Raft_ServiceDesc
	desc.Streams = nil
	return &desc
}

// unlockOnly returns the description of the Cluster service with Unlock as its only method.
func unlockOnly() *grpc.ServiceDesc {
	desc := holdfast.Cluster_ServiceDesc
	desc.Methods = slices.DeleteFunc(slices.Clone(desc.Methods), func(m grpc.MethodDesc) bool { return m.MethodName != "Unlock" })
	return &desc
}

// refuse fails a call. Like every reply, this one names the cluster.
func (s *startupServer) refuse(_ any, stream grpc.ServerStream) error {
	if s.clusterID != "" {
		stream.SetTrailer(metadata.Pairs(wire.Cluster, s.clusterID))
	}
	if s.vault.Locked() {
		return errkind.Status(errkind.New(errkind.NoLeader, "this manager is locked").
			WithHint("run ctl cluster unlock on this manager's machine. If another manager is running, " +
				"it unlocks this manager within seconds")).Err()
	}
	return errkind.Status(errkind.New(errkind.NoLeader, "this manager is starting").
		WithHint("nothing was done: try again, or try another manager")).Err()
}

// Unlock implements holdfast.ClusterServer.
func (s *startupServer) Unlock(_ context.Context, r *holdfast.UnlockRequest) (*holdfast.UnlockResponse, error) {
	key, err := ca.ParseUnlockKey(r.Key)
	if err == nil {
		err = s.vault.Unlock(key)
	}
	if err != nil {
		return nil, errkind.Status(err).Err()
	}
	return &holdfast.UnlockResponse{}, nil
}

// Hello implements holdfast.RaftServer.
func (s *startupServer) Hello(ctx context.Context, _ *holdfast.HelloRequest) (*holdfast.HelloResponse, error) {
	if caller, _, err := ca.PeerOf(ctx); err != nil || caller.Role != ca.Manager {
		return nil, errkind.Status(errkind.New(errkind.NotAllowed, "only managers may call Hello")).Err()
	}
	return &holdfast.HelloResponse{NodeID: s.nodeID, Format: store.Format, Version: version.Read().Version}, nil
}

// replyTimeout limits how long clients of the control socket can delay the start.
const replyTimeout = 3 * time.Second

// stop stops answering, and leaves the listeners open for the next servers.
func (s *startupServer) stop() error {
	// The call that has unlocked this manager may not have its reply yet.
	control := s.servers[0]
	limit := time.AfterFunc(replyTimeout, control.Stop)
	control.GracefulStop()
	limit.Stop()
	for _, server := range s.servers {
		server.Stop()
	}
	err := s.group.Wait()
	for _, l := range s.listeners {
		err = errors.Join(err, l.SetDeadline(time.Time{}))
	}
	return err
}

// deadlineListener is a listener whose Accept can be interrupted without closing it.
type deadlineListener interface {
	net.Listener
	SetDeadline(t time.Time) error
}

// sharedListener is a listener that stays open when its server closes it, so that another server can use it.
type sharedListener struct{ deadlineListener }

// Close interrupts Accept, and leaves the listener open.
func (b sharedListener) Close() error { return b.SetDeadline(time.Unix(1, 0)) }
