package receive_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/receive"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
)

// secured is a server with TLS that limits strangers.
type secured struct {
	*service
	listener *listener
	issued   ca.Bundle // for a node
}

func newSecured(t *testing.T, s *receive.Strangers) secured {
	t.Helper()
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issued, err := root.NewBundle(ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}, ca.Life(time.Now(), time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	f := secured{&service{hold: make(chan struct{})}, &listener{Listener: bufconn.Listen(1 << 16)}, issued}
	keys := ca.NewKeychain(time.Now)
	if err := keys.Replace(f.issued); err != nil {
		t.Fatal(err)
	}
	s.TransportCredentials = keys.Server()
	if s.Logger == nil {
		s.Logger = slog.New(slog.DiscardHandler)
	}
	server := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()), grpc.Creds(s), grpc.InTapHandle(s.Tap))
	r := receive.New(limits()).Registrar(server)
	api.RegisterControlServer(r, f)
	holdfast.RegisterWatchServer(r, f)
	served := make(chan error, 1)
	go func() { served <- connection.Serve(server, f.listener) }()
	t.Cleanup(func() {
		server.Stop()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	return f
}

func (f secured) dial(t *testing.T, creds credentials.TransportCredentials) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient("passthrough:memory", grpc.WithTransportCredentials(creds), grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return f.listener.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() }) //nolint:errcheck // some tests close it before
	return conn
}

// Strangers can open only so many connections. Nodes can connect all the same.
func TestStrangersConnections(t *testing.T) {
	for name, s := range map[string]*receive.Strangers{
		"in all": {Limits: receive.StrangerLimits{Connections: 2}}, "from one address": {Limits: receive.StrangerLimits{PerAddress: 2}},
	} {
		bubbled(t, name, func(t *testing.T) {
			s.Allowed = func(string) bool { return true }
			f := newSecured(t, s)
			call := func(conn *grpc.ClientConn) error {
				_, err := api.NewControlClient(conn).GetSecret(t.Context(), &api.GetSecretRequest{})
				return errkind.FromStatus(err)
			}
			first, second := f.dial(t, ca.FirstContact()), f.dial(t, ca.FirstContact())
			if err := errors.Join(call(first), call(second)); err != nil {
				t.Fatal(err)
			}
			if call(f.dial(t, ca.FirstContact())) == nil {
				t.Error("a third connection was accepted")
			}
			keys := ca.NewKeychain(time.Now)
			if err := keys.Replace(f.issued); err != nil {
				t.Fatal(err)
			}
			if err := call(f.dial(t, keys.Client())); err != nil {
				t.Errorf("a node, while strangers hold all connections: %v", err)
			}
			if err := first.Close(); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if err := call(f.dial(t, ca.FirstContact())); err != nil {
				t.Errorf("after another connection was closed: %v", err)
			}
		})
	}
}

// A peer that does not say who it is, or not in time, is cut off and counted.
func TestStrangersHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		f := newSecured(t, &receive.Strangers{
			Limits: receive.StrangerLimits{Handshake: 3 * time.Second}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		conn, err := f.listener.DialContext(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if _, err := io.Copy(io.Discard, conn); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took != 3*time.Second { // in virtual time
			t.Errorf("cut off after %v", took)
		}
		synctest.Wait()
		if !strings.Contains(log.String(), " handshakes=1 ") {
			t.Errorf("the log has %q", &log)
		}
	})
}

// bubbled runs a subtest in a synctest bubble.
func bubbled(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// What strangers may not call is refused before it is read, and they can make only a few calls at a time.
func TestStrangersCalls(t *testing.T) { synctest.Test(t, testStrangersCalls) }

func testStrangersCalls(t *testing.T) {
	var limited atomic.Bool
	defer func() {
		if !limited.Load() {
			t.Error("the refusals were not reported")
		}
	}()
	f := newSecured(t, &receive.Strangers{
		Limited: func() { limited.Store(true) },
		Limits:  receive.StrangerLimits{Calls: 10},
		Allowed: func(method string) bool { return method == api.Control_CreateSecret_FullMethodName },
	})
	conn := f.dial(t, ca.FirstContact())
	control := api.NewControlClient(conn)
	ended := make(chan error, 2)
	for range 2 {
		go func() {
			_, err := control.CreateSecret(t.Context(), &api.CreateSecretRequest{})
			ended <- err
		}()
	}
	synctest.Wait()
	if _, err := control.CreateSecret(t.Context(), &api.CreateSecretRequest{}); !errkind.Is(errkind.FromStatus(err), errkind.Limit) {
		t.Errorf("a third call at the same time: %v", err)
	}
	if _, err := control.GetSecret(t.Context(), &api.GetSecretRequest{}); !errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) {
		t.Errorf("a method that strangers may not call: %v", err)
	}
	close(f.hold)
	if err := errors.Join(<-ended, <-ended); err != nil {
		t.Error(err)
	}
	synctest.Wait()
	if _, err := control.CreateSecret(t.Context(), &api.CreateSecretRequest{}); err != nil {
		t.Errorf("after the others have ended: %v", err)
	}
	// There is a limit for each minute, too.
	time.Sleep(time.Minute)
	for i := range 11 {
		if _, err := control.CreateSecret(t.Context(), &api.CreateSecretRequest{}); errkind.Is(errkind.FromStatus(err), errkind.Limit) != (i == 10) {
			t.Errorf("call %d in a minute: %v", i+1, err)
		}
		synctest.Wait()
	}
	time.Sleep(time.Minute)
	if _, err := control.CreateSecret(t.Context(), &api.CreateSecretRequest{}); err != nil {
		t.Errorf("a minute later: %v", err)
	}
	// A stranger that goes on is cut off.
	for range 200 {
		control.GetSecret(t.Context(), &api.GetSecretRequest{}) //nolint:errcheck // it is refused, or the connection ends
	}
	if n := f.listener.conns.Load(); n < 2 {
		t.Error("a stranger made 200 calls that are not allowed on one connection")
	}
}
