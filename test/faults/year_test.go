package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/host/version"
	"holdfast/internal/model/backupfile"
	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
	"holdfast/test/testcluster"
)

const replicas = 4

// TestThirdYear has all the bad days of a cluster one after another, under load, and follows docs/operate. After each, there are three
// managers, no acknowledged write and no container is lost, the service has its address and its port, and no alert fires.
func TestThirdYear(t *testing.T) {
	t.Parallel()
	testcluster.ForEachRelease(t, thirdYear)
}

func thirdYear(t *testing.T, from testcluster.Release) {
	y := newYear(t)
	for range 3 {
		m := y.add()
		m.Program = from.Program(t)
		m.Start()
	}
	y.Configure(func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = 200 })
	y.join()
	must(t, y.Cluster, "service", "create", "--detach", "--name", "web", "--replicas", fmt.Sprint(replicas), "--publish", "target=80", "app:1")
	y.containers(replicas)
	endpoint := y.CheckSame().Services[0].Endpoint
	if len(endpoint.GetPorts()) != 1 || len(endpoint.VirtualIPs) != 1 {
		t.Fatalf("the service has the endpoint %v", endpoint)
	}
	days := []struct {
		name string
		play func(stopLoad func())
	}{
		{"an upgrade", func(func()) { y.upgrade(from) }},
		{"the task limit is raised", func(func()) { y.raiseLimit() }},
		{"a manager is lost", func(func()) { y.replace() }},
		{"a disk is wiped", func(func()) { y.heal() }},
		{"a manager moves", func(func()) { y.move() }},
		{"a disk is full", func(func()) { y.fill() }},
		{"certificates expire", func(func()) { y.expire() }},
		{"a majority is lost", y.force},
		{"all managers are lost", y.restore},
		{"a worker is retired", func(func()) { y.retire() }},
	}
	if !from.IsLast && testcluster.Soak(t) == 0 {
		days = days[:2] // the later days run the same programs for each release
	}
	for _, day := range days {
		t.Log(day.name)
		stop := y.load()
		t.Cleanup(stop)
		day.play(stop)
		stop()
		y.check(y.write(testcluster.Context(t, testcluster.Timeout), y.Client(y.Running()...)))
		checkConfigs(t, y.Leader(), y.acknowledged())
		if now := y.CheckSame().Services[0].Endpoint; !now.Equal(endpoint) {
			t.Errorf("the endpoint is %v, and was %v", now, endpoint)
		}
		if all := members(t, y.Cluster); len(all) != 3 {
			t.Fatalf("the members are %v", all)
		}
		y.containers(replicas)
		y.alerts()
	}
	for command, used := range y.used {
		if !used && from.IsLast {
			t.Errorf("this command of the manual was not run: %s", command)
		}
	}
}

// upgrade goes from a release to this tree. If this tree runs the release's format, it first goes there and back while that is held.
func (y *year) upgrade(from testcluster.Release) {
	type build struct{ program, version string }
	present := build{"", version.Read().Version}
	steps := []build{present}
	if from.Format >= clusterformat.Oldest {
		y.ctl("ctl cluster update --hold-format")
		steps = []build{present, {from.Program(y.t), from.Number}, present}
	}

	for _, to := range steps {
		for _, m := range y.Members {
			m.Stop()
			m.Program = to.program
			m.Start()
			y.check(y.write(testcluster.Context(y.t, testcluster.Timeout), m.Client()))
		}
		column := regexp.MustCompile(" " + regexp.QuoteMeta(to.version) + "(-dev)?\n") // some releases have that suffix
		if got := y.ctl("ctl member ls"); len(column.FindAllString(got, -1)) != 3 {
			y.t.Errorf("not all managers have version %s:\n%s", to.version, got)
		}
	}
	y.ctl("ctl cluster update --hold-format=false")
	awaitFormat(y.t, y.Cluster)
}

