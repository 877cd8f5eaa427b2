// Package holdfasttest runs real managers in the tests of programs that use Holdfast, and removes them when the test ends.
//
//	c := holdfasttest.New(t)
//	widgets, err := typed.Open[Widget](t.Context(), c, "widget")
//
// The managers use files and loopback sockets, so they do not work inside a bubble of testing/synctest.
package holdfasttest

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"testing"
	"time"

	"holdfast/client"
	"holdfast/manager"
	"holdfast/manager/state/raft"
)

// startLimit ends a start that would wait forever, such as one without a quorum. It is far above what a busy machine needs.
const startLimit = 2 * time.Minute

// New starts a new cluster of one manager, and returns a client of it.
func New(t testing.TB) *client.Client {
	t.Helper()
	return Connect(t, Start(t, manager.Config{}))
}

// Start calls manager.Start, and stops the manager when the test ends. The test may stop it earlier. cfg.StateDir defaults to a new
// directory, and cfg.Logger to one that discards the log. The test fails if the manager fails, unless it was removed from its cluster.
func Start(t testing.TB, cfg manager.Config) *manager.Running {
	t.Helper()
	if cfg.StateDir == "" {
		cfg.StateDir = Dir(t)
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithTimeout(t.Context(), startLimit)
	defer cancel()
	m, err := manager.Start(ctx, cfg)
	if err != nil {
		t.Fatalf("start a manager: %v", err)
	}
	t.Cleanup(func() {
		if err := m.Stop(); err != nil && !errors.Is(err, raft.ErrRemoved) {
			t.Errorf("the manager in %s has failed: %v", cfg.StateDir, err)
		}
	})
	return m
}

// Connect returns a client of the managers' control sockets, and closes it when the test ends.
func Connect(t testing.TB, managers ...*manager.Running) *client.Client {
	t.Helper()
	var endpoints []string
	for _, m := range managers {
		endpoints = append(endpoints, "unix://"+m.Control)
	}
	c, err := client.New(client.Options{Endpoints: endpoints})
	if err != nil {
		t.Fatalf("connect to %v: %v", endpoints, err)
	}
	t.Cleanup(func() { _ = c.Close() }) // the test may have closed it already
	return c
}

// Dir returns an empty directory, and removes it when the test ends. The path of t.TempDir contains the name of the test, which can make
// it too long for a manager's control socket.
func Dir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "holdfast") //nolint:usetesting // see above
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
