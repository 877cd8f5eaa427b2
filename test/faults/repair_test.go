package faults

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// A lone manager that loses its files while it runs must write them again, and then start with everything that it has acknowledged.
// An alert reports the damage, and another one the quota that the test lowers.
func TestRunningManagerRepairsItsFiles(t *testing.T) {
	t.Parallel()
	c := testcluster.Empty(t)
	m := c.Add()
	metrics := testcluster.ReservePort(t)
	m.Args = []string{"--listen-metrics", metrics}
	m.Start()
	if r := c.CtlInput("{kind: widget, name: a, value: 1}", "resource", "apply", "-f", "-"); r.Code != 0 {
		t.Fatal(r)
	}
	must(t, c, "cluster", "update", "--resource-quota", "widget=1")
	if r := c.Ctl("cluster", "status"); !strings.Contains(r.Err, "the resources of kind widget use") {
		t.Errorf("the status does not name the quota: %v", r)
	}
	acknowledged := map[string]created{}
	write := func(name string) {
		got, err := create(testcluster.Context(t, testcluster.Timeout), m.Client(), name, "")
		if err != nil {
			t.Fatal(err)
		}
		acknowledged[name] = got
	}
	write("before")
	for _, name := range []string{"raft", "node-id", "data-keys.json"} {
		// Move it away first. The manager may begin its repair at once, and RemoveAll fails if a directory gets new files.
		lost := filepath.Join(m.StateDir, "lost")
		if err := errors.Join(os.Rename(filepath.Join(m.StateDir, name), lost), os.RemoveAll(lost)); err != nil {
			t.Fatal(err)
		}
	}
	write("after")
	testcluster.Wait(t, "the repair", func(ctx context.Context) error {
		_, err := os.Stat(filepath.Join(m.StateDir, "data-keys.json"))
		if err != nil || m.SnapshotIndex() == 0 {
			return errors.Join(err, errors.New("no snapshot yet"))
		}
		return checkReady(ctx, metrics) // it is ready again once the log refers to the snapshot
	})
	if _, err := exec.LookPath("promtool"); prereq.Have(t, "the alert", err, promtoolRemedy) {
		checkStoreAlerts(t, m.Name, metrics)
	}
	m.Kill()
	m.Start()
	checkServices(t, c.CheckSame(), acknowledged)
}

// A manager whose disk has lost synced writes says so, and gets them back from the others. One that was only killed says nothing.
func TestLostWritesAreReportedAndHealed(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	m := c.Followers()[0]
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const report = "the disk has lost synced writes"
	m.Kill()
	if m.Start(); strings.Contains(m.Process.Stderr(), report) {
		t.Errorf("a false alarm:\n%s", m.Process.Stderr())
	}

	segment := slices.Max(m.LogSegments())
	early, err := os.ReadFile(segment)
	check(err)
	acknowledged := map[string]created{}
	marks := map[string]bool{}
	testcluster.Wait(t, "a record of later writes", func(ctx context.Context) error {
		name := fmt.Sprint("s", len(acknowledged))
		acknowledged[name], err = create(ctx, c.Client(), name, "")
		check(err)
		mark, _ := os.ReadFile(filepath.Join(filepath.Dir(segment), "synced"))
		if marks[string(mark)] = true; len(marks) < 3 { // the first two may be about the copied part
			return errors.New("there is none yet")
		}
		return nil
	})

	c.CheckSame()

	// The power fails for all. A leader that remembered what the manager had acknowledged would stop it instead.
	for _, other := range c.Members {
		other.Kill()
	}
	check(os.WriteFile(segment, append(early, make([]byte, 4096)...), 0o600))
	for _, other := range c.Members {
		other.Launch()
	}
	for _, other := range c.Members {
		other.WaitReady()
	}
	if !strings.Contains(m.Process.Stderr(), report) {
		t.Errorf("the loss is not reported:\n%s", m.Process.Stderr())
	}
	checkServices(t, c.CheckSame(), acknowledged)
}

func checkReady(ctx context.Context, addr string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/readyz", nil)
	if err != nil {
		return err
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return errors.New(reply.Status)
	}
	return nil
}

func checkStoreAlerts(t *testing.T, instance, addr string) {
	ctx := testcluster.Context(t, testcluster.Timeout)
	const firing = `group by (alertname) (ALERTS{alertstate="firing",alertname=~".*(Damaged|Quota).*"})`
	all, err := scrapeSeries(ctx, instance, addr, "%f+0x20")
	if err == nil {
		err = promtool(ctx, t.TempDir(), all,
			expect(firing, "15m", `{alertname="HoldfastDiskDamaged"}`, `{alertname="HoldfastResourceQuotaNear"}`))
	}
	if err != nil {
		t.Error(err)
	}
}

// Whatever has happened to a file that a stopped manager needs, it says what to do.
func TestEveryRefusalNamesTheNextStep(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	m := c.Members[0]
	// A stop can come between a snapshot's file and its record in the log, and then the manager does not need that file.
	// The second snapshot begins only after the first has its record.
	c.Snapshot(5)
	c.Snapshot(5)
	m.Stop()
	state, err := manager.Verify(m.StateDir, nil)
	if err != nil {
		t.Fatal(err)
	}
	paths, err := filepath.Glob(filepath.Join(m.StateDir, "raft", "snap", fmt.Sprintf("snap-%016x-*.snap", state.SnapshotIndex)))
	if err != nil || len(paths) != 1 {
		t.Fatal(paths, err)
	}
	for _, name := range []string{"node-id", "data-keys.json", "raft", "raft/log", "raft/log/end", "raft/snap"} {
		paths = append(paths, filepath.Join(m.StateDir, name))
	}
	segments, aside := m.LogSegments(), filepath.Join(testcluster.ShortDir(t), "aside")
	for _, path := range append(paths, segments[len(segments)-1]) {
		for harm, put := range map[string]func() error{
			"is missing":     func() error { return nil },
			"is garbage":     func() error { return os.WriteFile(path, []byte("garbage"), 0o600) },
			"is a directory": func() error { return os.Mkdir(path, 0o700) },
		} {
			if err := errors.Join(os.Rename(path, aside), put()); err != nil {
				t.Fatal(err)
			}
			p := testcluster.Start(t, m.Name, m.Flags()...)
			code, err := p.WaitExit(testcluster.Timeout)
			if text, _ := p.ErrorMessage(); code != 1 || err != nil || !strings.Contains(text, "\nhint: ") {
				t.Fatalf("%s %s: exit code %d, %v, %q", path, harm, code, err, text)
			}
			if err := errors.Join(os.RemoveAll(path), os.Rename(aside, path)); err != nil {
				t.Fatal(err)
			}
		}
	}
	m.Start()
}
