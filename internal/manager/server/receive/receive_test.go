package receive_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
)

// limits are so small that a few calls reach them.
func limits() receive.Limits {
	return receive.Limits{
		Message: 1 << 20, Decoded: 2 << 20, PeerReceiving: 2 << 20, Receiving: 3 << 20, PeerDecoded: 2 << 20, AllDecoded: 3 << 20,
		Time: 10 * time.Second,
	}
}

// service accepts requests, and counts them.
type service struct {
	api.UnimplementedControlServer
	holdfast.UnimplementedObjectsServer
	holdfast.UnimplementedWatchServer

	requests atomic.Int64
	hold     chan struct{} // calls of CreateSecret end when it is closed
}

func (s *service) CreateSecret(context.Context, *api.CreateSecretRequest) (*api.CreateSecretResponse, error) {
	s.requests.Add(1)
	<-s.hold
	return &api.CreateSecretResponse{}, nil
}

func (s *service) GetSecret(context.Context, *api.GetSecretRequest) (*api.GetSecretResponse, error) {
	return &api.GetSecretResponse{}, nil
}

func (s *service) Watch(stream grpc.BidiStreamingServer[holdfast.WatchRequest, holdfast.WatchResponse]) error {
	for {
		if _, err := stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		s.requests.Add(1)
	}
}

// fixture is a server inside a synctest bubble.
type fixture struct {
	*service
	listener *listener
}

// bubble runs a test with a server in a synctest bubble, where waiting takes no real time.
func bubble(t *testing.T, test func(t *testing.T, f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{&service{hold: make(chan struct{})}, &listener{Listener: bufconn.Listen(1 << 16)}}
		server := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()), grpc.StaticStreamWindowSize(receive.Window))
		r := receive.New(limits()).Registrar(server)
		api.RegisterControlServer(r, f)
		holdfast.RegisterObjectsServer(r, f)
		holdfast.RegisterWatchServer(r, f)
		served := make(chan error, 1)
		go func() { served <- connection.Serve(server, f.listener) }()
		defer func() {
			server.Stop()
			if err := <-served; err != nil {
				t.Error(err)
			}
		}()
		test(t, f)
	})
}

// dial connects a new peer.
func dial(t testing.TB, l *listener) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:memory",
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	})
	return conn
}

// listener gives each connection its own address, and counts the bytes that the server reads.
type listener struct {
	*bufconn.Listener
	conns atomic.Int64
	read  atomic.Int64
}

func (l *listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return accepted{conn, l, fmt.Sprint(l.conns.Add(1))}, err
}

type accepted struct {
	net.Conn
	listener *listener
	addr     string
}

func (a accepted) Read(p []byte) (int, error) {
	n, err := a.Conn.Read(p)
	a.listener.read.Add(int64(n))
	return n, err
}
func (a accepted) RemoteAddr() net.Addr { return a }
func (accepted) Network() string        { return "test" }
func (a accepted) String() string       { return a.addr }

func secret(size int) *api.CreateSecretRequest {
	return &api.CreateSecretRequest{Spec: &api.SecretSpec{Data: make([]byte, size)}}
}

func TestRefusedRequests(t *testing.T) {
	for _, c := range []struct {
		name    string
		request codec.Raw
		kind    errkind.Kind
		want    string
	}{
		{"too long", make(codec.Raw, 1<<20+1), errkind.Limit, "request of 1048577 bytes is over the limit of 1 MiB"},
		{"too many elements", bytes.Repeat([]byte{0x12, 0}, 1<<18), errkind.Limit, "too many elements"},
		{"a label beyond its entry", append([]byte{0x12, 2, 0x0a, 0x7f}, make([]byte, 2000)...), errkind.Invalid, "cannot be decoded"},
		{"nonsense", []byte{0xff}, errkind.Invalid, "cannot be decoded"},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, f *fixture) {
				conn := dial(t, f.listener)
				var reply codec.Raw
				unary := conn.Invoke(t.Context(), holdfast.Objects_Txn_FullMethodName, c.request, &reply)
				stream, err := conn.NewStream(t.Context(), &holdfast.Watch_ServiceDesc.Streams[0], holdfast.Watch_Watch_FullMethodName)
				if err != nil {
					t.Fatal(err)
				}
				if err := stream.SendMsg(c.request); err != nil && !errors.Is(err, io.EOF) { // the stream has ended, and RecvMsg says why
					t.Fatal(err)
				}
				for _, err := range []error{unary, stream.RecvMsg(&reply)} {
					err = errkind.FromStatus(err)
					if !errkind.Is(err, c.kind) || !strings.Contains(err.Error(), c.want) || c.kind == errkind.Limit && errkind.Hint(err) == "" {
						t.Errorf("error is %v with the hint %q, want %q", err, errkind.Hint(err), c.want)
					}
				}
				if n := f.requests.Load(); n != 0 {
					t.Errorf("%d requests were handled", n)
				}
			})
		})
	}
}

