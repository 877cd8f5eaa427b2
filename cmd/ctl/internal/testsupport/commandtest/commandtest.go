// Package commandtest has helpers for the tests of commands.
package commandtest

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/wire/codec"
	"holdfast/internal/wire/connection"
)

// Serve starts a server that runs until the test ends, and returns a client of it.
func Serve(t *testing.T, s holdfast.WatchServer) *client.Client {
	t.Helper()
	l := bufconn.Listen(1 << 16)
	g := grpc.NewServer(grpc.ForceServerCodecV2(codec.New()),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second})) // as managers do
	holdfast.RegisterWatchServer(g, s)
	served := make(chan error, 1)
	go func() { served <- connection.Serve(g, l) }()
	c, err := client.New(client.Options{
		Endpoints: []string{"unix:///m"},
		Dial:      func(ctx context.Context, _ string) (net.Conn, error) { return l.DialContext(ctx) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		g.Stop()
		if err := errors.Join(c.Close(), <-served); err != nil {
			t.Error(err)
		}
	})
	return c
}
