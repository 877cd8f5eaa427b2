package faults

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

// members returns the raft IDs of the members by hostname, as the leader knows them.
func members(t *testing.T, c *testcluster.Cluster) map[string]uint64 {
	t.Helper()
	st, err := c.Client(c.Running()...).Cluster().Status(
		testcluster.Context(t, testcluster.Timeout), &holdfast.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]uint64{}
	for _, m := range st.Members {
		all[m.Hostname] = m.RaftID
	}
	return all
}

// checkUnreachable returns an error if the leader considers a member reachable.
func checkUnreachable(ctx context.Context, c *testcluster.Cluster, name string) error {
	st, err := c.Leader().Client().Cluster().Status(ctx, &holdfast.StatusRequest{})
	for _, m := range st.GetMembers() {
		if m.Hostname == name && m.Reachable {
			return fmt.Errorf("%s is reachable", name)
		}
	}
	return err
}

// checkRemoved checks that the process of a removed member has exited with an error that says so.
func checkRemoved(t *testing.T, m *testcluster.Member) {
	t.Helper()
	code, err := m.Process.WaitExit(testcluster.Timeout)
	if err != nil || code != 1 {
		t.Fatalf("%s was removed: exit code %d, %v", m.Name, code, err)
	}
	text, err := m.Process.ErrorMessage()
	if err != nil || !strings.Contains(text, "removed") {
		t.Errorf("%s was removed, and its error message is %q, %v", m.Name, text, err)
	}
	t.Logf("%s printed: %s", m.Name, text)
}

// removeNode removes the node object of a member that has just been removed. This must work at once.
func removeNode(t *testing.T, c *testcluster.Cluster, m *testcluster.Member) {
	t.Helper()
	if got := c.Ctl("node", "rm", m.Name); got.Code != 0 {
		t.Errorf("ctl node rm %s: %+v", m.Name, got)
	}
}

func TestMembersRemoved(t *testing.T) {
	t.Parallel()
	c := testcluster.NewNetwork(t, 3)
	ctx := testcluster.Context(t, 3*testcluster.Timeout)
	first, err := create(ctx, c.Client(), "kept", "")
	if err != nil {
		t.Fatal(err)
	}
	acknowledged := map[string]created{"kept": first}
	before := members(t, c)

	// While one of three members is down, removing another one would leave no quorum.
	followers := c.Followers()
	down, up := followers[0], followers[1]
	down.Kill()
	testcluster.Wait(t, "the leader to notice that a member is down", func(ctx context.Context) error {
		return checkUnreachable(ctx, c, down.Name)
	})
	got := c.Ctl("member", "rm", up.Name)
	if got.Code != 6 || !strings.Contains(got.Err, "quorum") || !strings.Contains(got.Err, down.Name) || len(members(t, c)) != 3 {
		t.Errorf("removing %s while %s is down: %+v; members %v", up.Name, down.Name, got, members(t, c))
	}
	// The member that is down can be removed, by its raft ID. Removing it again through the API is no error.
	id := strconv.FormatUint(before[down.Name], 10)
	if got := c.Ctl("member", "rm", id); got.Code != 0 || strings.TrimSpace(got.Out) != id {
		t.Fatalf("ctl member rm %s: %+v", id, got)
	}
	if _, err := c.Client(c.Running()...).Cluster().RemoveMember(ctx, &holdfast.RemoveMemberRequest{RaftID: before[down.Name]}); err != nil {
		t.Errorf("removed twice: %v", err)
	}
	if got := c.Ctl("member", "rm", id); got.Code != 7 {
		t.Errorf("ctl member rm of a removed member: %+v", got)
	}
	removeNode(t, c, down)
	down.Launch()
	checkRemoved(t, down)
	rejoin(t, down)

	// A leader that is removed transfers leadership first.
	lead := c.Leader()
	if got := c.Ctl("member", "rm", lead.Name); got.Code != 0 {
		t.Fatalf("ctl member rm of the leader: %+v", got)
	}
	removeNode(t, c, lead)
	checkRemoved(t, lead)
	if next := c.Leader(); next == lead {
		t.Errorf("%s is the leader and was removed", lead.Name)
	}
	rejoin(t, lead)
	second, err := create(ctx, c.Client(), "after", "")
	if err != nil {
		t.Fatal(err)
	}
	acknowledged["after"] = second
	if others := checkServices(t, c.CheckSame(), acknowledged); others != 0 || len(members(t, c)) != 3 {
		t.Errorf("%d other services; members %v", others, members(t, c))
	}
	// The members that joined again have unambiguous names, because their old nodes are removed.
	testcluster.Wait(t, "each name to stand for one node", func(context.Context) error {
		if got := c.Ctl("node", "inspect", c.Members[0].Name, c.Members[1].Name, c.Members[2].Name); got.Code != 0 {
			return errors.New(got.Err)
		}
		return nil
	})
	removeAllButOne(t, c)
}

