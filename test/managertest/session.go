package managertest

import (
	"context"
	"syscall"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/server/call"
)

// Session is an engine's connection to the manager.
type Session struct {
	ctx    context.Context //nolint:containedctx // it ends with the session
	end    context.CancelCauseFunc
	server *dispatcher.Server
	id     string
	period time.Duration
}

// stream hands what a server sends to a function.
type stream[M any] struct {
	grpc.ServerStream
	ctx     context.Context //nolint:containedctx // as in every stream of gRPC
	receive func(M)
}

func (s stream[M]) Context() context.Context { return s.ctx }

func (s stream[M]) Send(m M) error {
	s.receive(m)
	return nil
}

// Connect begins a session for an engine that has not restarted. assign gets the assignments, from another goroutine.
func (m *Manager) Connect(node string, assign func(*api.AssignmentsMessage)) (*Session, error) {
	return m.connect(node, "earlier", assign)
}

// ConnectAfterRestart is Connect for an engine that has just started.
func (m *Manager) ConnectAfterRestart(node string, assign func(*api.AssignmentsMessage)) (*Session, error) {
	return m.connect(node, "", assign)
}

func (m *Manager) connect(node, lastSession string, assign func(*api.AssignmentsMessage)) (*Session, error) {
	p := m.process.Load()
	if p == nil {
		return nil, syscall.ECONNREFUSED
	}
	s := &Session{server: p.dispatcher}
	caller := call.Caller{Identity: ca.Identity{Name: m.options.engineID(node), Role: ca.Worker, Cluster: ClusterID}}
	s.ctx, s.end = context.WithCancelCause(call.WithCaller(p.ctx, caller))
	ids := make(chan string, 1)
	first := func(message *api.SessionMessage) {
		select {
		case ids <- message.SessionID:
		default:
		}
	}
	resources := &api.Resources{NanoCPUs: 64e9, MemoryBytes: 64 << 30} // so that tasks with reservations find room
	request := &api.SessionRequest{SessionID: lastSession, Description: &api.NodeDescription{Hostname: node, Resources: resources}}
	if m.options.Lifelike {
		request.Description.Engine = &api.EngineDescription{
			EngineVersion: "28.2.2", Plugins: []*api.PluginDescription{{Type: "Network", Name: "overlay"}},
		}
		request.Description.Platform = &api.Platform{Os: "linux", Architecture: "x86_64"}
	}
	go func() { s.end(s.server.Session(request, stream[*api.SessionMessage]{ctx: s.ctx, receive: first})) }()
	select {
	case s.id = <-ids:
	case <-s.ctx.Done():
		return nil, context.Cause(s.ctx)
	}
	assignments := stream[*api.AssignmentsMessage]{ctx: s.ctx, receive: assign}
	go func() { s.end(s.server.Assignments(&api.AssignmentsRequest{SessionID: s.id}, assignments)) }()
	return s, nil
}

// Err returns why the session has ended, or nil.
func (s *Session) Err() error { return context.Cause(s.ctx) }

// Close ends the session.
func (s *Session) Close() { s.end(nil) }

// Heartbeat sends a heartbeat.
func (s *Session) Heartbeat() error {
	reply, err := s.server.Heartbeat(s.ctx, &api.HeartbeatRequest{SessionID: s.id})
	if err == nil {
		s.period, err = types.DurationFromProto(reply.Period)
	}
	return err
}

// Period returns the time until the next heartbeat, as the reply to the last one has it.
func (s *Session) Period() time.Duration { return s.period }

// Report sends the status of a task.
func (s *Session) Report(taskID string, status *api.TaskStatus) error {
	update := &api.UpdateTaskStatusRequest_TaskStatusUpdate{TaskID: taskID, Status: status}
	_, err := s.server.UpdateTaskStatus(s.ctx, &api.UpdateTaskStatusRequest{
		SessionID: s.id, Updates: []*api.UpdateTaskStatusRequest_TaskStatusUpdate{update},
	})
	return err
}
