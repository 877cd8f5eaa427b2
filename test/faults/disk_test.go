package faults

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// isReady returns a check that the process has printed its ready line.
func isReady(p *testcluster.Process) func(context.Context) error {
	return func(context.Context) error {
		if !strings.HasPrefix(p.Stdout(), "managerd: ready ") {
			return errors.New("no ready line yet")
		}
		return nil
	}
}

const mountRemedy = "run make test-full as root, who can mount a small file system"

// TestDiskFull fills the disk of a manager with writes, and what the manager keeps free with a file. The manager must exit, and
// everything that it had acknowledged must be there once the disk has more space.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	c := testcluster.Empty(t)
	m := c.Add()
	if err := os.Mkdir(m.StateDir, 0o700); err != nil {
		t.Fatal(err)
	}
	prereq.Need(t, syscall.Mount("tmpfs", m.StateDir, "tmpfs", 0, "size=24m"), mountRemedy)
	t.Cleanup(func() {
		m.Process.Signal(syscall.SIGKILL) //nolint:errcheck // it may have ended before
		if _, err := m.Process.WaitExit(testcluster.Timeout); err != nil {
			t.Error(err)
		}
		if err := syscall.Unmount(m.StateDir, 0); err != nil {
			t.Error(err)
		}
	})
	m.Start()
	c.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = 20 }) // so that snapshots meet the full disk too
	acknowledged := fillDisk(t, m)
	for i := 0; m.Running() && i < 10_000; i++ { // the manager may free some space meanwhile
		os.WriteFile(filepath.Join(m.StateDir, fmt.Sprint("junk", i)), make([]byte, 24<<20), 0o600) //nolint:errcheck,gosec // it does not fit

		// Changes of nodes are accepted however full the disk is, unlike any new data.
		ctx, control := testcluster.Context(t, testcluster.Timeout), m.NoRetryClient().Control()
		found, _ := control.ListNodes(ctx, &api.ListNodesRequest{}) // it fails once the manager has exited
		for _, n := range found.GetNodes() {
			n.Spec.Annotations.Labels = map[string]string{"filler": fmt.Sprint(i, strings.Repeat("x", 1000))}
			update := &api.UpdateNodeRequest{NodeID: n.ID, NodeVersion: &n.Meta.Version, Spec: &n.Spec}
			control.UpdateNode(ctx, update) //nolint:errcheck,gosec // as above
		}
	}
	code, err := m.Process.WaitExit(testcluster.Timeout)
	if err != nil || code != 1 {
		t.Fatalf("exit code %d, %v", code, err)
	}
	text, err := m.Process.ErrorMessage()
	if err != nil || !strings.Contains(text, "no space left on device") {
		t.Errorf("error message %q, %v", text, err)
	}
	if said := m.Process.Stderr(); !strings.Contains(said, "free some space") {
		t.Errorf("it stops without saying what to do: %s", said)
	}
	t.Logf("after %d configs: %s", len(acknowledged), text)

	// While the disk is full, the manager may start or not, but it must not lose anything.
	m.Launch()
	if code, err := m.Process.WaitExit(testcluster.Timeout / 12); err == nil && code != 1 {
		t.Errorf("exit code %d on a full disk", code)
	} else if err != nil {
		m.Kill()
	} else if said := m.Process.Stderr(); !strings.Contains(said, "free some space") {
		t.Errorf("on a full disk, it says: %s", said)
	}
	if err := syscall.Mount("", m.StateDir, "", syscall.MS_REMOUNT, "size=256m"); err != nil {
		t.Fatal(err)
	}
	m.Start()
	checkConfigs(t, m, acknowledged)
	if _, err := create(testcluster.Context(t, testcluster.Timeout), m.Client(), "after", ""); err != nil {
		t.Error(err)
	}
}

// checkConfigs checks that all acknowledged configs exist. acknowledged has their names by ID.
func checkConfigs(t *testing.T, m *testcluster.Member, acknowledged map[string]string) {
	t.Helper()
	all, err := client.Collect(m.Client().Configs(testcluster.Context(t, testcluster.Timeout), nil))
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, o := range all {
		found[o.ID] = o.Spec.Annotations.Name
	}
	for id, name := range acknowledged {
		if found[id] != name {
			t.Errorf("config %s was acknowledged as %s, but is %q", name, id, found[id])
		}
	}
}

// fillDisk creates configs until the manager refuses them, and returns the names of the acknowledged ones by ID.
func fillDisk(t *testing.T, m *testcluster.Member) map[string]string {
	t.Helper()
	const writers = 4
	var all [writers]map[string]string
	group, ctx := errgroup.WithContext(testcluster.Context(t, testcluster.Timeout))
	for w := range writers {
		all[w] = map[string]string{}
		group.Go(func() error {
			data := make([]byte, 64<<10)
			rand.Read(data)
			for i := range 10_000 {
				name := fmt.Sprintf("fill-%d-%d", w, i)
				r, err := m.NoRetryClient().Control().CreateConfig(ctx, &api.CreateConfigRequest{Spec: &api.ConfigSpec{
					Annotations: api.Annotations{Name: name}, Data: data,
				}})
				switch {
				case errkind.Is(err, errkind.Limit):
					return nil
				case err != nil && (!retriable(err) || !m.Running()):
					return err
				case err == nil:
					all[w][r.Config.ID] = name
				}
			}
			return errors.New("the disk does not fill up")
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	acknowledged := map[string]string{}
	for _, some := range all {
		for id, name := range some {
			acknowledged[id] = name
		}
	}
	return acknowledged
}

// TestBitRot flips a bit in the log of a stopped member. The member must refuse to start while the others go
// on, and must start once the bit is restored.
func TestBitRot(t *testing.T) {
	t.Parallel()
	c := testcluster.NewNetwork(t, 3)
	w := newWriter(c)
	stop := w.start(t, "s", 8)
	w.wait(t, 300)
	stop()
	rotten := c.Followers()[0]
	rotten.Stop()
	segment := rotten.LogSegments()[0]
	for _, at := range []int{3, 600, fileSize(t, segment) / 2, fileSize(t, segment) - 20} {
		flip(t, segment, at)
		rotten.Launch()
		code, err := rotten.Process.WaitExit(testcluster.Timeout)
		if err != nil || code != 1 {
			t.Fatalf("bit flipped at %d: exit code %d, %v", at, code, err)
		}
		text, err := rotten.Process.ErrorMessage()
		if err != nil || !strings.Contains(text, filepath.Base(segment)) || !strings.Contains(text, "offset") {
			t.Errorf("bit flipped at %d: error message %q, %v", at, text, err)
		}
		t.Log(text)
		flip(t, segment, at)
	}
	got, err := create(testcluster.Context(t, testcluster.Timeout), c.Client(c.Running()...), "meanwhile", "")
	if err != nil {
		t.Fatal(err)
	}
	rotten.Start()
	all := w.services()
	all["meanwhile"] = got
	if others := checkServices(t, c.CheckSame(), all); others > w.unknown() {
		t.Errorf("%d unacknowledged services", others)
	}
}

func fileSize(t *testing.T, path string) int {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return int(info.Size())
}

// flip flips one bit of the byte at an offset of a file.
func flip(t *testing.T, path string, at int) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	data[at] ^= 0x10
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
}
