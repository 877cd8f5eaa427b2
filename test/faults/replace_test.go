package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/id"
	"holdfast/test/testcluster"
)

// checkEnds checks that a manager fails, and that its error has a text.
func checkEnds(t *testing.T, m *testcluster.Member, want string) {
	t.Helper()
	code, err := m.Process.WaitExit(testcluster.Timeout)
	if text, textErr := m.Process.ErrorMessage(); err != nil || textErr != nil || code != 1 || !strings.Contains(text, want) {
		t.Fatalf("%s: exit code %d, %v; error message %q, %v; want %q", m.Name, code, err, text, textErr, want)
	}
}

// wipe kills a manager, and removes its state.
func wipe(t *testing.T, m *testcluster.Member) {
	t.Helper()
	m.Kill()
	if err := os.RemoveAll(m.StateDir); err != nil {
		t.Fatal(err)
	}
}

// No manager is removed by mistake, or without anybody's consent.
func TestReplaceIsRefused(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	wiped, other := c.Members[2], c.Add()
	for name, want := range map[string]string{"m3": "is still running at", "m9": "member m9: not found"} {
		other.Args = []string{"--replace", name}
		other.Launch()
		checkEnds(t, other, want)
	}
	if got := c.Ctl("node", "demote", "m3"); got.Code != 6 || !strings.Contains(got.Err, "ctl member rm m3") {
		t.Errorf("ctl node demote: %+v", got)
	}
	wipe(t, wiped)
	wiped.Launch()
	checkEnds(t, wiped, "--replace m3")

	must(t, c, "cluster", "update", "--auto-replace", "--autolock")
	key := must(t, c, "cluster", "unlock-key", "-q")
	wiped.Launch()
	checkEnds(t, wiped, "ctl cluster unlock-key")
	if got := c.Ctl("member", "rm", "m3"); got.Code != 0 || !strings.Contains(got.Err, "ctl cluster unlock-key") {
		t.Errorf("ctl member rm does not say that the key changes: %+v", got)
	}
	wiped.Args = []string{"--replace", "m3"}
	wiped.Start()
	if got := must(t, c, "node", "ls", "-o", "name"); strings.Count(got, "m3") != 1 {
		t.Errorf("the nodes are\n%s", got)
	}
	if must(t, c, "cluster", "unlock-key", "-q") == key {
		t.Error("the lost disk can be unlocked with the present key")
	}
}

// --replace that is left on the command line does not replace the member again when its disk is not mounted.
func TestReplaceIsUsedOnce(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	m, disk := c.Members[2], filepath.Join(t.TempDir(), "disk")
	wipe(t, m)
	m.Args = []string{"--replace", m.Name}
	m.Start()
	m.Kill()
	if err := errors.Join(os.CopyFS(disk, os.DirFS(m.StateDir)), os.RemoveAll(m.StateDir)); err != nil {
		t.Fatal(err)
	}
	m.Launch()
	checkEnds(t, m, "--replace "+m.NodeID)
	if err := errors.Join(os.Chmod(disk, 0o700), os.RemoveAll(m.StateDir)); err != nil {
		t.Fatal(err)
	}
	mountPoint := m.StateDir
	m.StateDir = disk
	m.Start()
	m.Kill()
	m.StateDir, m.Args = mountPoint, []string{"--replace", m.NodeID}
	m.Start()
}

// What is left of a manager is no engine. Its hostname means it for node rm, and the engine on its machine for other commands.
func TestFormerManagersNode(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 2)
	former, ctx := c.Members[1], testcluster.Context(t, testcluster.Timeout)
	must(t, c, "member", "rm", former.Name)
	must(t, c, "service", "create", "--detach", "--name", "web", "app:1")
	testcluster.Wait(t, "the reason", func(context.Context) error {
		if got := c.Ctl("service", "why", "web"); !strings.Contains(got.Out, "no Docker Engine") {
			return fmt.Errorf("%+v", got)
		}
		return nil
	})
	engine := &api.Node{
		ID: id.New(), Description: &api.NodeDescription{Hostname: former.Name}, Status: api.NodeStatus{State: api.NodeStatus_DOWN},
	}
	if _, err := c.Members[0].Client().Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{{
		Op: &holdfast.Operation_Create{Create: &holdfast.Object{Target: &holdfast.Object_Node{Node: engine}}},
	}}}); err != nil {
		t.Fatal(err)
	}
	if got := must(t, c, "node", "update", "--label-add", "a=b", "-q", former.Name); strings.TrimSpace(got) != engine.ID {
		t.Errorf("node update means %s, want %s", got, engine.ID)
	}
	got := c.Ctl("node", "rm", "-q", former.Name)
	if strings.TrimSpace(got.Out) != former.NodeID || !strings.Contains(got.Err, "ctl node rm "+engine.ID) {
		t.Errorf("node rm must remove %s, and name the engine that stays: %+v", former.NodeID, got)
	}
}
