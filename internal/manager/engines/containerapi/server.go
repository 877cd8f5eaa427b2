// Package containerapi serves the Containers service: exec, cp, top and stats for the container of a task on any node.
//
// The manager that is called passes the stream to the manager that has the session of the task's engine. That manager reaches the engine
// through a relay. Nothing is stored and the leader takes no part, so an election does not end a stream.
//
// Callers never get the connection to the engine. The manager writes each request itself, for the container of a stored task.
package containerapi

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/relay"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

const (
	// maxStreams bounds the calls that a manager serves or forwards. Each holds about one chunk in each direction.
	maxStreams = 256
	// MaxInputBytes bounds the larger chunks of copies that all calls together hold. The server's receiver must enforce it.
	MaxInputBytes = 64 << 20
	// checkInterval is how often a call checks that it is still allowed.
	checkInterval = 2 * time.Second
)

// Config configures a Server. All fields but Follows and LocalEngine are required.
type Config struct {
	Root func() store.ReadTx
	// Read returns a linearizable view.
	Read              func(context.Context) (store.ReadTx, error)
	ClusterID, NodeID string
	Follows           bool // this manager follows a Docker swarm, so no engine has a session with it
	HasSession        func(nodeID string) bool
	// Connect returns the connection to another manager.
	Connect     func(addr string) (grpc.ClientConnInterface, error)
	Relays      *relay.Pool
	LocalEngine string // the socket of the engine on this manager's machine, whose containers need no relay
	// Volumes carries out an operation on local volumes that was allowed.
	Volumes func(context.Context, *holdfast.VolumeOperation, Caller) error
	Audit   func(call.Event)
	Full    func() // called when a call is refused because there are too many
	Carried func(direction string, bytes int)
}

// Server implements holdfast.ContainersServer and holdfast.SessionsServer.
type Server struct {
	holdfast.UnimplementedContainersServer
	holdfast.UnimplementedSessionsServer
	cfg     Config
	local   http.RoundTripper // nil without Config.LocalEngine
	streams chan struct{}     // has a value for each call
}

// New returns a server.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, streams: make(chan struct{}, maxStreams)}
	if cfg.LocalEngine != "" {
		s.local = newLocalEngine(cfg.LocalEngine)
	}
	return s
}

// Open implements holdfast.ContainersServer.
func (s *Server) Open(raw holdfast.Containers_OpenServer) error {
	select {
	case s.streams <- struct{}{}:
		defer func() { <-s.streams }()
	default:
		s.cfg.Full()
		return errkind.New(errkind.Limit, "this manager already carries %d streams to containers", maxStreams).
			WithHint("try again when other commands have finished")
	}
	ctx, cancel := context.WithCancelCause(raw.Context())
	defer cancel(nil)
	peer := &stream{raw: raw, carried: s.cfg.Carried, abort: cancel}
	defer peer.close()
	first, err := raw.Recv()
	if err != nil {
		return err
	}
	if err := checkBegin(first.Begin); err != nil {
		return err
	}
	if first.Begin.GetVolumes() != nil {
		return s.onVolumes(ctx, peer, first.Begin)
	}
	t, err := s.find(ctx, first.Begin)
	if err != nil {
		return err
	}
	entry := s.newEntry(ctx, first.Begin, t)
	if err := cmp.Or(entry.invalid, s.checkAllowed(), checkContainer(t, first.Begin)); err != nil {
		entry.end(err)
		return err
	}
	go s.supervise(ctx, peer)
	err = s.route(ctx, peer, entry)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// route serves a call here, or passes it to the manager that can.
func (s *Server) route(ctx context.Context, peer *stream, e *entry) error {
	if local := (engine{s.local, containerOf(e.task)}); s.local != nil && local.runsTask(ctx, e.task.ID) {
		return e.during(func() error { return local.perform(ctx, peer, e) })
	}
	manager, err := s.locate(ctx, e.task.NodeID)
	switch {
	case err != nil:
		e.end(err)
		return errkind.Naming(err, store.Nodes.Noun(), e.node)
	case manager != nil:
		return s.forward(ctx, peer, e, manager)
	}
	return e.during(func() error { return s.throughRelay(ctx, peer, e) })
}

func (s *Server) throughRelay(ctx context.Context, peer *stream, e *entry) error {
	r, release, err := s.cfg.Relays.Acquire(ctx, e.task, peer.notice)
	if err != nil {
		return errkind.Naming(err, store.Nodes.Noun(), e.node)
	}
	defer release()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.Context(), cancel)()
	err = (engine{r, containerOf(e.task)}).perform(ctx, peer, e)
	if err != nil && r.Context().Err() != nil {
		return errkind.Naming(context.Cause(r.Context()), store.Nodes.Noun(), e.node)
	}
	return err
}

// checkAllowed fails if the cluster does not allow calls.
func (s *Server) checkAllowed() error {
	switch c := store.Clusters.Get(s.cfg.Root(), s.cfg.ClusterID); {
	case s.cfg.Follows:
		return errkind.New(errkind.Refused, "a follower cannot reach containers, because the engines are connected to Docker's managers").
			WithHint("use the node's own engine instead: ssh NODE docker exec -it CONTAINER COMMAND")
	case clusterstate.IsHandedBack(c):
		return clusterstate.ErrHandedBack()
	case c.GetSpec().DisableExec:
		return errkind.New(errkind.NotAllowed, "exec, cp, top, stats and the commands for volumes and images are turned off in this cluster").
			WithHint("to turn them on: ctl cluster update --exec")
	}
	return nil
}

// supervise ends a call once the cluster no longer allows it. Package call does the same for the caller's certificate.
func (s *Server) supervise(ctx context.Context, peer *stream) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if err := s.checkAllowed(); err != nil {
			peer.abort(err)
		}
	}
}

func containerOf(t *api.Task) string { return t.Status.GetContainer().GetContainerID() }

func nodeName(tx store.ReadTx, nodeID string) string {
	if n := store.Nodes.Get(tx, nodeID); n != nil && kinds.Node().Name(n) != "" {
		return kinds.Node().Name(n)
	}
	return nodeID
}
