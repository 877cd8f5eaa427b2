package faults

import (
	"os"
	"strings"
	"testing"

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
	for name, want := range map[string]string{"m3": "still runs", "m9": "member m9: not found"} {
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
