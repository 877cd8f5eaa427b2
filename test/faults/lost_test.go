package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/test/testcluster"
)

// TestLogCutShort truncates the log of a stopped member. The member must refuse to start and must not delete
// anything: once the log is restored, it starts.
func TestLogCutShort(t *testing.T) {
	t.Parallel()
	c := testcluster.NewNetwork(t, 3)
	for i := range 20 {
		if _, err := create(testcluster.Context(t, testcluster.Timeout), c.Client(), fmt.Sprint("s", i), ""); err != nil {
			t.Fatal(err)
		}
	}
	c.Snapshot(1 << 20)
	m := c.Followers()[0]
	m.Stop()
	segments := m.LogSegments()
	newest := segments[len(segments)-1]
	whole, err := os.ReadFile(newest)
	if err != nil {
		t.Fatal(err)
	}
	for _, left := range []int{len(whole) - 1, len(whole) / 2, 512} {
		if err := os.WriteFile(newest, whole[:left], 0o600); err != nil {
			t.Fatal(err)
		}
		m.Launch()
		code, err := m.Process.WaitExit(testcluster.Timeout)
		if err != nil || code != 1 {
			t.Fatalf("%d of %d bytes are left: exit code %d, %v", left, len(whole), code, err)
		}
		text, err := m.Process.ErrorMessage()
		if err != nil || !strings.Contains(text, filepath.Base(newest)) || !strings.Contains(text, "hint: remove this member") {
			t.Errorf("%d of %d bytes are left: error message %q, %v", left, len(whole), text, err)
		}
		t.Log(text)
	}
	if err := os.WriteFile(newest, whole, 0o600); err != nil {
		t.Fatal(err)
	}
	m.Start()
	c.CheckSame()
}

// TestDamagedSnapshotIsReplaced flips a bit in the leader's snapshot while a member that needs it is down.
// The leader must take another snapshot and send that.
func TestDamagedSnapshotIsReplaced(t *testing.T) {
	t.Parallel()
	c := testcluster.NewNetwork(t, 3)
	c.Configure(func(s *api.ClusterSpec) { s.Raft.LogEntriesForSlowFollowers = 1 })
	down := c.Followers()[0]
	down.Stop()
	for i := range 20 {
		if _, err := create(testcluster.Context(t, testcluster.Timeout), c.Client(c.Running()...), fmt.Sprint("s", i), ""); err != nil {
			t.Fatal(err)
		}
	}
	c.Snapshot(1 << 20)
	lead := c.Leader()
	files, err := filepath.Glob(filepath.Join(lead.StateDir, "raft", "snap", "*.snap"))
	if err != nil || len(files) == 0 {
		t.Fatalf("the leader's snapshots: %v, %v", files, err)
	}
	newest := slices.Max(files) // the one that it sends
	flip(t, newest, fileSize(t, newest)/2)
	down.Start()
	c.CheckSame()
	if sent := strings.Count(lead.Process.Stderr(), `msg="sending snapshot"`); sent != 2 {
		t.Errorf("the leader started to send %d snapshots, want 2: the damaged one and its replacement", sent)
	}
	if !strings.Contains(lead.Process.Stderr(), "cannot read this manager's own snapshot file") {
		t.Error("the leader does not log that its snapshot is damaged")
	}
}