// A peer that begins many requests and finishes none cannot use more than its share, nor delay others.
func TestUnfinishedRequests(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		const calls = 20
		stranger, ended := dial(t, f.listener), make(chan error, calls)
		for i := range calls {
			desc, method := &grpc.StreamDesc{ClientStreams: true}, api.Control_CreateSecret_FullMethodName
			stream, err := stranger.NewStream(t.Context(), desc, method)
			if err != nil {
				t.Fatal(err)
			}
			if err := stream.SendMsg(secret(1<<20 - 100)); err != nil && !errors.Is(err, io.EOF) { // the stream has ended, and RecvMsg says why
				t.Fatal(i, err)
			}
			go func() { ended <- errkind.FromStatus(stream.RecvMsg(new(codec.Raw))) }()
		}
		synctest.Wait()
		if n, most := f.listener.read.Load(), int64(limits().PeerReceiving+calls*receive.Window+calls<<10); n > most {
			t.Errorf("the server has read %d bytes, at most %d are allowed", n, most)
		}

		began := time.Now()
		if _, err := api.NewControlClient(stranger).GetSecret(t.Context(), &api.GetSecretRequest{}); err != nil {
			t.Errorf("a small request of the same peer: %v", err)
		}
		close(f.hold)
		if _, err := api.NewControlClient(dial(t, f.listener)).CreateSecret(t.Context(), secret(1<<19)); err != nil {
			t.Errorf("a large request of another peer: %v", err)
		}
		if waited := time.Since(began); waited != 0 {
			t.Errorf("others waited %v", waited)
		}

		for range calls {
			if err := <-ended; !errkind.Is(err, errkind.Limit) && !errkind.Is(err, errkind.DeadlineReached) || errkind.Hint(err) == "" {
				t.Errorf("an unfinished request ended with %v", err)
			}
		}
		if waited := time.Since(began); waited > 2*limits().Time {
			t.Errorf("unfinished requests ended after %v", waited)
		}
		if n := f.requests.Load(); n != 1 {
			t.Errorf("%d requests were handled, want 1", n)
		}
	})
}

// Requests that do not fit into memory together, once decoded, are handled one after another.
func TestDecodedRequestsAreLimited(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		const calls = 5
		control, ended := api.NewControlClient(dial(t, f.listener)), make(chan error, calls)
		for range calls {
			go func() {
				_, err := control.CreateSecret(t.Context(), secret(900<<10))
				ended <- err
			}()
		}
		synctest.Wait()
		if n := f.requests.Load(); n != 2 {
			t.Errorf("%d requests are being handled, want 2", n)
		}
		close(f.hold)
		for range calls {
			if err := <-ended; err != nil {
				t.Error(err)
			}
		}
	})
}

// One stream may carry more than fits into memory at once.
func TestLongStream(t *testing.T) {
	bubble(t, func(t *testing.T, f *fixture) {
		stream, err := holdfast.NewWatchClient(dial(t, f.listener)).Watch(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		const messages = 10
		for range messages {
			create := &holdfast.CreateWatcher{Selector: holdfast.Selector{Names: []string{strings.Repeat("x", 900<<10)}}}
			if err := stream.Send(&holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: create}}); err != nil {
				t.Fatal(err)
			}
		}
		if err := stream.CloseSend(); err != nil {
			t.Fatal(err)
		}
		if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
			t.Errorf("the stream ended with %v", err)
		}
		if n := f.requests.Load(); n != messages {
			t.Errorf("%d of %d messages were received", n, messages)
		}
	})
}

// BenchmarkCall compares the cost of an ordinary call with that of one that gRPC reads itself.
func BenchmarkCall(b *testing.B) {
	for _, name := range []string{"grpc", "bounded"} {
		b.Run(name, func(b *testing.B) {
			server := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()))
			if name == "grpc" {
				api.RegisterControlServer(server, &service{})
			} else {
				api.RegisterControlServer(receive.New(receive.Limits{}).Registrar(server), &service{})
			}
			l := &listener{Listener: bufconn.Listen(1 << 16)}
			go server.Serve(l) //nolint:errcheck // it ends with Stop
			defer server.Stop()
			control := api.NewControlClient(dial(b, l))
			request := &api.GetSecretRequest{SecretID: strings.Repeat("x", 500)}
			b.ReportAllocs()
			for b.Loop() {
				if _, err := control.GetSecret(b.Context(), request); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Text that is not UTF-8 is refused in every field: most clients could not read an object that holds it.
func TestInvalidUTF8(t *testing.T) {
	const bad = "\xff"
	container := &api.TaskSpec_Container{Container: &api.ContainerSpec{Env: []string{"a=b", "c=" + bad}}}
	for field, spec := range map[string]*api.ServiceSpec{
		"spec.annotations.name":   {Annotations: api.Annotations{Name: bad}},
		"spec.annotations.labels": {Annotations: api.Annotations{Labels: map[string]string{"x": bad}}},
		"spec.task.container.env": {Task: api.TaskSpec{Runtime: container}},
	} {
		bubble(t, func(t *testing.T, f *fixture) {
			_, err := api.NewControlClient(dial(t, f.listener)).CreateService(t.Context(), &api.CreateServiceRequest{Spec: spec})
			e, ok := errors.AsType[*errkind.Error](errkind.FromStatus(err))
			if !ok || e.Kind != errkind.Invalid || e.Field != field || !strings.Contains(e.Msg, "UTF-8") {
				t.Errorf("%s: %v", field, err)
			}
		})
	}
}
