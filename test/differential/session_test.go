package differential

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
	"holdfast/test/differential/world"
)

// session is an engine's end of the streams of dispatcher.Server, which it calls without gRPC.
type session struct {
	end context.CancelCauseFunc

	mu    sync.Mutex
	id    string
	told  bool // the first assignments have arrived
	tasks []world.Task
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

func (m *managers) as(node string) context.Context {
	return call.WithCaller(m.t.Context(), call.Caller{Identity: ca.Identity{Name: node, Role: ca.Worker, Cluster: clusterID}})
}

func (m *managers) Connect(join world.Step, restarted bool) {
	m.Disconnect(join.Name)
	request := &api.SessionRequest{
		Description: &api.NodeDescription{Hostname: join.Name, Resources: &api.Resources{NanoCPUs: int64(join.Number) * 1e9}},
	}
	if !restarted {
		request.SessionID = "earlier"
	}
	ctx, end := context.WithCancelCause(m.as(join.Name))
	s := &session{end: end}
	m.sessions[join.Name] = s
	begin := func(message *api.SessionMessage) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.id == "" {
			s.id = message.SessionID
			assignments := stream[*api.AssignmentsMessage]{ctx: ctx, receive: s.assign}
			m.running.Go(func() { end(m.server.Assignments(&api.AssignmentsRequest{SessionID: message.SessionID}, assignments)) })
		}
	}
	m.running.Go(func() { end(m.server.Session(request, stream[*api.SessionMessage]{ctx: ctx, receive: begin})) })
}

func (s *session) assign(message *api.AssignmentsMessage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.told = true
	for _, change := range message.Changes {
		t := change.Assignment.GetTask()
		s.tasks = slices.DeleteFunc(s.tasks, func(old world.Task) bool { return old.ID == t.ID })
		if change.Action == api.AssignmentChange_UPDATE {
			s.tasks = append(s.tasks, neutral(t))
		}
	}
}

func (m *managers) Disconnect(node string) {
	if s := m.sessions[node]; s != nil {
		s.end(nil)
		delete(m.sessions, node)
	}
}

func (m *managers) Assignments(node string) ([]world.Task, bool) {
	s := m.sessions[node]
	if s == nil {
		return nil, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := m.server.Heartbeat(m.as(node), &api.HeartbeatRequest{SessionID: s.id})
	return slices.Clone(s.tasks), err == nil && s.told
}

func (m *managers) Report(node, task string, state world.State) error {
	status := &api.TaskStatus{State: api.TaskState(state), Timestamp: store.Timestamp(time.Now())}
	_, err := m.server.UpdateTaskStatus(m.as(node), &api.UpdateTaskStatusRequest{
		SessionID: m.sessions[node].id, Updates: []*api.UpdateTaskStatusRequest_TaskStatusUpdate{{TaskID: task, Status: status}},
	})
	return err
}