func (y *year) raiseLimit() {
	y.ctl("ctl cluster update --max-tasks 240000")
	y.contains(y.ctl("ctl cluster status -o json"), "wantedTasks", "maxTasks", "240000")
}

func (y *year) replace() {
	lost := y.Members[2]
	lost.Kill()
	y.alerts("ManagerUnreachable")
	y.ctl("ctl cluster support support.tar.gz")
	if got := y.Ctl("node", "demote", lost.Name); got.Code != 6 || !strings.Contains(got.Err, "ctl member rm") {
		y.t.Errorf("ctl node demote: %+v", got)
	}
	advice := must(y.t, y.Cluster, "cluster", "token", "manager")
	printed := regexp.MustCompile(`--join-addr (\S+) --join-token (\S+)`).FindStringSubmatch(advice)
	m := y.add()
	m.Args = append(m.Args, "--join-addr", printed[1], "--join-token", printed[2], "--replace", "m3")
	m.Start()
	if got := y.Ctl("node", "inspect", lost.NodeID); got.Code != 7 {
		y.t.Errorf("the node of the lost manager is left: %+v", got)
	}
	lost.Launch()
	checkRemoved(y.t, lost)
}

func (y *year) heal() {
	y.ctl("ctl cluster update --auto-replace")
	m := y.Members[3] // it still has --replace m3
	wipe(y.t, m)
	m.Start()
	y.contains(must(y.t, y.Cluster, "node", "inspect", m.Name), m.NodeID)
}

func (y *year) move() {
	y.ctl("ctl member log-level debug")
	defer y.ctl("ctl member log-level info")
	if before := y.Leader(); y.ctl("ctl member move-leader") == before.Name+"\n" {
		y.t.Errorf("%s still leads", before.Name)
	}
	m := y.Members[1]
	m.Stop()
	m.Remote = testcluster.ReservePort(y.t)
	m.Start()
	testcluster.Wait(y.t, "the new address", addressesKnown(y.Cluster))
	name := strings.Replace(m.Remote, "127.0.0.1", "localhost", 1)
	y.ctl("ctl member update --addr NEW:PORT m2", "NEW:PORT", name)
	testcluster.Wait(y.t, "the name", func(context.Context) error {
		if got := y.ctl("ctl member ls"); !strings.Contains(got, name) {
			return errors.New(got)
		}
		return nil
	})
}

