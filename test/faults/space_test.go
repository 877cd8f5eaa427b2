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
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// addOnSmallDisk adds a manager whose state directory is on a file system of its own. Its parent is the mount point.
func addOnSmallDisk(t *testing.T, c *testcluster.Cluster, size string) *testcluster.Member {
	t.Helper()
	m := c.Add()
	disk := m.StateDir
	if err := os.Mkdir(disk, 0o700); err != nil {
		t.Fatal(err)
	}
	prereq.Need(t, syscall.Mount("tmpfs", disk, "tmpfs", 0, "size="+size), mountRemedy)
	t.Cleanup(func() {
		if err := syscall.Unmount(disk, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	m.StateDir = filepath.Join(disk, "state")
	return m
}

// occupy fills a manager's disk with another program's file, until only some bytes are free. It returns the path of that file.
func occupy(t *testing.T, m *testcluster.Member, free int64) string {
	t.Helper()
	var disk syscall.Statfs_t
	junk := filepath.Join(filepath.Dir(m.StateDir), "junk")
	err := syscall.Statfs(m.StateDir, &disk)
	if err == nil {
		err = os.WriteFile(junk, make([]byte, int64(disk.Bavail)*disk.Bsize-free), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return junk
}

func awaitStatus(t *testing.T, c *testcluster.Cluster, text string, want bool) {
	t.Helper()
	testcluster.Wait(t, "the status", func(context.Context) error {
		if r := c.Ctl("cluster", "status"); r.Code != 0 || strings.Contains(r.Err, text) != want {
			return fmt.Errorf("it has %q: %t, in %+v", text, !want, r)
		}
		return nil
	})
}

func TestSmallDisksAreFilledAndCleanedUp(t *testing.T) {
	testcluster.OnlyIfWide(t)
	t.Parallel()
	c := testcluster.Empty(t)
	for range 3 {
		addOnSmallDisk(t, c, "48m").Start()
	}
	ctx, conn, acknowledged := testcluster.Context(t, 3*time.Minute), c.Client(), map[string]string{}
	write := func(name string) error {
		data := make([]byte, 200<<10)
		rand.Read(data)
		spec := &api.ConfigSpec{Annotations: api.Annotations{Name: name}, Data: data}
		r, err := conn.Control().CreateConfig(ctx, &api.CreateConfigRequest{Spec: spec})
		if err == nil {
			acknowledged[r.Config.ID] = name
		}
		return err
	}

	junk := occupy(t, c.Leader(), 4<<20)
	awaitStatus(t, c, "manager "+c.Leader().Name+": the next snapshot does not fit", true)
	if err := errors.Join(write("beside-one-full-manager"), os.Remove(junk)); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, c, "snapshot", false)

	// A refusal can end by itself while a snapshot frees the log. The disks are full once it lasts.
	for i, refusedSince := 0, time.Now(); time.Since(refusedSince) < 2*time.Second; i++ {
		switch err := write(fmt.Sprint("fill-", i)); {
		case err == nil:
			refusedSince = time.Now()
		case errkind.Is(err, errkind.Limit) && strings.Contains(err.Error(), "lack disk space"):
			time.Sleep(50 * time.Millisecond)
		default:
			t.Fatal(err)
		}
	}
	if stored := len(acknowledged) * 200 >> 10; stored < 14 {
		t.Errorf("disks of 48 MiB are full with %d MiB", stored)
	}
	for _, m := range c.Members {
		m.Kill()
		m.Launch()
	}
	for _, m := range c.Members {
		m.WaitReady()
	}
	awaitStatus(t, c, "does not fit", true)
	if err := typed.Lead(ctx, conn, "cleaner", time.Minute, func(context.Context) error { return nil }); err != nil {
		t.Errorf("an election on full disks: %v", err)
	}
	checkConfigs(t, c.Members[0], acknowledged)

	// However little of the reserve is left, a state that fits into it must free the disk.
	for _, m := range c.Members {
		occupy(t, m, 2<<20)
	}
	for id, name := range acknowledged {
		if name != "fill-10" {
			if r := c.Ctl("config", "rm", "--purge", name); r.Code != 0 {
				t.Fatal(r.Err)
			}
			delete(acknowledged, id)
		}
	}
	if _, err := conn.Cluster().Compact(ctx, &holdfast.CompactRequest{}); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, c, "does not fit", false)
	if err := write("after"); err != nil {
		t.Fatal(err)
	}
	c.CheckSame()
	checkConfigs(t, c.Members[0], acknowledged)
}

// An operator can stop the service that fills the disk, while everything that adds data is refused.
func TestRemediesPassOnAFullDisk(t *testing.T) {
	t.Parallel()
	c := testcluster.Empty(t)
	m := addOnSmallDisk(t, c, "48m")
	m.Start()
	run := func(stdin, line string, isRefused bool) {
		t.Helper()
		r := c.CtlInput(stdin, strings.Fields(line)...)
		if (r.Code != 0) != isRefused || strings.Contains(r.Err, "lack disk space") != isRefused {
			t.Fatalf("ctl %s: %+v", line, r)
		}
	}
	deploy := func(image string, isRefused bool) {
		t.Helper()
		run("services: {web: {image: "+image+", deploy: {replicas: 0}}}", "stack deploy --resolve-image never -c - shop", isRefused)
	}
	deploy("one", false)
	deploy("two", false)
	run("", "service create -d --no-resolve-image --name web --replicas 2 one", false)
	run("", "service update -d --env-add LOG=debug web", false)

	occupy(t, m, 2<<20)
	awaitStatus(t, c, "does not fit", true)
	deploy("three", true)
	run("", "service scale -d web=3", true)
	for _, line := range []string{
		"service rollback -d web", "service scale -d web=1", "service scale web=0", "service rm web",
		"stack rollback -d --yes shop", "stack rm --keep-history shop",
	} {
		run("", line, false)
	}
}

// No write of a user stops a manager, not even one that looks like a session's.
func TestLeasesDoNotFillTheDisk(t *testing.T) {
	t.Parallel()
	c := testcluster.Empty(t)
	m := addOnSmallDisk(t, c, "48m")
	m.Start()
	ctx, conn := testcluster.Context(t, 3*time.Minute), c.Client()
	logins, err := typed.Open[[]byte](ctx, conn, "login")
	if err != nil {
		t.Fatal(err)
	}
	create := func(ctx context.Context) error {
		for range 50 {
			data := make([]byte, 2<<10)
			rand.Read(data)
			if err := logins.Put(ctx, typed.Item[[]byte]{Name: rand.Text(), TTL: time.Hour, Value: data}); err != nil {
				return err
			}
		}
		return nil
	}
	for err == nil && m.Running() {
		err = typed.Atomically(ctx, conn, create)
	}
	if !errkind.Is(err, errkind.Limit) || !m.Running() {
		t.Errorf("the manager runs: %t; the last write: %v", m.Running(), err)
	}
}

// Neither a snapshot from the leader nor a backup takes the space that the log needs.
func TestWhatDoesNotFitIsNotWritten(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	acknowledged := map[string]string{}
	for i := range 40 {
		data := make([]byte, 200<<10)
		rand.Read(data)
		spec := &api.ConfigSpec{Annotations: api.Annotations{Name: fmt.Sprint("c", i)}, Data: data}
		r, err := c.Client().Control().CreateConfig(testcluster.Context(t, testcluster.Timeout), &api.CreateConfigRequest{Spec: spec})
		if err != nil {
			t.Fatal(err)
		}
		acknowledged[r.Config.ID] = spec.Annotations.Name
	}
	c.Configure(func(s *api.ClusterSpec) { s.Raft.LogEntriesForSlowFollowers = 1 })
	c.Snapshot(10)
	m := addOnSmallDisk(t, c, "48m")
	if err := os.Mkdir(m.StateDir, 0o700); err != nil {
		t.Fatal(err)
	}
	junk := occupy(t, m, 9<<20)
	m.Launch()
	awaitStatus(t, c, "the next snapshot does not fit", true)
	if err := os.Remove(junk); err != nil {
		t.Fatal(err)
	}
	m.WaitReady()
	checkConfigs(t, m, acknowledged)

	m.Stop()
	occupy(t, m, 22<<20)
	backups := filepath.Join(filepath.Dir(m.StateDir), "backups")
	m.Args = []string{"--backup-dir", backups, "--backup-key", testcluster.NewBackupKey(t).Recipient}
	m.Start()
	awaitStatus(t, c, "the backup would take the space that the manager needs", true)
	awaitStatus(t, c, "does not fit", false)
}

// One manager that cannot catch up stops no client that knows the others, whatever the client does.
func TestClientsLeaveAManagerThatIsBehind(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 2)
	m := addOnSmallDisk(t, c, "48m")
	m.Start()
	ctx := testcluster.Context(t, 2*time.Minute)
	items, err := typed.Open[[]byte](ctx, c.Client(), "item")
	if err != nil {
		t.Fatal(err)
	}
	c.Configure(func(s *api.ClusterSpec) { s.Raft.LogEntriesForSlowFollowers = 1 })
	m.Stop()
	for i := range 40 {
		data := make([]byte, 200<<10)
		rand.Read(data)
		if err := items.Create(ctx, typed.Item[[]byte]{Name: fmt.Sprint(i), Value: data}); err != nil {
			t.Fatal(err)
		}
	}
	c.Snapshot(10)
	occupy(t, m, 9<<20)
	m.Launch()
	testcluster.Wait(t, "the manager to notice", func(context.Context) error {
		if !strings.Contains(m.Process.Stderr(), "is behind the leader") {
			return errors.New("it has not logged that")
		}
		return nil
	})
	for name, use := range map[string]func(context.Context, *client.Client) error{
		"a read": func(ctx context.Context, conn *client.Client) error {
			_, err := typed.Open[[]byte](ctx, conn, "item")
			return err
		},
		"a read of a revision": func(ctx context.Context, conn *client.Client) error {
			_, err := typed.Open[[]byte](client.ReadAtLeast(ctx, 40), conn, "item")
			return err
		},
		"an election": func(ctx context.Context, conn *client.Client) error {
			return typed.Lead(ctx, conn, "one", time.Minute, func(context.Context) error { return nil })
		},
	} {
		conn, err := client.New(client.Options{Endpoints: []string{m.Endpoint(), c.Members[0].Endpoint()}})
		if err == nil {
			err = errors.Join(use(testcluster.Context(t, 30*time.Second), conn), conn.Close())
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestDiskWithoutInodesIsFull(t *testing.T) {
	t.Parallel()
	c := testcluster.Empty(t)
	m := addOnSmallDisk(t, c, "256m,nr_inodes=200")
	m.Start()
	c.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = 8 })

	junk := filepath.Join(filepath.Dir(m.StateDir), "junk")
	var err error
	for i := 0; err == nil; i++ {
		err = os.MkdirAll(filepath.Join(junk, fmt.Sprint(i)), 0o700)
	}
	awaitStatus(t, c, "has run out of inodes", true)
	if r := c.CtlInput("x", "config", "create", "first", "-"); r.Code == 0 || !strings.Contains(r.Err, "no free inodes") {
		t.Errorf("without inodes, got %+v", r)
	}

	if err := os.RemoveAll(junk); err != nil {
		t.Fatal(err)
	}
	awaitStatus(t, c, "disk", false)
	if r := c.CtlInput("x", "config", "create", "second", "-"); r.Code != 0 {
		t.Errorf("with inodes, got %+v", r)
	}
}
