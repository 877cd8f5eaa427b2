package containerapi

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
	"holdfast/internal/wire/containers"
	"holdfast/manager/state/store"
)

// askTimeout is how long the other managers may take to say whether they have a session.
const askTimeout = 2 * time.Second

// GetSession implements holdfast.SessionsServer.
func (s *Server) GetSession(_ context.Context, r *holdfast.GetSessionRequest) (*holdfast.GetSessionResponse, error) {
	return &holdfast.GetSessionResponse{Connected: s.cfg.HasSession(r.NodeID)}, nil
}

// locate returns the other manager that has the session of a node's engine, or nil if this manager has it. It waits for an engine that is
// moving to another manager.
func (s *Server) locate(ctx context.Context, nodeID string) (*api.Node, error) {
	isForwarded := wire.Incoming(ctx, wire.Forwarded) != ""
	for end := time.Now().Add(patience); ctx.Err() == nil && time.Now().Before(end); time.Sleep(retryPause) {
		tx := s.cfg.Root()
		switch {
		case s.cfg.HasSession(nodeID):
			return nil, nil
		case store.Nodes.Get(tx, nodeID).GetStatus().State == api.NodeStatus_DOWN:
			return nil, errkind.New(errkind.Refused, "is down").WithHint("choose a task on another node, or check this one: ctl node ls")
		case isForwarded: // a call is forwarded only once, so that it cannot go round in circles
			return nil, errkind.New(errkind.NoLeader, "its engine has just disconnected from its manager").WithHint("try again")
		}
		if manager, err := s.askManagers(ctx, tx, nodeID); manager != nil || err != nil {
			return manager, err
		}
	}
	return nil, errkind.New(errkind.DeadlineReached, "its engine is not connected to any manager that can be reached").
		WithHint("check the node and the managers: ctl node ls")
}

// HostOf is relay.Config.HostOf.
func (s *Server) HostOf(ctx context.Context, nodeID string) (holdfast.RelaysClient, error) {
	manager, err := s.locate(ctx, nodeID)
	if manager == nil {
		return nil, err
	}
	conn, err := s.cfg.Connect(manager.ManagerStatus.Addr)
	if err != nil {
		return nil, err
	}
	return holdfast.NewRelaysClient(conn), nil
}

// askManagers asks all other managers at once, and returns the first that has the session of a node's engine, or nil.
func (s *Server) askManagers(ctx context.Context, tx store.ReadTx, nodeID string) (*api.Node, error) {
	managers, err := store.Nodes.FindAll(tx, store.ByField("role", display.Word(api.NodeRole_MANAGER)))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	found := make(chan *api.Node, len(managers))
	var asking sync.WaitGroup
	for _, m := range managers {
		if m.ID == s.cfg.NodeID || m.ManagerStatus.GetAddr() == "" {
			continue
		}
		asking.Go(func() {
			conn, err := s.cfg.Connect(m.ManagerStatus.Addr)
			if err != nil {
				return
			}
			reply, err := holdfast.NewSessionsClient(conn).GetSession(ctx, &holdfast.GetSessionRequest{NodeID: nodeID})
			if err == nil && reply.Connected {
				found <- m
				cancel()
			}
		})
	}
	asking.Wait()
	close(found)
	return <-found, nil
}

// forward passes a call to another manager, in the name of its caller.
func (s *Server) forward(ctx context.Context, peer *stream, e *entry, manager *api.Node) error {
	conn, err := s.cfg.Connect(manager.ManagerStatus.Addr)
	if err != nil {
		return err
	}
	ctx = metadata.AppendToOutgoingContext(call.OnBehalf(ctx, s.cfg.NodeID), wire.Message, wire.Incoming(ctx, wire.Message))
	next, err := holdfast.NewContainersClient(conn).Open(ctx)
	if err == nil {
		begin := &holdfast.ContainerBegin{TaskID: e.task.ID, Operation: e.begin.Operation}
		go passRequests(&holdfast.ContainerRequest{Begin: begin}, peer, next)
	}
	for receive := containers.Responses(next); err == nil; {
		var response *holdfast.ContainerResponse
		if response, err = receive(); err != nil {
			break
		}
		if err := peer.send(response); err != nil {
			return err
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return containers.Lost(err, "manager "+kinds.Node().Name(manager)+", to which the node is connected,")
}

// passRequests sends a first request and the caller's further requests to another manager. Errors reach the side that receives.
func passRequests(request *holdfast.ContainerRequest, from *stream, to holdfast.Containers_OpenClient) {
	var err error
	for ; err == nil; request, err = from.receive() {
		if to.Send(request) != nil {
			return
		}
	}
	if errors.Is(err, io.EOF) { // after any other error, the input is not complete
		to.CloseSend() //nolint:errcheck,gosec // see above
	}
}
