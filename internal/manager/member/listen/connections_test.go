package listen

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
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

// renew gives a keychain a new certificate of a manager, and returns it.
func renew(t *testing.T, root *ca.Root, keys *ca.Keychain, life time.Duration) ca.Bundle {
	t.Helper()
	bundle, err := root.NewBundle(ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}, ca.Life(time.Now(), life))
	if err == nil {
		err = keys.Replace(bundle)
	}
	if err != nil {
		t.Fatal(err)
	}
	return bundle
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

// Package http finds the certificate only in a *tls.Conn, and GOAWAY would corrupt an answer in HTTP/1.
func TestManagersHTTPSConnectionEndsSoonAndWithoutGoAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		root, err := ca.NewRoot(time.Now())
		if err != nil {
			t.Fatal(err)
		}
		open, keys := &Connections{}, ca.NewKeychain(time.Now)
		bundle := renew(t, root, keys, time.Hour)
		certificate, err := tls.X509KeyPair(bundle.Chain, bundle.Key)
		if err != nil {
			t.Fatal(err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(bundle.Roots)
		config := &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: roots}

		near, far := net.Pipe()
		received := make(chan []byte, 1)
		go func() {
			client, _, err := keys.Client().ClientHandshake(t.Context(), "", far)
			var data []byte
			if err == nil {
				data, err = io.ReadAll(client)
			}
			if err != nil {
				t.Error(err)
			}
			received <- data
		}()
		served, _, err := open.Track(HTTPS(config)).ServerHandshake(near)
		if _, isTLS := served.(*tls.Conn); !isTLS {
			t.Errorf("the handshake returned a %T and %v, want a *tls.Conn", served, err)
		}

		refuse := func(ca.Identity, ca.Proof) error { return errors.New("removed") }
		_, again := open.Sweep(refuse)
		if again != managersLastWords {
			t.Errorf("the connection stays open for %v, want %v", again, managersLastWords)
		}
		time.Sleep(again)
		open.Sweep(refuse)
		if data := <-received; len(data) > 0 {
			t.Errorf("the client received %q", data)
		}
	})
}
