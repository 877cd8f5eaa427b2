package faults

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
	"holdfast/test/testcluster"
)

// startRelease starts a cluster with some managers of a release.
func startRelease(t *testing.T, release testcluster.Release, managers int) *testcluster.Cluster {
	c := testcluster.Empty(t)
	for range managers {
		m := c.Add()
		m.Program = release.Program(t)
		m.Start()
	}
	return c
}

// restartWith restarts a manager with another program. The empty one is that of this tree.
func restartWith(m *testcluster.Member, program string) {
	m.Stop()
	m.Program = program
	m.Start()
}

// TestRollingUpgrade replaces the managers of each release one at a time, under load. The cluster accepts writes after each step, and
// loses none. From the last release, it first goes there and back while the format is held.
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		c := startRelease(t, release, 3)
		canHold := release.Format >= clusterformat.Oldest
		c.Configure(func(s *api.ClusterSpec) {
			s.HoldFormat = canHold
			s.Raft.SnapshotInterval, s.Raft.LogEntriesForSlowFollowers = 50, 10
		})
		w := newWriter(c)
		stop := w.start(t, "s", 4)
		defer stop()

		programs := []string{""}
		if canHold {
			programs = []string{"", release.Program(t), ""}
		}
		for _, program := range programs {
			for _, m := range c.Members {
				if format := formatOf(t, c); format != release.Format {
					t.Fatalf("before the end of the upgrade, the format has changed from %d to %d", release.Format, format)
				}
				restartWith(m, program)
				w.wait(t, w.acknowledged()+20)
			}
		}
		must(t, c, "cluster", "update", "--hold-format=false")
		awaitFormat(t, c)

		stop()
		if others := checkServices(t, c.CheckSame(), w.services()); others > w.unknown() {
			t.Errorf("%d unacknowledged services, but only %d unknown outcomes", others, w.unknown())
		}
		checkReleaseIsRefused(t, c, release)
	})
}

// checkReleaseIsRefused checks that a release's manager does not start in an upgraded cluster, and that its ctl writes only
// if its format is still supported.
func checkReleaseIsRefused(t *testing.T, c *testcluster.Cluster, release testcluster.Release) {
	old := c.Followers()[0]
	old.Stop()
	before := hashFiles(t, old.StateDir)
	p := testcluster.StartProgram(t, release.Program(t), old.Name, old.Flags()...)
	code, err := p.WaitExit(testcluster.Timeout)
	if err != nil || code != 1 || !strings.Contains(p.Stderr(), "uses format ") {
		t.Errorf("the old version: exit code %d, %v; %s", code, err, p.Stderr())
	}
	if after := hashFiles(t, old.StateDir); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Error("the old version changed a state directory whose format it cannot read")
	}
	old.Start()

	const firstFormatInHeaders = 3
	isOutdated := release.Format >= firstFormatInHeaders && release.Format < clusterformat.Oldest
	ctl := exec.CommandContext(t.Context(), release.Ctl(t), "--socket", old.Endpoint(), "network", "create", "by-old-ctl")
	if out, err := ctl.CombinedOutput(); (err != nil) != isOutdated || strings.Contains(string(out), "too old to write") != isOutdated {
		t.Errorf("the old ctl: %v: %s", err, out)
	}
}

// One manager of the last release keeps the format back, also while it is stopped.
func TestFormatWaitsForAll(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if release.Format < clusterformat.Oldest {
			prereq.Optional(t, "a cluster in this format does not wait for a stopped manager")
		}
		c := startRelease(t, release, 1)
		old := c.Members[0]
		c.Add().Start()
		c.Add().Start()
		for _, step := range []func(){old.Stop, old.Start, old.Stop} { // the first makes a new manager lead
			step()
			c.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval++ }) // the leader looks at the format again
			if format := formatOf(t, c); format != release.Format {
				t.Fatalf("with an old manager, the format has changed from %d to %d", release.Format, format)
			}
		}

		old.Program = ""
		old.Start()
		awaitFormat(t, c)
	})
}

// A held cluster in a format that this tree cannot run serves reads, says what it waits for, and lets a dead member be removed. Its
// migration then outlasts the death of its leader.
func TestHeldClusterAwaitsItsUpgrade(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if release.Format >= clusterformat.Oldest {
			prereq.Optional(t, "a cluster in this format works as usual")
		}
		c := startRelease(t, release, 4)
		must(t, c, "service", "create", "--detach", "--name", "web", "app:1")
		c.Configure(func(s *api.ClusterSpec) { s.HoldFormat = true })
		dead := c.Members[3]
		dead.Stop()
		for _, m := range c.Members[:3] {
			restartWith(m, "")
		}

		const advice = "ctl cluster update --hold-format=false"
		if r := c.Ctl("service", "rm", "web"); r.Code != 6 || !strings.Contains(r.Err, advice) {
			t.Errorf("a write: %+v", r)
		}
		if r := c.Ctl("cluster", "status"); !strings.Contains(r.Err, "accepts no writes") || !strings.Contains(r.Err, advice) {
			t.Errorf("the status: %+v", r)
		}
		must(t, c, "service", "inspect", "web")
		must(t, c, "member", "rm", dead.Name)

		must(t, c, strings.Fields(advice)[1:]...)
		leader := c.Leader()
		leader.Kill()
		must(t, c, "service", "scale", "--detach", "web=2")
		leader.Start()
		awaitFormat(t, c)
	})
}

// Releases before 0.4.0 accepted one name twice in a kind of resource, if the kind was spelled in two ways.
func TestUpgradeWithDuplicateResources(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if release.Format >= 3 {
			prereq.Optional(t, "this release refuses such names")
		}
		c := startRelease(t, release, 1)
		m, ctx := c.Members[0], testcluster.Context(t, time.Minute)
		control := m.Client().Control()
		_, err := control.CreateExtension(ctx, &api.CreateExtensionRequest{Annotations: &api.Annotations{Name: "widget"}})
		var ids []string
		for _, kind := range []string{"widget", "Widget"} {
			created, errCreate := control.CreateResource(ctx, &api.CreateResourceRequest{Kind: kind, Annotations: &api.Annotations{Name: "a"}})
			ids, err = append(ids, created.GetResource().GetID()), errors.Join(err, errCreate)
		}
		if err != nil {
			t.Fatal(err)
		}
		restartWith(m, "")
		awaitFormat(t, c)

		widgets := openTable[any](t, m.Client(), "widget")
		if all, err := client.Collect(widgets.List(ctx, "")); len(all) != 2 || err != nil {
			t.Errorf("the list is %v: %v", all, err)
		}
		if r := c.Ctl("resource", "rm", "widget/a"); r.Code == 0 || !strings.Contains(r.Err, "ambiguous") {
			t.Errorf("removal by name: %+v", r)
		}
		if r := c.Ctl("resource", "rm", ids[0]); r.Code != 0 {
			t.Errorf("removal by ID: %+v", r)
		}
		if left, err := widgets.Get(ctx, "a"); left.ID != ids[1] || err != nil {
			t.Errorf("got %v, %v", left, err)
		}
	})
}

// awaitFormat waits until a cluster has the format of this tree.
func awaitFormat(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	testcluster.Wait(t, "the newest format", func(context.Context) error {
		if format := formatOf(t, c); format != store.Format {
			return fmt.Errorf("it is %d", format)
		}
		return nil
	})
}

// formatOf returns the cluster's format.
func formatOf(t *testing.T, c *testcluster.Cluster) uint32 {
	t.Helper()
	st, err := c.Client(c.Running()...).Cluster().Status(testcluster.Context(t, testcluster.Timeout), &holdfast.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return st.Format
}
