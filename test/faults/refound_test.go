package faults

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/host/settings"
	"holdfast/test/testcluster"
)

// must runs ctl, and returns what it prints.
func must(t *testing.T, c *testcluster.Cluster, args ...string) string {
	t.Helper()
	got := c.Ctl(args...)
	if got.Code != 0 {
		t.Fatalf("ctl %s: %+v", strings.Join(args, " "), got)
	}
	return got.Out
}

func managerd(t *testing.T, args ...string) string {
	t.Helper()
	got := testcluster.Managerd(t, "", args...)
	if got.Code != 0 {
		t.Fatalf("managerd %s: %+v", strings.Join(args, " "), got)
	}
	return got.Out
}

// checkGoesOn checks that a cluster with one manager has a service and its history, accepts writes, and that others can join.
func checkGoesOn(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	if got := must(t, c, "service", "history", "web"); !strings.Contains(got, "app:1") && strings.Count(got, "\n") < 3 {
		t.Errorf("the history of the service is\n%s", got)
	}
	if got := must(t, c, "service", "inspect", "web"); !strings.Contains(got, "app:2") {
		t.Errorf("the service is\n%s", got)
	}
	must(t, c, "service", "rollback", "--detach", "web")
	if got := must(t, c, "service", "inspect", "web"); !strings.Contains(got, "app:1") {
		t.Errorf("after a rollback, the service is\n%s", got)
	}
	if got := c.Ctl("watch", "services", "--from", "2", "--timeout", "10s"); got.Code == 0 || !strings.Contains(got.Err, "compacted") {
		t.Errorf("a watch from before goes on: %+v", got)
	}
	awaitOneNode(t, c)
	// The nodes of the lost managers are gone, but --replace still tells their names from a typing error.
	next := c.Add()
	next.Args = []string{"--replace", "m9"}
	next.Launch()
	checkEnds(t, next, "--replace takes a hostname")
	next.Args = []string{"--replace", "m2"}
	next.Start()
	if got := must(t, c, "member", "ls", "-q"); strings.Count(got, "\n") != 2 { //nolint:mnd // the restored one and the new one
		t.Errorf("the members are\n%s", got)
	}
}

// awaitOneNode waits until the leader has removed the nodes of the managers that are gone, and so has blocked their certificates.
func awaitOneNode(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	testcluster.Wait(t, "the nodes of the lost managers to be removed", func(context.Context) error {
		if got := must(t, c, "node", "ls", "-o", "name"); strings.Count(got, "\n") != 1 {
			return errors.New(got)
		}
		return nil
	})
}

// history creates a service, and changes it.
func history(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	must(t, c, "service", "create", "--detach", "--name", "web", "app:1")
	must(t, c, "service", "update", "--detach", "--image", "app:2", "web")
}

// After a majority was lost for good, the cluster goes on with the manager that is left, and the others cannot come back.
func TestForceNewCluster(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	history(t, c)
	left, gone := c.Members[2], c.Members[0]
	c.Members[1].Kill()
	gone.Kill()
	left.Kill()
	if got := managerd(t, "verify", "--state-dir", left.StateDir); !strings.Contains(got, "is intact") {
		t.Errorf("managerd verify prints\n%s", got)
	}
	if got := testcluster.Managerd(t, "", "force-new-cluster", "--state-dir", left.StateDir); got.Code == 0 || !strings.Contains(got.Err, "--yes") {
		t.Errorf("it does not ask: %+v", got)
	}
	out := managerd(t, "force-new-cluster", "--yes", "--state-dir", left.StateDir)
	if !strings.Contains(out, "Manager m1 at "+gone.Remote) {
		t.Errorf("it does not name the managers that are lost:\n%s", out)
	}
	left.Start()
	checkGoesOn(t, c)
	gone.Launch()
	checkRemoved(t, gone)
}

// The lock survives: the key is needed to go on with one manager, and to start it.
func TestForceLockedCluster(t *testing.T) {
	c := testcluster.New(t, 2)
	must(t, c, "service", "create", "--detach", "--name", "web", "app:1")
	must(t, c, "cluster", "update", "--autolock")
	key := must(t, c, "cluster", "unlock-key", "-q")
	waitLocked(t, c)
	left := c.Members[0]
	for _, m := range c.Members {
		m.Kill()
	}
	force := []string{"force-new-cluster", "--yes", "--state-dir", left.StateDir}
	if got := testcluster.Managerd(t, "", force...); got.Code == 0 || !strings.Contains(got.Err, "locked") {
		t.Errorf("without the key: %+v", got)
	}
	if got := testcluster.Managerd(t, key, force...); got.Code != 0 || !strings.Contains(got.Out, "ctl cluster unlock\n") {
		t.Fatalf("with the key: %+v", got)
	}
	left.Launch()
	testcluster.Wait(t, "the manager to be unlocked", func(context.Context) error {
		if got := c.CtlInput(key, "cluster", "unlock"); got.Code != 0 {
			return errors.New(got.Err)
		}
		return nil
	})
	left.WaitReady()
	awaitOneNode(t, c)
	if must(t, c, "cluster", "unlock-key", "-q") != key {
		t.Error("the only manager has locked itself with a key that nobody knows")
	}
	if got := must(t, c, "service", "ls", "-q"); strings.Count(got, "\n") != 1 {
		t.Errorf("the services are %q", got)
	}
	if got := testcluster.Managerd(t, "", "verify", "--state-dir", left.StateDir); !strings.Contains(got.Err, "a running manager") {
		t.Errorf("managerd verify beside the manager: %+v", got)
	}
}

// A backup is restored with other addresses, on a machine that has nothing but the file and its passphrase.
func TestRestore(t *testing.T) {
	t.Parallel()
	old, dir := testcluster.New(t, 3), t.TempDir()
	history(t, old)
	if got := old.CtlInput("hunter2", "secret", "create", "password", "-"); got.Code != 0 {
		t.Fatalf("ctl secret create: %+v", got)
	}
	file, passphrase := filepath.Join(dir, "prod.backup"), filepath.Join(dir, "passphrase")
	if err := os.WriteFile(passphrase, []byte("correct horse"), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, old, "cluster", "snapshot", "save", "--passphrase-file", passphrase, file)
	for _, m := range old.Members {
		m.Kill()
	}
	c := testcluster.Empty(t)
	m := c.Add()
	out := managerd(t, "restore", "--yes", "--state-dir", m.StateDir, "--advertise-remote-api", m.Remote, "--passphrase-file", passphrase, file)
	if !strings.Contains(out, "1 service") || !strings.Contains(out, "Redirect a worker") {
		t.Errorf("managerd restore prints\n%s", out)
	}
	if got := testcluster.Managerd(t, "", "restore", "--yes", "--state-dir", m.StateDir, "--passphrase-file", passphrase, file); got.Code == 0 || !strings.Contains(got.Err, "not empty") {
		t.Errorf("it is restored over another: %+v", got)
	}
	if stored, err := settings.Read(m.StateDir); err != nil || stored[settings.Advertise] != m.Remote {
		t.Errorf("the stored settings are %v, %v; want the address %s", stored, err, m.Remote)
	}
	m.Start()
	checkGoesOn(t, c)
	if got := must(t, c, "secret", "ls"); !strings.Contains(got, "password") {
		t.Errorf("the secrets are\n%s", got)
	}
}
