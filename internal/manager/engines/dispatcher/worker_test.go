package dispatcher_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const cluster = "c"

// fixture is a manager that leads, with workers that reach it through memory.
type fixture struct {
	t       *testing.T
	store   *store.MemoryStore
	leader  atomic.Pointer[dispatcher.Leader]
	resign  func() // ends the term of the leader
	conn    *grpc.ClientConn
	alone   atomic.Bool            // the manager has no leader
	refuses atomic.Bool            // linearizable reads fail
	loses   atomic.Bool            // reports do not reach the leader
	reports atomic.Uint64          // that the leader got
	provide dispatcher.ProvideFunc // the secret drivers
	started chan string            // addresses of engines that have started

	lacksSupervisor bool
}

func newFixture(t *testing.T) *fixture {
	s := storetest.NewLeader(t, "m", store.Options{ClusterID: cluster, Clock: time.Now}).Auto(true).Store
	f := &fixture{t: t, store: s, started: make(chan string, 16), resign: func() {}}
	f.elect()
	d := dispatcher.New(dispatcher.Config{
		Store: s, ClusterID: cluster, HasLeader: func() bool { return !f.alone.Load() },
		Read: func(context.Context) (store.ReadTx, error) {
			if f.refuses.Load() {
				return nil, errkind.New(errkind.NoLeader, "no leader")
			}
			return s.Root(), nil
		},
		Provide: func(ctx context.Context, s *api.Secret, t *api.Task) ([]byte, error) { return f.provide(ctx, s, t) },
		Starts:  func(_ context.Context, addr string) { f.started <- addr },
		Supervisor: func(*api.Node) ([]byte, error) {
			if f.lacksSupervisor {
				return nil, errkind.New(errkind.Refused, "no program")
			}
			return []byte("program"), nil
		},
		Report: func(ctx context.Context, r *holdfast.WorkersReport) error {
			if f.loses.Load() {
				return errkind.New(errkind.NoLeader, "no leader")
			}
			f.reports.Add(1)
			_, err := f.leader.Load().Report(ctx, r)
			return err
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	running := make(chan error, 2)
	go func() { running <- d.Run(ctx) }()
	server := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()),
		grpc.UnaryInterceptor(func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			reply, err := handle(identified(ctx), r)
			return reply, errkind.Status(err).Err()
		}),
		grpc.StreamInterceptor(func(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			return errkind.Status(handle(srv, identifiedStream{stream})).Err()
		}))
	api.RegisterDispatcherServer(server, d)
	api.RegisterResourceAllocatorServer(server, &dispatcher.Networks{Store: s})
	l := bufconn.Listen(1 << 16)
	go func() { running <- connection.Serve(server, l) }()
	conn, err := grpc.NewClient("passthrough:///memory",
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())))
	if err != nil {
		t.Fatal(err)
	}
	f.conn = conn
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
		server.Stop()
		cancel()
		f.resign()
		for range 2 {
			if err := <-running; err != nil {
				t.Error(err)
			}
		}
	})
	f.update(func(tx *store.Tx) error {
		if _, err := store.Clusters.Create(tx, &api.Cluster{ID: cluster, RootCA: api.RootCA{CACert: []byte("root")}}); err != nil {
			return err
		}
		_, err := store.Nodes.Create(tx, &api.Node{
			ID: "manager", Role: api.NodeRole_MANAGER, Status: api.NodeStatus{State: api.NodeStatus_READY}, ManagerStatus: &api.ManagerStatus{Addr: "10.0.0.1:2377"},
		})
		return err
	})
	return f
}

// elect replaces the leader with one that has heard of no worker.
func (f *fixture) elect() {
	f.resign()
	l := &dispatcher.Leader{Store: f.store, ClusterID: cluster, Clock: time.Now}
	f.leader.Store(l)
	ctx, cancel := context.WithCancel(f.t.Context())
	var term sync.WaitGroup
	term.Go(func() { leader.Run(ctx, f.store, discard(), l) })
	f.resign = func() { cancel(); term.Wait() }
}

// identified returns a context with the caller that a header names, since there are no certificates here.
func identified(ctx context.Context) context.Context {
	md, _ := metadata.FromIncomingContext(ctx)
	return call.WithCaller(ctx, call.Caller{Identity: ca.Identity{Name: md.Get("node")[0], Role: ca.Worker, Cluster: cluster}, Addr: "10.0.0.9"})
}

type identifiedStream struct{ grpc.ServerStream }