// fill replaces a manager by one with a small disk, which something else then fills.
func (y *year) fill() {
	old := y.Members[3]
	y.ctl("ctl member rm m3", "m3", old.Name)
	checkRemoved(y.t, old)
	m := y.add()
	y.check(os.Mkdir(m.StateDir, 0o700))
	if err := syscall.Mount("tmpfs", m.StateDir, "tmpfs", 0, "size=100m"); !prereq.Have(y.t, "the full disk", err, mountRemedy) {
		m.Start()
		return
	}
	y.t.Cleanup(func() { y.check(syscall.Unmount(m.StateDir, syscall.MNT_DETACH)) })
	y.ownDisk = m
	m.Start()
	y.alerts()
	junk := filepath.Join(m.StateDir, "junk")
	var disk syscall.Statfs_t
	y.check(syscall.Statfs(m.StateDir, &disk))
	y.check(os.WriteFile(junk, make([]byte, int64(disk.Bavail)*disk.Bsize-5<<20), 0o600))
	y.alerts("DiskAlmostFull", "DiskTooSmall", "SnapshotDoesNotFit")
	if err := os.WriteFile(junk+"2", make([]byte, 10<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		y.t.Fatalf("the disk is not full: %v", err)
	}
	checkEnds(y.t, m, "no space left on device")
	y.alerts("ManagerUnreachable")
	y.check(os.Remove(junk))
	m.Start()
}

// expire plays that all managers were off for months. The first one comes back a day before its certificate ends, and cannot write backups.
func (y *year) expire() {
	y.ctl("ctl cluster snapshot save --recipient age1… prod.backup")
	root, all := y.authority(), y.Running()
	for i, m := range all {
		m.Kill()
		file := filepath.Join(m.StateDir, "certificate.pem")
		data, err := os.ReadFile(file)
		y.check(err)
		b, err := ca.ParseBundle(data)
		y.check(err)
		request, err := ca.Request(b.Key)
		y.check(err)
		until := time.Now().AddDate(0, 0, 1-2*i)
		b.Chain, err = (&ca.Root{Certificate: root.RootCA.CACert, Key: root.RootCA.CAKey}).Issue(
			request, ca.Identity{Name: m.NodeID, Role: ca.Manager, Cluster: root.ID}, ca.Period{From: until.AddDate(0, -3, 0), Until: until})
		y.check(err)
		y.check(os.WriteFile(file, b.Encode(), 0o600))
	}
	y.alerts("NoLeader")
	first, usual := all[0], all[0].Args
	first.Args = append(first.Args, "--backup-dir", "/proc") // not even root can create a file there
	first.Launch()
	y.alerts("NoLeader", "CertificateExpires", "BackupFailing", "BackupTooOld")
	first.Stop()
	first.Args = usual
	for _, m := range all {
		m.Launch()
	}
	for _, m := range all {
		m.WaitReady()
	}
}

// authority returns the cluster object with the key of its authority, which only a backup shows.
func (y *year) authority() *api.Cluster {
	f, err := backupfile.Open(filepath.Join(y.dir, "prod.backup"), y.key)
	y.check(err)
	defer f.Close()
	s, err := store.New(store.Options{ClusterID: f.Header.ClusterID})
	y.check(err)
	y.check(s.Restore(f))
	return store.Clusters.Get(s.Root(), f.Header.ClusterID)
}

// force loses two managers, one after the other. So the third one has everything that was acknowledged.
func (y *year) force(stopLoad func()) {
	lead, followers := y.Leader(), y.Followers()
	left := followers[0]
	followers[1].Kill()
	y.check(y.write(testcluster.Context(y.t, testcluster.Timeout), left.Client()))
	lead.Kill()
	y.alerts("NoLeader")
	stopLoad()
	left.Stop()
	y.contains(y.offline(left, "managerd verify"), "is intact")
	y.contains(y.offline(left, "managerd force-new-cluster", "--yes"), "Manager "+lead.Name, "Manager "+followers[1].Name)
	left.Start()
	y.add().Start()
	y.add().Start()
}

// restore loses all managers, and goes on from a backup at other addresses.
func (y *year) restore(stopLoad func()) {
	kept := y.acknowledged()
	y.ctl("ctl cluster snapshot save --recipient age1… prod.backup")
	y.ctl("ctl cluster snapshot inspect --identity-file key.txt prod.backup")
	must(y.t, y.Cluster, "service", "create", "--detach", "--name", "later", "app:1")
	stopLoad()
	for _, m := range y.Running() {
		m.Kill()
	}
	y.written = kept
	m := y.add()
	out := y.offline(m, "managerd restore --identity-file key.txt prod.backup", "--yes", "--advertise-remote-api", m.Remote)
	y.contains(out, "All changes since the backup will be lost", "web (app:1): ", " on 127.1.0.")
	m.Start()
	y.add().Start()
	y.add().Start()
	if got := must(y.t, y.Cluster, "service", "ls", "-o", "name"); got != "web\n" {
		y.t.Errorf("the services are %q", got)
	}
	for _, w := range y.workers {
		must(y.t, y.Cluster, "node", "rm", "--force", w.ID)
	}
	y.join()
}

// retire removes a worker. The other one must then run all replicas.
func (y *year) retire() {
	old := y.workers[0]
	y.workers = y.workers[1:]
	y.ctl("ctl node drain --move-data old", "old", old.ID)
	y.ctl("ctl node rm --force old", "old", old.ID)
}
