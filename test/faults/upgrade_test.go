package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager/state/store"
	"holdfast/test/testcluster"
)

const nextFormat = store.Format + 1

// buildNext builds a "next version" of managerd: it has a new format, which extensions need, and creates some
// extensions.
func buildNext(t *testing.T) string {
	t.Helper()
	writer, err := os.ReadFile("testdata/extra_writer.go.txt")
	if err != nil {
		t.Fatal(err)
	}
	return testcluster.BuildEdited(t,
		testcluster.Edit{File: "manager/state/store/format.go", Old: "const Format = ", New: "const Format = 1 + "},
		testcluster.Edit{
			File: "internal/model/kinds/extension.go",
			Old:  "	UniqueNames: true,\n", New: fmt.Sprintf("	UniqueNames: true, Since: %d,\n", nextFormat),
		},
		testcluster.Edit{File: "manager/extra.go", New: string(writer)},
		testcluster.Edit{
			File: "manager/mode.go", Old: "	always := []leader.Task{\n",
			New: "	always := []leader.Task{\n		extras{m},\n",
		})
}

// TestUpgrade replaces the members one at a time by the next version, under load, and back again while the
// format is held. Objects that need the new format must be refused until all members can read it. After that,
// the old version must no longer start.
func TestUpgrade(t *testing.T) {
	testcluster.OnlyIfWide(t) // it compiles most of the manager once more
	next := buildNext(t)
	c := testcluster.New(t, 3)
	c.Configure(func(s *api.ClusterSpec) {
		s.HoldFormat = true
		s.Raft.SnapshotInterval, s.Raft.LogEntriesForSlowFollowers = 50, 10
	})
	w := newWriter(c)
	stop := w.start(t, "s", 4)
	defer stop()
	present := c.Members[0].Program
	for _, program := range []string{next, present, next} {
		for _, m := range c.Members {
			m.Stop()
			m.Program = program
			m.Start()
		}
		w.wait(t, w.acknowledged()+50)
		if program == next {
			testcluster.Wait(t, "a refused write", logged(c, fmt.Sprint(`msg=extra err="extensions need cluster format `, nextFormat)))
		}
	}
	if format, reads := formats(t, c); format != store.Format || reads != nextFormat {
		t.Errorf("the format is %d, and all members read up to %d; want %d and %d", format, reads, store.Format, nextFormat)
	}
	if r := c.Ctl("cluster", "update", "--hold-format=false"); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	testcluster.Wait(t, "a write in the new format", logged(c, "msg=extra err=<nil>"))

	old := c.Followers()[0]
	old.Stop()
	before := hashFiles(t, old.StateDir)
	p := testcluster.StartProgram(t, present, old.Name, old.Flags()...)
	code, err := p.WaitExit(testcluster.Timeout)
	text, textErr := p.ErrorMessage()
	if err != nil || textErr != nil || code != 1 || !strings.Contains(text, fmt.Sprint("uses format ", nextFormat)) {
		t.Errorf("the old version: exit code %d, %v; error message %q, %v", code, err, text, textErr)
	}
	if after := hashFiles(t, old.StateDir); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Error("the old version changed a state folder whose format it cannot read")
	}
	w.wait(t, w.acknowledged()+200) // enough for snapshots that contain the new kind
	old.Start()
	stop()
	if others := checkServices(t, c.CheckSame(), w.services()); others > w.unknown() {
		t.Errorf("%d unacknowledged services, but only %d unknown outcomes", others, w.unknown())
	}
	joiner := c.Add()
	joiner.Program = present
	joiner.Launch()
	code, err = joiner.Process.WaitExit(testcluster.Timeout)
	if code != 1 || err != nil || !strings.Contains(joiner.Process.Stderr(), fmt.Sprint("format is ", nextFormat)) {
		t.Errorf("the old version joins: exit code %d, %v", code, err)
	}
}

// TestFormatWaitsForAll upgrades from each release without holding the format. One old manager keeps it back, also while it is stopped.
func TestFormatWaitsForAll(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, formatWaitsForAll)
}

func formatWaitsForAll(t *testing.T, release testcluster.Release) {
	c := testcluster.Empty(t)
	old := c.Add()
	old.Program = release.Program(t)
	old.Start()
	c.Add().Start()
	c.Add().Start()
	for _, step := range []func(){old.Stop, old.Start, old.Stop} { // the first makes a new manager lead
		step()
		c.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval++ }) // the leader looks at the format again
		if format, _ := formats(t, c); format != release.Format {
			t.Fatalf("with an old manager, the format has changed from %d to %d", release.Format, format)
		}
	}
	old.Program = ""
	old.Start()
	awaitFormat(t, c)
}

// Releases before 0.4.0 accepted one name twice in a kind of resource, if the kind was spelled in two ways.
func TestUpgradeWithDuplicateResources(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, func(t *testing.T, release testcluster.Release) {
		if release.Format >= store.FormatResources {
			prereq.Optional(t, "this release refuses such names")
		}
		c := startRelease(t, release)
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
		m.Stop()
		m.Program = ""
		m.Start()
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
		if format, _ := formats(t, c); format != store.Format {
			return fmt.Errorf("it is %d", format)
		}
		return nil
	})
}

// logged returns a check that a running member has logged a text.
func logged(c *testcluster.Cluster, text string) func(context.Context) error {
	return func(context.Context) error {
		for _, m := range c.Running() {
			if strings.Contains(m.Process.Stderr(), text) {
				return nil
			}
		}
		return errors.New("no member has logged " + text)
	}
}

// formats returns the cluster's format and the newest format that all members can read.
func formats(t *testing.T, c *testcluster.Cluster) (format, reads uint32) {
	t.Helper()
	st, err := c.Client(c.Running()...).Cluster().Status(testcluster.Context(t, testcluster.Timeout), &holdfast.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	reads = st.Members[0].Format
	for _, m := range st.Members {
		reads = min(reads, m.Format)
	}
	return st.Format, reads
}
