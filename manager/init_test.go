package manager_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager"
)

// Operators choose the state to recover from by what Verify says, so it must not pass one with which no manager starts.
func TestVerifyFindsADamagedIdentity(t *testing.T) {
	for _, name := range []string{"node-id", "certificate.pem"} {
		dir := t.TempDir()
		if _, err := manager.Init(dir, "127.0.0.1:1", "m1"); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(filepath.Join(dir, name), 0); err != nil {
			t.Fatal(err)
		}
		if _, err := manager.Verify(dir, nil); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("with an empty %s: %v", name, err)
		}
	}
}

// Only Init creates a cluster, and only in an empty folder. A manager does not start if its folder is empty or a part
// is missing, since the rest could be mistaken for a new or an older state.
func TestStateFolderIsWhole(t *testing.T) {
	for _, c := range []struct {
		name string
		lose func(t *testing.T, dir string) // removes parts of a folder that Init has filled
		want []string                       // texts of the error; none if the manager starts
	}{
		{name: "whole", lose: func(*testing.T, string) {}},
		{"all", func(t *testing.T, dir string) { remove(t, dir, "") }, []string{"contains no manager state", "mounted", "managerd init"}},
		{"node ID", func(t *testing.T, dir string) { remove(t, dir, "node-id") }, []string{"node-id is missing"}},
		{name: "certificate", lose: func(t *testing.T, dir string) { remove(t, dir, "certificate.pem") }},
		{"log", func(t *testing.T, dir string) { remove(t, dir, "raft") }, []string{"raft/log is missing"}},
		{"log beside a snapshot", func(t *testing.T, dir string) {
			remove(t, dir, "raft/log")
			name := filepath.Join(dir, "raft", "snap", "snap-0000000000000009-0000000000000002.snap")
			if err := os.WriteFile(name, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}, []string{"raft/log is missing"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			if _, err := manager.Init(dir, "127.0.0.1:1", "m1"); err != nil {
				t.Fatal(err)
			}
			if _, err := manager.Init(dir, "127.0.0.1:1", "m1"); !errkind.Is(err, errkind.Exists) {
				t.Errorf("a second cluster in the same folder: %v", err)
			}
			c.lose(t, dir)
			m, err := manager.Open(t.Context(), manager.Config{
				StateDir: dir, Control: filepath.Join(t.TempDir(), "s"), Remote: "127.0.0.1:0", Hostname: "m1",
				Logger: slog.New(slog.DiscardHandler),
			})
			if len(c.want) == 0 {
				if err != nil {
					t.Fatal(err)
				}
				if err := m.Close(); err != nil {
					t.Error(err)
				}
				return
			}
			if !errkind.Is(err, errkind.Invalid) {
				t.Fatalf("got %v", err)
			}
			for _, want := range c.want {
				if text := err.Error() + errkind.Hint(err); !strings.Contains(text, want) || !strings.Contains(text, dir) {
					t.Errorf("got %q, which does not say %q of %s", text, want, dir)
				}
			}
		})
	}
}

// A state folder that others can open is refused.
func TestStateFolderIsPrivate(t *testing.T) {
	dir := t.TempDir()
	open := func() error {
		m, err := manager.Open(t.Context(), manager.Config{StateDir: dir, Control: filepath.Join(dir, "s"), Remote: "127.0.0.1:0"})
		if err != nil {
			return err
		}
		return m.Close()
	}
	if _, err := manager.Init(dir, firstAddr, "m1"); err != nil {
		t.Fatal(err)
	}
	for mode, refused := range map[os.FileMode]bool{0o700: false, 0o710: true, 0o755: true} {
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		if err := open(); (err != nil) != refused || refused && !strings.Contains(errkind.Hint(err), "chmod 700 "+dir) {
			t.Errorf("mode %v: %v", mode, err)
		}
	}
}

func remove(t *testing.T, dir, part string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(dir, part)); err != nil {
		t.Fatal(err)
	}
}

// A starting manager refuses all calls, and names its cluster, so that a client knows that the address was right.
func TestStartingManagerNamesItsCluster(t *testing.T) {
	dir := t.TempDir()
	made, err := manager.Init(dir, firstAddr, "m1")
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "s")
	m, err := manager.Open(t.Context(), manager.Config{StateDir: dir, Control: socket, Remote: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	var trailer metadata.MD
	_, err = api.NewControlClient(dial(t, "unix://"+socket, insecure.NewCredentials())).ListServices(t.Context(), &api.ListServicesRequest{}, grpc.Trailer(&trailer))
	if got := trailer.Get(wire.Cluster); !errkind.Is(errkind.FromStatus(err), errkind.NoLeader) || !slices.Equal(got, []string{made.ClusterID}) {
		t.Errorf("got %v from cluster %q, want %s", err, got, made.ClusterID)
	}
	if err := m.Close(); err != nil {
		t.Error(err)
	}
}
