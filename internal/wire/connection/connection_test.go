package connection_test

import (
	"net"
	"testing"

	"holdfast/internal/wire/connection"
	"holdfast/test/testcluster"
)

func TestRefuses(t *testing.T) {
	l, err := net.Listen("tcp", testcluster.ReservePort(t))
	if err != nil {
		t.Fatal(err)
	}
	if connection.Refuses(t.Context(), l.Addr().String()) {
		t.Error("somebody listens, and it is refused")
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if !connection.Refuses(t.Context(), l.Addr().String()) {
		t.Error("nobody listens, and it is not refused")
	}
}
