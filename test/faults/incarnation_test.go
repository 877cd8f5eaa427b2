package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// restoreOn returns the command that restores a backup of a cluster, as it is now, in a member's folder.
func restoreOn(t *testing.T, c *testcluster.Cluster, m *testcluster.Member) []string {
	t.Helper()
	file, key := filepath.Join(t.TempDir(), "backup"), testcluster.NewBackupKey(t)
	must(t, c, "cluster", "snapshot", "save", "--recipient", key.Recipient, file)
	return []string{
		"restore", "--yes", "--state-dir", m.StateDir, "--advertise-remote-api", m.Remote, "--identity-file", key.IdentityFile, file,
	}
}

// through runs ctl on one manager, and returns what it prints.
func through(t *testing.T, m *testcluster.Member, args ...string) string {
	t.Helper()
	got := testcluster.Ctl(t, append([]string{"--socket", m.Endpoint()}, args...)...)
	if got.Code != 0 {
		t.Fatalf("ctl %s on %s: %+v", strings.Join(args, " "), m.Name, got)
	}
	return got.Out
}

// A majority that serves is not stopped by a restore or a forced new cluster on one machine, unless that is forced. A trial runs beside it.
func TestMajorityIsAsked(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	lost, majority := c.Members[0], c.Members[1:]
	restore := restoreOn(t, c, lost)
	history(t, c)
	lost.Kill()
	c.Leader()
	refused := func(args ...string) {
		t.Helper()
		if got := testcluster.Managerd(t, "", args...); got.Code != 1 || !strings.Contains(got.Err, "still running with a quorum") {
			t.Fatalf("managerd %s: %+v", args[0], got)
		}
	}
	refused("force-new-cluster", "--yes", "--state-dir", lost.StateDir)
	if err := os.RemoveAll(lost.StateDir); err != nil {
		t.Fatal(err)
	}
	refused(restore...)

	managerd(t, append(restore, "--trial")...)
	lost.Start() // at the address of a member
	through(t, lost, "service", "create", "--detach", "--name", "web", "app:9")
	for _, m := range majority {
		through(t, m, "service", "update", "--detach", "--label-add", "by="+m.Name, "web")
	}

	wipe(t, lost)
	if out := managerd(t, append(restore, "--force")...); !strings.Contains(out, "They will stop") {
		t.Errorf("a forced restore prints\n%s", out)
	}
	lost.Start()
	for _, m := range majority {
		checkEnds(t, m, "started a new incarnation")
	}

	// They stay out by themselves, until a person takes the restore back.
	lost.Kill()
	for _, m := range majority {
		m.Launch()
		checkEnds(t, m, "managerd reinstate")
		managerd(t, "reinstate", "--state-dir", m.StateDir)
		m.Launch()
	}
	if got := through(t, majority[0], "service", "inspect", "web"); !strings.Contains(got, "app:2") {
		t.Errorf("the service is\n%s", got)
	}
}

// The majority cannot be asked, since the restored manager is cut off. When they meet, the restored one stops.
func TestUnreachableMajorityGoesOn(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newSite(t)
	s.backup(0)
	s.cut(0, true)
	s.waitServing(1)
	if !s.restore(0, false) {
		t.Fatal("the restore was refused")
	}
	s.waitServing(0)
	s.waitServing(2) // after the restore
	s.cut(0, false)
	code, err := s.hosts[0].process.WaitExit(testcluster.Timeout)
	if text, _ := s.hosts[0].process.ErrorMessage(); err != nil || code != 1 || !strings.Contains(text, "had a quorum") {
		t.Errorf("the restored manager ends with %d, %v: %s", code, err, text)
	}
	s.waitServing(1)
	s.waitServing(2)
}

// Managers that the backup does not know stop, too. A client that has seen the restored cluster is never served by them.
func TestLaterManagersStop(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	c := testcluster.New(t, 1)
	first := c.Members[0]
	restore := restoreOn(t, c, first)
	later := []*testcluster.Member{c.Add(), c.Add()}
	for _, m := range later {
		m.Start()
	}
	history(t, c) // both have a vote now
	for _, m := range later {
		m.Kill()
	}
	wipe(t, first)
	managerd(t, restore...)
	first.Start()
	knows, ctx := c.Client(), testcluster.Context(t, 2*testcluster.Timeout)
	if _, err := create(ctx, knows, "new", ""); err != nil {
		t.Fatal(err)
	}
	first.Kill()
	for _, m := range later {
		m.Launch()
	}
	through(t, later[0], "service", "ls")
	testcluster.Wait(t, "the client to be refused", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		switch _, err := knows.Control().ListServices(ctx, &api.ListServicesRequest{}); {
		case err == nil:
			t.Fatal("the client was served by an earlier incarnation")
		case !strings.Contains(err.Error(), "from before the restore"):
			return err
		}
		return nil
	})
	first.Launch()
	for _, m := range later {
		checkEnds(t, m, "started a new incarnation")
	}
	through(t, first, "service", "inspect", "new")
}

// A second restore of a backup uses no revision of the first, and shows the unlock key that the backup has.
func TestRestoreTwice(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	c := testcluster.New(t, 1)
	m := c.Members[0]
	must(t, c, "cluster", "update", "--autolock")
	key := strings.TrimSpace(must(t, c, "cluster", "unlock-key", "-q"))
	restore := restoreOn(t, c, m)
	var seen string
	for i := range 2 {
		wipe(t, m)
		if out := managerd(t, restore...); !strings.Contains(out, key) {
			t.Errorf("the unlock key is not in\n%s", out)
		}
		m.Start()
		if i == 0 {
			history(t, c)
			seen = regexp.MustCompile(`"revision": "(\d+)"`).FindStringSubmatch(must(t, c, "cluster", "status", "-o", "json"))[1]
		}
	}
	if got := c.Ctl("watch", "services", "--from", seen, "--timeout", "10s"); got.Code == 0 || !strings.Contains(got.Err, "compacted") {
		t.Errorf("a watch from the first restore goes on: %+v", got)
	}
}

// The logs that force-new-cluster puts aside keep their data keys.
func TestOldLogsStayReadable(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	m := c.Members[0]
	must(t, c, "cluster", "update", "--autolock")
	waitLocked(t, c)
	must(t, c, "cluster", "update", "--autolock=false")
	testcluster.Wait(t, "the lock to go", func(context.Context) error {
		keys, err := os.ReadFile(filepath.Join(m.StateDir, "data-keys.json"))
		if err == nil && strings.Contains(string(keys), `"locked": true`) {
			err = errors.New("it is locked")
		}
		return err
	})
	for range 2 {
		m.Kill()
		managerd(t, "force-new-cluster", "--yes", "--state-dir", m.StateDir)
		m.Start()
	}
	m.Kill()
	old, err := filepath.Glob(filepath.Join(m.StateDir, "raft.old*"))
	if err != nil || len(old) != 2 {
		t.Fatalf("the old logs are %q, %v", old, err)
	}
	for i, log := range old {
		present := filepath.Join(m.StateDir, "raft")
		if err := errors.Join(os.Rename(present, fmt.Sprint(present, "-", i)), os.Rename(log, present)); err != nil {
			t.Fatal(err)
		}
		managerd(t, "verify", "--state-dir", m.StateDir)
	}
}
