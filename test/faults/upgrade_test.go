package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/prereq"
	"holdfast/test/testcluster"
)

// buildNext builds a "next version" of managerd: it has a new format, which extensions need, and creates some
// extensions.
func buildNext(t *testing.T) string {
	t.Helper()
	writer, err := os.ReadFile("testdata/extra_writer.go.txt")
	if err != nil {
		t.Fatal(err)
	}
	return testcluster.BuildEdited(t,
		testcluster.Edit{File: "manager/state/store/format.go", Old: "const Format = 1\n", New: "const Format = 2\n"},
		testcluster.Edit{File: "internal/kinds/extension.go", Old: "	UniqueNames: true,\n", New: "	UniqueNames: true, Since: 2,\n"},
		testcluster.Edit{File: "manager/extra.go", New: string(writer)},
		testcluster.Edit{
			File: "manager/leader.go", Old: "	always := []leader.Task{\n",
			New: "	always := []leader.Task{\n		extras{m},\n",
		})
}

// TestUpgrade replaces the members one at a time by the next version, under load, and back again while the
// format is held. Objects that need the new format must be refused until all members can read it. After that,
// the old version must no longer start.
func TestUpgrade(t *testing.T) {
	prereq.Long(t) // it compiles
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
			testcluster.Wait(t, "a refused write", logged(c, `msg=extra err="extensions need format 2`))
		}
	}
	if format, reads := formats(t, c); format != 1 || reads != 2 {
		t.Errorf("the format is %d, and all members read up to %d; want 1 and 2", format, reads)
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
	if text, textErr := p.ErrorMessage(); err != nil || textErr != nil || code != 1 || !strings.Contains(text, "uses format 2") {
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
	if code, err := joiner.Process.WaitExit(testcluster.Timeout); code != 1 || err != nil || !strings.Contains(joiner.Process.Stderr(), "format is 2") {
		t.Errorf("the old version joins: exit code %d, %v", code, err)
	}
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
