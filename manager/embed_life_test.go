package manager_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api/holdfast"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/holdfasttest"
	"holdfast/manager"
	"holdfast/manager/backup"
	"holdfast/manager/state/raft"
)

// embeddedConfig returns the configuration of a manager with an empty state directory, whose path is short whatever the test's name is.
func embeddedConfig(t *testing.T, hostname string) manager.Config {
	t.Helper()
	return manager.Config{StateDir: holdfasttest.Dir(t), Hostname: hostname, Logger: slog.New(slog.DiscardHandler)}
}

// bounded returns a context that ends a test which would otherwise hang.
func bounded(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func stopEmbedded(t *testing.T, all ...*manager.Running) {
	t.Helper()
	for _, m := range all {
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
	}
}

func managerToken(t *testing.T, m *manager.Running) string {
	t.Helper()
	return tokens(t, dial(t, "unix://"+m.Control, insecure.NewCredentials())).Manager
}

// This test is not parallel, because another test could take the port while it is free.
func TestStartKeepsItsPort(t *testing.T) {
	cfg := embeddedConfig(t, "a")
	first := holdfasttest.Start(t, cfg)
	stopEmbedded(t, first)
	second := holdfasttest.Start(t, cfg)
	stopEmbedded(t, second)
	if second.Remote != first.Remote {
		t.Fatalf("the manager has moved from %s to %s", first.Remote, second.Remote)
	}

	taken, err := net.Listen("tcp", first.Remote)
	if err != nil {
		t.Fatal(err)
	}
	moved := holdfasttest.Start(t, cfg)
	stopEmbedded(t, moved)
	if err := taken.Close(); err != nil {
		t.Fatal(err)
	}
	if again := holdfasttest.Start(t, cfg); moved.Remote == first.Remote || again.Remote != moved.Remote {
		t.Errorf("after %s was taken, the manager listened on %s, and then on %s", first.Remote, moved.Remote, again.Remote)
	}
}

func TestRecoveryWithoutAgree(t *testing.T) {
	t.Parallel()
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	cfg := embeddedConfig(t, "a")
	cfg.Backups = &backup.Schedule{Dir: t.TempDir(), To: []age.Recipient{key.Recipient()}, Every: time.Hour, Keep: 1}
	old := holdfasttest.Start(t, cfg)
	eventually(t, func() bool { return !cfg.Backups.Last().IsZero() })
	stopEmbedded(t, old)
	files, err := filepath.Glob(filepath.Join(cfg.Backups.Dir, "*.backup"))
	if err != nil || len(files) != 1 {
		t.Fatalf("backups: %v, %v", files, err)
	}

	cfg = embeddedConfig(t, "b")
	cfg.NoNewCluster = true
	if _, err := manager.Start(bounded(t), cfg); !errkind.Is(err, errkind.NotFound) { // it must leave the directory fit for a restore
		t.Fatalf("without state, the manager starts with %v", err)
	}
	kept, err := manager.Restore(cfg.StateDir, "127.0.0.1:0", cfg.Hostname, files[0], []age.Identity{key}, nil)
	if err != nil {
		t.Fatal(err)
	}
	stopEmbedded(t, holdfasttest.Start(t, cfg))
	if _, err := manager.ForceNewCluster(cfg.StateDir, "", nil, manager.Refounding{}, nil); err != nil {
		t.Fatal(err)
	}
	if m := holdfasttest.Start(t, cfg); m.NodeID != kept.NodeID {
		t.Errorf("node %s runs, but node %s was restored", m.NodeID, kept.NodeID)
	}
}

// The newest scheduled backup must be of the cluster that runs, and not of the one that a restore has given up.
func TestBackupAfterRecovery(t *testing.T) {
	t.Parallel()
	key, dir := must(age.GenerateX25519Identity()), t.TempDir()
	backUp := func(cfg manager.Config) {
		t.Helper()
		began := time.Now().Unix()
		cfg.Backups = &backup.Schedule{Dir: dir, To: []age.Recipient{key.Recipient()}, Every: day, Keep: 9}
		before := len(must(os.ReadDir(dir)))
		m := holdfasttest.Start(t, cfg)
		eventually(t, func() bool { return len(must(os.ReadDir(dir))) > before && cfg.Backups.Last().Unix() >= began })
		stopEmbedded(t, m)
	}
	backUp(embeddedConfig(t, "a"))
	cfg, first := embeddedConfig(t, "b"), must(filepath.Glob(filepath.Join(dir, "*.backup")))[0]
	must(manager.Restore(cfg.StateDir, "127.0.0.1:0", cfg.Hostname, first, []age.Identity{key}, nil))
	backUp(cfg)
	must(manager.ForceNewCluster(cfg.StateDir, "", nil, manager.Refounding{}, nil))
	backUp(cfg)
}

// launchAll launches managers one after another, and then waits for all of them.
func launchAll(t *testing.T, configs ...manager.Config) (all []*manager.Running) {
	t.Helper()
	for _, cfg := range configs {
		m, err := manager.Launch(bounded(t), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = m.Stop() }) // the tests check the stops that matter
		all = append(all, m)
	}
	for _, m := range all {
		if err := m.WaitReady(bounded(t)); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// foundThree starts a cluster of three managers that must not found another one.
func foundThree(t *testing.T) (configs []manager.Config, all []*manager.Running) {
	t.Helper()
	var token string
	for _, name := range []string{"a", "b", "c"} {
		cfg := embeddedConfig(t, name)
		cfg.NoNewCluster = true
		if len(all) == 0 {
			created, err := manager.Init(cfg.StateDir, "127.0.0.1:0", name)
			if err != nil {
				t.Fatal(err)
			}
			token = created.Tokens.Manager
		} else {
			cfg.Join, cfg.Token = all[0].Remote, token
		}
		configs, all = append(configs, cfg), append(all, holdfasttest.Start(t, cfg))
	}
	return configs, all
}

func numbersAt(t *testing.T, m *manager.Running) *typed.Table[int] {
	t.Helper()
	numbers, err := typed.Open[int](bounded(t), holdfasttest.Connect(t, m), "number")
	if err != nil {
		t.Fatal(err)
	}
	return numbers
}

func TestEmbeddedClusterSurvivesRestartAndLostDisk(t *testing.T) {
	configs, all := foundThree(t)
	if err := numbersAt(t, all[0]).Create(bounded(t), typed.Item[int]{Name: "one", Value: 1}); err != nil {
		t.Fatal(err)
	}
	stopEmbedded(t, all...)

	waiting, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	_, err := manager.Start(waiting, configs[0])
	if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "quorum") {
		t.Errorf("one of three members starts with %v", err)
	}

	all = launchAll(t, configs[2], configs[1], configs[0])
	stopEmbedded(t, all[2])
	lost := configs[0]
	if err := os.RemoveAll(lost.StateDir); err != nil {
		t.Fatal(err)
	}
	if _, err := manager.Start(bounded(t), lost); !errkind.Is(err, errkind.NotFound) {
		t.Fatalf("without its state, the first member starts with %v", err)
	}
	lost.Join, lost.Token, lost.Replace = all[0].Remote, configs[1].Token, lost.Hostname
	back := holdfasttest.Start(t, lost)
	if one, err := numbersAt(t, back).Get(bounded(t), "one"); err != nil || one.Value != 1 {
		t.Errorf("the item is %v, %v", one, err)
	}
	found, err := holdfasttest.Connect(t, back).Cluster().Members(bounded(t), &holdfast.MembersRequest{})
	if err != nil || len(found.Members) != 3 {
		t.Errorf("the members are %v, %v", found, err)
	}
}

func TestProgramLearnsThatItsManagerWasRemoved(t *testing.T) {
	_, all := foundThree(t)
	ctx, cluster, removed := bounded(t), holdfasttest.Connect(t, all[0]).Cluster(), all[2]
	select {
	case <-removed.Done():
		t.Fatalf("the manager has stopped: %v", removed.Err())
	default:
	}
	found, err := cluster.Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range found.Members {
		if m.NodeID != removed.NodeID {
			continue
		}
		if _, err := cluster.RemoveMember(ctx, &holdfast.RemoveMemberRequest{RaftID: m.RaftID}); err != nil {
			t.Fatal(err)
		}
	}
	select {
	case <-removed.Done():
	case <-ctx.Done():
		t.Fatal("the removed manager does not report that it has stopped")
	}
	for _, err := range []error{removed.Err(), removed.WaitReady(ctx), removed.Stop()} {
		if !errors.Is(err, raft.ErrRemoved) {
			t.Errorf("the removed manager reports %v", err)
		}
	}
	stopEmbedded(t, all[1])
	if all[1].Err() != nil || all[1].WaitReady(ctx) == nil {
		t.Errorf("after a clean stop, Err is %v, and WaitReady %v", all[1].Err(), all[1].WaitReady(ctx))
	}
}
