package socket

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
)

// serve serves health checks on a control socket and returns its path. It sends each call's peer to peers.
func serve(t *testing.T, peers chan<- credentials.AuthInfo) string {
	t.Helper()
	path := filepath.Join(shortDir(t), "s")
	l, err := Listen(path)
	if err != nil {
		t.Fatal(err)
	}
	creds, err := NewCredentials()
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer(grpc.Creds(creds), grpc.UnaryInterceptor(
		func(ctx context.Context, r any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			p, _ := peer.FromContext(ctx)
			peers <- p.AuthInfo
			return handle(ctx, r)
		}))
	healthpb.RegisterHealthServer(s, health.NewServer())
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		s.Stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return path
}

// The socket accepts plain HTTP/2, which ctl speaks, and TLS, which swarmctl speaks, and identifies the user of both.
func TestPeer(t *testing.T) {
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	peers := make(chan credentials.AuthInfo, 1)
	path := serve(t, peers)
	for name, c := range map[string]struct {
		creds credentials.TransportCredentials
		level credentials.SecurityLevel
	}{
		"plain": {insecure.NewCredentials(), credentials.NoSecurity},
		"TLS":   {credentials.NewTLS(&tls.Config{InsecureSkipVerify: true}), credentials.PrivacyAndIntegrity}, //nolint:gosec // as swarmctl
	} {
		conn, err := grpc.NewClient("unix://"+path, grpc.WithTransportCredentials(c.creds))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if p := (<-peers).(Peer); p.User != self.Username || p.SecurityLevel != c.level {
			t.Errorf("%s: the peer is %+v, want user %s", name, p, self.Username)
		}
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A TLS client may omit ALPN, as old gRPC clients do.
func TestClientWithoutALPN(t *testing.T) {
	conn, err := tls.Dial("unix", serve(t, nil), &tls.Config{InsecureSkipVerify: true}) //nolint:gosec // as swarmctl
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00"); err != nil {
		t.Fatal(err)
	}
	const settings = 4
	frame := make([]byte, 9)
	if _, err := io.ReadFull(conn, frame); err != nil || frame[3] != settings {
		t.Errorf("the server's first frame is %x, %v; want its settings", frame, err)
	}
}

// script is a client that sends a fixed text and disconnects.
type script struct {
	net.Conn
	text *bytes.Reader
}

func (s script) Read(p []byte) (int, error)  { return s.text.Read(p) }
func (s script) Write(p []byte) (int, error) { return len(p), nil }

// Whatever a client sends first, it either gets an error or the server reads all of it.
func FuzzFirstBytes(f *testing.F) {
	creds, err := NewCredentials()
	if err != nil {
		f.Fatal(err)
	}
	f.Add([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Add([]byte{})
	f.Add([]byte{tlsRecord})
	f.Add([]byte{tlsRecord, 3, 1, 0, 5, 1, 0, 0, 1, 3})
	f.Fuzz(func(t *testing.T, sent []byte) {
		conn, _, err := creds.(serverCredentials).handshake(script{text: bytes.NewReader(sent)})
		if err != nil {
			if len(sent) > 0 && sent[0] != tlsRecord {
				t.Errorf("%q: %v", sent, err)
			}
			return
		}
		if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("the client sent %q, the server read %q, %v", sent, got, err)
		}
	})
}

// shortDir returns a folder for sockets, whose paths are limited in length.
func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "hf")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
