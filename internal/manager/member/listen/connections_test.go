package listen

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/internal/ca"
)

// renew gives a keychain a new certificate of a manager.
func renew(t *testing.T, root *ca.Root, keys *ca.Keychain, life time.Duration) {
	t.Helper()
	bundle, err := root.NewBundle(ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}, ca.Life(time.Now(), life))
	if err == nil {
		err = keys.Replace(bundle)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// serveSlowly returns a client of a server whose connections are tracked, and whose calls take some milliseconds.
func serveSlowly(t *testing.T, open *Connections, keys *ca.Keychain) grpc_health_v1.HealthClient {
	t.Helper()
	slow := func(ctx context.Context, request any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
		time.Sleep(7 * time.Millisecond)
		return handle(ctx, request)
	}
	l, server := bufconn.Listen(1<<16), grpc.NewServer(grpc.Creds(open.Track(keys.Server())), grpc.UnaryInterceptor(slow))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(l) //nolint:errcheck // ends with Stop
	t.Cleanup(server.Stop)

	dial := func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) }
	conn, err := grpc.NewClient("passthrough:///m", grpc.WithTransportCredentials(keys.Client()), grpc.WithContextDialer(dial))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	})
	return grpc_health_v1.NewHealthClient(conn)
}

// A manager engine does not repeat a call that was cut off, so the user's command would fail. A stream must still end.
func TestManagerMovesToItsNewCertificateWithoutLosingACall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, err := ca.NewRoot(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		open, keys, request := &Connections{}, ca.NewKeychain(time.Now), &grpc_health_v1.HealthCheckRequest{}
		renew(t, root, keys, time.Hour)
		client := serveSlowly(t, open, keys)
		stream, err := client.Watch(t.Context(), request)
		if err == nil {
			_, err = stream.Recv()
		}
		if err != nil {
			t.Fatal(err)
		}

		renew(t, root, keys, 48*time.Hour)
		refuseFirst := func(_ ca.Identity, p ca.Proof) error {
			if time.Until(p.Expires) < 24*time.Hour {
				return errors.New("replaced")
			}
			return nil
		}
		go func() {
			for _, again := open.Sweep(refuseFirst); again > 0; _, again = open.Sweep(refuseFirst) {
				time.Sleep(again)
			}
		}()

		for began := time.Now(); time.Since(began) < 2*managersLastWords; {
			if _, err := client.Check(t.Context(), request); err != nil {
				t.Errorf("after %v: %v", time.Since(began), err)
			}
		}
		if _, err := stream.Recv(); err == nil {
			t.Error("the stream of the old certificate goes on")
		}
	})
}
