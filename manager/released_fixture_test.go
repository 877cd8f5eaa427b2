package manager

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/ca"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/recovery"
	"holdfast/internal/testsupport/compat"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// fixtureDir is an unpacked fixture.
type fixtureDir string

// fixtureManager is a manager that runs in a fixtureDir.
type fixtureManager struct {
	*Manager
	client *client.Client
	remote string // the address of its remote API
}

func forEachFixture(t *testing.T, name string, test func(*testing.T, compat.Fixture, fixtureDir)) {
	for _, f := range compat.Fixtures(t, name) {
		t.Run(f.Release, func(t *testing.T) { test(t, f, fixtureDir(f.Unpack(t))) })
	}
}

func (d fixtureDir) file(name string) string { return filepath.Join(string(d), name) }

func (d fixtureDir) state() string { return d.file("state") }

func (d fixtureDir) unlockKey(t *testing.T) string {
	key, err := os.ReadFile(d.file("key"))
	noError(t, err)
	return strings.TrimSpace(string(key))
}

// replay reads the state directory as managerd verify does.
func (d fixtureDir) replay(t *testing.T) (storeDump, *storage.State, *storage.Keys) {
	t.Helper()
	dir, err := statedir.OpenStopped(d.state(), func() ([]byte, error) { return ca.ParseUnlockKey(d.unlockKey(t)) })
	noError(t, err)
	defer func() { noError(t, dir.Close()) }()
	s, log, err := recovery.Replay(dir.Raft())
	noError(t, err)
	return dumpStore(t, s, s.Status().Revision), log, dir.Vault.Keys()
}

// run starts a manager whose clock begins at now, unlocks it if necessary, calls use, and stops it. The manager is the only
// member of its cluster, so it dials nothing but its own new port and the unused loopback port of a manager engine.
func (d fixtureDir) run(t *testing.T, cfg Config, now time.Time, use func(fixtureManager)) {
	t.Helper()
	started, ready := time.Now(), make(chan fixtureManager, 1)
	var m *Manager
	cfg.StateDir, cfg.Control, cfg.Remote, cfg.Hostname = d.state(), d.file("control.sock"), "127.0.0.1:0", "manager1"
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.clock = func() time.Time { return now.Add(time.Since(started)) }
	cfg.Ready = func(r Ready) { ready <- fixtureManager{Manager: m, remote: r.Remote} }
	locked := false
	if dir, err := statedir.OpenStopped(d.state(), func() ([]byte, error) { locked = true; return nil, io.EOF }); !locked {
		noError(t, err)
		noError(t, dir.Close())
	}

	var group sync.WaitGroup
	defer group.Wait()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	group.Go(func() {
		defer stop()
		var err error
		if m, err = Open(ctx, cfg); err == nil {
			err = m.Run(ctx)
		}
		if err != nil {
			t.Error(err)
		}
	})
	c, err := client.New(client.Options{Endpoints: []string{"unix://" + cfg.Control}})
	noError(t, err)
	defer c.Close()
	if locked { // the client retries until the socket exists
		_, err := c.Cluster().Unlock(ctx, &holdfast.UnlockRequest{Key: d.unlockKey(t)})
		noError(t, err)
	}
	select {
	case m := <-ready:
		m.client = c
		if err := m.member.Node.WaitFor(ctx, func() bool { return m.member.Store.ClusterFormat() == store.Format }); err != nil {
			t.Fatalf("the cluster stays in format %d: %v", m.member.Store.ClusterFormat(), err)
		}
		use(m)
	case <-ctx.Done():
		t.Fatal("the manager did not become ready")
	}
}