// removeAllButOne removes all members but one, and checks that the last one cannot be removed.
func removeAllButOne(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	for _, m := range c.Followers() {
		if got := c.Ctl("member", "rm", m.Name); got.Code != 0 {
			t.Fatalf("ctl member rm %s: %+v", m.Name, got)
		}
		checkRemoved(t, m)
	}
	last := c.Leader()
	_, err := last.Client().Cluster().RemoveMember(testcluster.Context(t, testcluster.Timeout),
		&holdfast.RemoveMemberRequest{RaftID: members(t, c)[last.Name]})
	refused(t, err, errkind.Refused, "last voting manager")
	if _, err := create(testcluster.Context(t, testcluster.Timeout), last.Client(), "alone", ""); err != nil {
		t.Error(err)
	}
}

// rejoin deletes the state of a removed member and starts it, so that it joins as a new one.
func rejoin(t *testing.T, m *testcluster.Member) {
	t.Helper()
	if err := os.RemoveAll(m.StateDir); err != nil {
		t.Fatal(err)
	}
	m.Start()
}

const (
	bigConfigs     = 120
	bigConfigBytes = 900 << 10
	bigSnapshot    = 100 << 20
)

// TestRejoinBySnapshot removes a member of a cluster whose log is compacted, and lets it join again: it must
// receive one big snapshot.
func TestRejoinBySnapshot(t *testing.T) {
	testcluster.OnlyIfWide(t)
	c := testcluster.NewNetwork(t, 3)
	c.Configure(func(s *api.ClusterSpec) {
		s.Raft.SnapshotInterval, s.Raft.LogEntriesForSlowFollowers = 1<<20, 10
	})
	fillConfigs(t, c)
	c.Snapshot(1 << 20)
	// A write after the newest snapshots, so that these are older than the member that joins.
	if _, err := create(testcluster.Context(t, testcluster.Timeout), c.Client(), "before", ""); err != nil {
		t.Fatal(err)
	}
	for _, m := range c.Members {
		if first := m.LogSegments()[0]; strings.HasSuffix(first, "0000000000000001.log") {
			t.Errorf("the log of %s was not truncated: %v", m.Name, m.LogSegments())
		}
	}

	gone := c.Followers()[0]
	if got := c.Ctl("member", "rm", gone.Name); got.Code != 0 {
		t.Fatalf("ctl member rm: %+v", got)
	}
	checkRemoved(t, gone)
	rejoin(t, gone)
	received := regexp.MustCompile(`msg="receiving snapshot".* bytes=(\d+)`).FindStringSubmatch(gone.Process.Stderr())
	if received == nil {
		t.Fatalf("%s joined without a snapshot", gone.Name)
	}
	size, err := strconv.Atoi(received[1])
	if err != nil || size < bigSnapshot {
		t.Errorf("the snapshot had %s bytes, want at least %d", received[1], bigSnapshot)
	}
	content := c.CheckSame()
	if content.Len() < bigConfigs {
		t.Errorf("%d objects", content.Len())
	}
	t.Logf("%s received a snapshot of %d bytes", gone.Name, size)
	if _, err := create(testcluster.Context(t, testcluster.Timeout), gone.Client(), "after", ""); err != nil {
		t.Error(err)
	}
	c.CheckSame()
}

// fillConfigs creates configs with random data.
func fillConfigs(t *testing.T, c *testcluster.Cluster) {
	t.Helper()
	cl := c.Client()
	group, ctx := errgroup.WithContext(testcluster.Context(t, 2*testcluster.Timeout))
	group.SetLimit(4)
	for i := range bigConfigs {
		group.Go(func() error {
			data := make([]byte, bigConfigBytes)
			rand.Read(data)
			_, err := cl.Control().CreateConfig(ctx, &api.CreateConfigRequest{Spec: &api.ConfigSpec{
				Annotations: api.Annotations{Name: fmt.Sprint("big-", i)}, Data: data,
			}})
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
}
