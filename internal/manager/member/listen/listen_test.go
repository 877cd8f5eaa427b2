package listen

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/internal/manager/server/socket"
)

// A client that connects and does not finish the handshake is disconnected after ten seconds.
func TestSilentClientIsClosed(t *testing.T) {
	for _, said := range []string{"", "\x16", "\x16\x03\x01\x00\x05"} {
		synctest.Test(t, func(t *testing.T) {
			creds, err := socket.NewCredentials()
			if err != nil {
				t.Fatal(err)
			}
			l := bufconn.Listen(1 << 10)
			s := grpc.NewServer(serverOptions(grpc.Creds(creds))...)
			go s.Serve(l) //nolint:errcheck // ends with Stop
			defer s.Stop()
			conn, err := l.Dial()
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			if _, err := io.WriteString(conn, said); err != nil {
				t.Fatal(err)
			}
			if _, err := io.Copy(io.Discard, conn); err != nil {
				t.Errorf("%q: %v", said, err)
			}
			if took := time.Since(began); took != connectionTimeout {
				t.Errorf("%q: closed after %v, want %v", said, took, connectionTimeout)
			}
		})
	}
}
