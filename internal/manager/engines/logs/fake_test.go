package logs_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/engines/logs"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// fixture is a cluster of managers, which share a store and reach each other through memory.
type fixture struct {
	relaysBreak bool // the connections between managers end just before a request is sent

	t        *testing.T
	store    *store.MemoryStore
	managers map[string]*manager // by name, which is the address, too
}

type manager struct {
	conn   *grpc.ClientConn
	server *grpc.Server
}

func newFixture(t *testing.T, managers ...string) *fixture {
	f := &fixture{
		t: t, managers: map[string]*manager{},
		store: storetest.NewLeader(t, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store,
	}
	for _, name := range managers {
		f.node(name, func(n *api.Node) {
			n.Role, n.ManagerStatus = api.NodeRole_MANAGER, &api.ManagerStatus{Addr: name}
		})
		f.managers[name] = f.serve(name)
	}
	return f
}

func (f *fixture) serve(name string) *manager {
	b := logs.NewBroker(logs.BrokerConfig{Store: f.store, Reach: func(context.Context, uint64) error { return nil }})
	m := &manager{server: grpc.NewServer(grpc.ForceServerCodecV2(codec.New()), grpc.StaticStreamWindowSize(64<<10),
		grpc.StreamInterceptor(func(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
			return errkind.Status(handle(srv, identified{stream})).Err()
		}))}
	api.RegisterLogBrokerServer(m.server, b)
	holdfast.RegisterWorkerLogsServer(m.server, b)
	api.RegisterLogsServer(m.server, logs.New(logs.Config{
		Store: f.store, Own: b, Self: name, Read: func(context.Context) (store.ReadTx, error) { return f.store.Root(), nil },
		Dial: func(ctx context.Context, addr string) (logs.Relay, error) {
			ctx, end := context.WithCancel(ctx)
			f.t.Cleanup(end)
			relay, err := holdfast.NewWorkerLogsClient(f.managers[addr].conn).Relay(ctx)
			if f.relaysBreak {
				return breakingRelay{relay, end}, err
			}
			return relay, err
		},
	}))
	l := bufconn.Listen(1 << 16)
	running := make(chan error, 1)
	go func() { running <- connection.Serve(m.server, l) }()
	var err error
	m.conn, err = grpc.NewClient("passthrough:///"+name,
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())))
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() {
		if err := m.conn.Close(); err != nil {
			f.t.Error(err)
		}
		m.server.Stop()
		if err := <-running; err != nil {
			f.t.Error(err)
		}
	})
	return m
}

// identified is a stream from the worker that a header names, since there are no certificates here.
type identified struct{ grpc.ServerStream }

func (s identified) Context() context.Context {
	ctx := s.ServerStream.Context()
	md, _ := metadata.FromIncomingContext(ctx)
	return call.WithCaller(ctx, call.Caller{Identity: ca.Identity{Name: strings.Join(md.Get("node"), ""), Role: ca.Worker, Cluster: "c"}})
}

func (f *fixture) update(fn func(tx *store.Tx) error) {
	f.t.Helper()
	if _, err := f.store.Update(f.t.Context(), fn); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) node(id string, edit func(*api.Node)) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		n := &api.Node{ID: id, Description: &api.NodeDescription{Hostname: id}, Status: api.NodeStatus{State: api.NodeStatus_READY}}
		old := store.Nodes.Get(tx, id)
		if old != nil {
			n = old.Copy()
		}
		edit(n)
		var err error
		if old == nil {
			_, err = store.Nodes.Create(tx, n)
		} else {
			_, err = store.Nodes.Update(tx, n)
		}
		return err
	})
}

// task creates a task of the service "web" on a node.
func (f *fixture) task(id, node string) {
	f.t.Helper()
	f.update(func(tx *store.Tx) error {
		if store.Services.Get(tx, "web") == nil {
			if _, err := store.Services.Create(tx, &api.Service{ID: "web"}); err != nil {
				return err
			}
		}
		_, err := store.Tasks.Create(tx, &api.Task{ID: id, ServiceID: "web", NodeID: node, Status: api.TaskStatus{State: api.TaskState_RUNNING}})
		return err
	})
}

// engine is a Docker Engine: the logs of its tasks, and what it does when it is asked for them.
type engine struct {
	f    *fixture
	node string
	lies bool // it also sends the lines of tasks that it was not asked for

	mu      sync.Mutex
	lines   []api.LogMessage
	cancels map[string]context.CancelFunc // subscriptions, which stay when the connection is lost
	record
}

// record is what a test can know of an engine.
type record struct {
	open   int // subscriptions that it has now
	asked  []*api.SubscriptionMessage
	sent   int     // bytes
	failed []error // answers to what it has sent
}

func (e *engine) now() record {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.record
	r.open = len(e.cancels)
	return r
}

func (f *fixture) engine(node string) *engine {
	f.node(node, func(*api.Node) {})
	return &engine{f: f, node: node, cancels: map[string]context.CancelFunc{}}
}

func (e *engine) prints(task string, lines ...string) {
	for _, line := range lines {
		time.Sleep(time.Millisecond) // without the lock, for which a test would wait without an end
		at, err := types.TimestampProto(time.Now())
		if err != nil {
			e.f.t.Error(err)
		}
		e.mu.Lock()
		e.lines = append(e.lines, api.LogMessage{
			Context: api.LogContext{NodeID: e.node, TaskID: task, ServiceID: "web"}, Timestamp: at, Stream: api.LogStreamStdout, Data: []byte(line + "\n"),
		})
		e.mu.Unlock()
	}
}