func (s identifiedStream) Context() context.Context { return identified(s.ServerStream.Context()) }

func (f *fixture) update(fn func(tx *store.Tx) error) {
	f.t.Helper()
	if _, err := f.store.Update(f.t.Context(), fn); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) node(id string) *api.Node { return store.Nodes.Get(f.store.Root(), id) }
func (f *fixture) task(id string) *api.Task { return store.Tasks.Get(f.store.Root(), id) }

// worker is a Docker Engine as the manager sees it. It keeps to the protocol, and fails the test if the manager does not.
type worker struct {
	f        *fixture
	client   api.DispatcherClient
	ctx      context.Context
	leave    context.CancelFunc
	session  *api.SessionMessage // the last one
	results  string
	previous string            // the ID of the session before, if the engine has not been restarted since
	has      map[string]string // what it has, by "task ID", "secret ID" or "config ID": the desired state or the data
}

// join creates a node, and begins its session.
func (f *fixture) join(id string) *worker {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		_, err := store.Nodes.Create(tx, &api.Node{ID: id})
		return err
	})
	return f.connect(id)
}

// connect begins a session of a node, and sends heartbeats until it leaves.
func (f *fixture) connect(id string) *worker {
	f.t.Helper()
	w := &worker{f: f, client: api.NewDispatcherClient(f.conn), has: map[string]string{}}
	w.ctx, w.leave = context.WithCancel(metadata.AppendToOutgoingContext(f.t.Context(), "node", id))
	f.t.Cleanup(w.leave)
	return w
}

func (w *worker) begin() api.Dispatcher_SessionClient {
	w.f.t.Helper()
	s, err := w.client.Session(w.ctx, &api.SessionRequest{SessionID: w.previous, Description: &api.NodeDescription{Hostname: "host"}})
	if err != nil {
		w.f.t.Fatal(err)
	}
	if w.session, err = s.Recv(); err != nil {
		w.f.t.Fatal(err)
	}
	return s
}

func (w *worker) beat() {
	for w.ctx.Err() == nil {
		r, err := w.client.Heartbeat(w.ctx, &api.HeartbeatRequest{SessionID: w.session.SessionID})
		if err != nil {
			return
		}
		select {
		case <-time.After(time.Duration(r.Period.Seconds) * time.Second):
		case <-w.ctx.Done():
		}
	}
}

func (w *worker) assignments() api.Dispatcher_AssignmentsClient {
	w.f.t.Helper()
	s, err := w.client.Assignments(w.ctx, &api.AssignmentsRequest{SessionID: w.session.SessionID})
	if err != nil {
		w.f.t.Fatal(err)
	}
	return s
}

// apply receives a message, and does what an engine does with it.
func (w *worker) apply(s api.Dispatcher_AssignmentsClient) {
	w.f.t.Helper()
	m, err := s.Recv()
	if err != nil {
		w.f.t.Fatal(err)
	}
	if m.Type == api.AssignmentsMessage_COMPLETE {
		w.has = map[string]string{}
	} else if m.AppliesTo != w.results {
		w.f.t.Fatalf("a message applies to %q, after one that results in %q", m.AppliesTo, w.results)
	}
	w.results = m.ResultsIn
	for _, c := range m.Changes {
		key, value := "", ""
		switch i := c.Assignment.Item.(type) {
		case *api.Assignment_Task:
			key, value = "task "+i.Task.ID, i.Task.DesiredState.String()
		case *api.Assignment_Secret:
			key, value = "secret "+i.Secret.ID, string(i.Secret.Spec.Data)
		case *api.Assignment_Config:
			key, value = "config "+i.Config.ID, string(i.Config.Spec.Data)
		case *api.Assignment_Volume:
			w.has["volume "+i.Volume.ID] = c.Action.String()
			continue
		}
		if c.Action == api.AssignmentChange_REMOVE {
			delete(w.has, key)
		} else {
			w.has[key] = value
		}
	}
}

func (w *worker) report(task string, state api.TaskState) {
	w.f.t.Helper()
	w.send(task, &api.TaskStatus{State: state})
}

func (w *worker) send(task string, status *api.TaskStatus) {
	w.f.t.Helper()
	if _, err := w.client.UpdateTaskStatus(w.ctx, &api.UpdateTaskStatusRequest{
		SessionID: w.session.SessionID, Updates: []*api.UpdateTaskStatusRequest_TaskStatusUpdate{{TaskID: task, Status: status}},
	}); err != nil {
		w.f.t.Fatal(err)
	}
}
