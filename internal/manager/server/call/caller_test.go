package call

import (
	"context"
	"net"
	"runtime"
	"testing"
	"time"
	"weak"

	"google.golang.org/grpc/peer"
)

func (c *connections) count() (n int) {
	for range c.peers.Range {
		n++
	}
	return n
}

func TestConnectionsForgetClosedOnes(t *testing.T) {
	var c connections
	call := func(p *peer.Peer) {
		if caller, err := c.peerOf(peer.NewContext(context.Background(), p)); err != nil || caller.Addr != "192.0.2.1" {
			t.Fatalf("got %v, %v", caller, err)
		}
	}
	addr := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}
	open := &peer.Peer{Addr: addr}
	for range 100 {
		call(open)
		call(&peer.Peer{Addr: addr})
	}
	// The runtime runs cleanups in a goroutine of its own, at some time after a collection.
	for deadline := time.Now().Add(time.Minute); c.count() > 1 && time.Now().Before(deadline); {
		runtime.GC()
	}
	if n := c.count(); n != 1 {
		t.Errorf("%d connections are remembered, want only the open one", n)
	}
	runtime.KeepAlive(open)
}

// A stopped manager is freed, even if it still refers to the connection of a call.
func TestConnectionsDoNotKeepTheirOwner(t *testing.T) {
	owner := &struct {
		peer        *peer.Peer
		connections connections
	}{peer: &peer.Peer{Addr: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}}}
	if _, err := owner.connections.peerOf(peer.NewContext(t.Context(), owner.peer)); err != nil {
		t.Fatal(err)
	}

	remains := weak.Make(owner)
	for range 10 {
		runtime.GC()
		if remains.Value() == nil {
			return
		}
	}
	t.Error("the owner of the connections is still in memory")
}