// connect begins a session at a manager, which lasts until disconnect is called.
func (e *engine) connect(manager string) (disconnect func()) {
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(e.f.t.Context(), "node", e.node))
	e.f.t.Cleanup(cancel)
	c := api.NewLogBrokerClient(e.f.managers[manager].conn)
	listening, err := c.ListenSubscriptions(ctx, &api.ListenSubscriptionsRequest{})
	if err != nil {
		e.f.t.Fatal(err)
	}
	go func() {
		for {
			m, err := listening.Recv()
			if err != nil {
				return
			}
			e.subscribe(ctx, c, m)
		}
	}()
	return cancel
}

func (e *engine) subscribe(ctx context.Context, c api.LogBrokerClient, m *api.SubscriptionMessage) {
	e.mu.Lock()
	defer e.mu.Unlock()
	cancel := e.cancels[m.ID]
	switch {
	case m.Selector == nil || m.Options == nil:
		e.f.t.Errorf("this message crashes an engine: %v", m)
	case m.Close && cancel != nil:
		cancel()
		delete(e.cancels, m.ID)
	case cancel == nil && !m.Close:
		ctx, e.cancels[m.ID] = context.WithCancel(ctx)
		e.asked = append(e.asked, m)
		go e.publish(ctx, c, m)
	}
}

// publish sends the lines that a subscription asks for, as an engine does.
func (e *engine) publish(ctx context.Context, c api.LogBrokerClient, m *api.SubscriptionMessage) {
	stream, err := c.PublishLogs(ctx)
	for next := e.begin(m.Options); err == nil; next++ {
		e.mu.Lock()
		over := next >= len(e.lines)
		p := &api.PublishLogsMessage{SubscriptionID: m.ID, Close: over}
		if !over {
			p.Messages = []api.LogMessage{e.lines[next]}
		}
		e.mu.Unlock()
		if ids := m.Selector.TaskIDs; !over && !e.lies && len(ids) > 0 && !slices.Contains(ids, p.Messages[0].Context.TaskID) {
			continue
		}
		if over && m.Options.Follow {
			next--
			select {
			case <-time.After(100 * time.Millisecond):
			case <-ctx.Done():
				err = ctx.Err()
			}
			continue
		}
		if err = stream.Send(p); err == nil && over || errors.Is(err, io.EOF) { // after EOF, CloseAndRecv says why the stream has ended
			if _, err = stream.CloseAndRecv(); err == nil {
				return
			}
		}
		e.mu.Lock()
		e.sent += p.Size()
		e.mu.Unlock()
	}
	if ctx.Err() != nil && status.Code(err) == codes.Canceled { // it was closed meanwhile, and the answer is its own
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failed = append(e.failed, err)
}

// begin returns the first line that the options ask for.
func (e *engine) begin(o *api.LogSubscriptionOptions) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	first := slices.IndexFunc(e.lines, func(m api.LogMessage) bool { return o.Since == nil || m.Timestamp.Compare(o.Since) >= 0 })
	if first < 0 {
		return len(e.lines)
	}
	if o.Tail < 0 {
		first = max(first, len(e.lines)+int(o.Tail)+1)
	}
	return first
}

// client reads logs through a manager.
type client struct {
	t      *testing.T
	stream api.Logs_SubscribeLogsClient
	leave  context.CancelFunc
}

func (f *fixture) read(manager string, o *api.LogSubscriptionOptions) *client {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	f.t.Cleanup(cancel)
	s, err := api.NewLogsClient(f.managers[manager].conn).SubscribeLogs(ctx,
		&api.SubscribeLogsRequest{Selector: &api.LogSelector{ServiceIDs: []string{"web"}}, Options: o})
	if err != nil {
		f.t.Fatal(err)
	}
	return &client{t: f.t, stream: s, leave: cancel}
}

// all returns the lines and notices until the end, sorted, and the error that ends them.
func (c *client) all() (lines []string, err error) {
	for {
		m, err := c.stream.Recv()
		if err != nil {
			slices.Sort(lines)
			return lines, err
		}
		lines = append(lines, text(m)...)
	}
}

// want receives as many messages as there are texts, and compares them in any order.
func (c *client) want(when string, texts ...string) {
	c.t.Helper()
	var got []string
	for len(got) < len(texts) {
		m, err := c.stream.Recv()
		if err != nil {
			c.t.Fatalf("%s: got %q, and then %v", when, got, err)
		}
		got = append(got, text(m)...)
	}
	slices.Sort(got)
	slices.Sort(texts)
	if !slices.Equal(got, texts) {
		c.t.Errorf("%s: got %q, want %q", when, got, texts)
	}
}

func text(m *api.SubscribeLogsMessage) (all []string) {
	for _, l := range m.Messages {
		all = append(all, fmt.Sprintf("%s@%s %s", l.Context.TaskID, l.Context.NodeID, strings.TrimSpace(string(l.Data))))
	}
	return append(all, m.Notices...)
}

// breakingRelay behaves like a gRPC stream that has ended just before Send: only Recv returns the reason.
type breakingRelay struct {
	logs.Relay
	end func()
}

func (r breakingRelay) Send(*holdfast.RelayRequest) error {
	r.end()
	return io.EOF
}
