package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/wire"
	"holdfast/test/testcluster"
)

// site is three machines, as an operator has them: each with a manager, and with the state folders that it had before.
type site struct {
	t       *testing.T
	dir     string
	key     testcluster.BackupKey
	hosts   []*host
	backups []*disk  // their paths are files
	keys    []string // unlock keys that were shown, the newest last
	made    int      // number of folders and objects, for their names

	mu    sync.Mutex
	acked map[uint64]map[string]bool // the configs that each incarnation must have
}

type host struct {
	*testcluster.Machine
	name, socket string
	process      *testcluster.Process // the last one
	disk         *disk
	aside        []*disk
	isCut        bool
}

// disk is a state folder, or a backup.
type disk struct {
	path string
	has  map[string]bool // the configs that it is known to have, also after a restore or a forced new cluster
}

func newSite(t *testing.T) *site {
	t.Helper()
	machines := testcluster.NewMachines(t, 3)
	s := &site{t: t, dir: testcluster.ShortDir(t), key: testcluster.NewBackupKey(t), acked: map[uint64]map[string]bool{}}
	for i, m := range machines {
		name := fmt.Sprint("m", i+1)
		s.hosts = append(s.hosts, &host{Machine: m, name: name, socket: "unix://" + filepath.Join(s.dir, name+".sock"), disk: s.newDisk(nil)})
	}
	if got := s.managerd(0, "init"); got.Code != 0 {
		t.Fatalf("%+v", got)
	}
	s.start(0)
	s.waitServing(0)
	for i := 1; i < len(machines); i++ {
		s.start(i, s.joinFlags(0)...)
		testcluster.Wait(t, "a new voter", isReady(s.hosts[i].process))
	}
	return s
}

func (s *site) newDisk(has map[string]bool) *disk {
	s.made++
	return &disk{path: filepath.Join(s.dir, fmt.Sprint("state", s.made)), has: maps.Clone(has)}
}

// managerd runs a command for a stopped manager. If that is locked, it tries the keys that were shown.
func (s *site) managerd(i int, command string) (got testcluster.Result) {
	for _, key := range slices.Backward(append([]string{""}, s.keys...)) {
		got = s.hosts[i].Shell(s.dir, fmt.Sprintf("managerd %s --state-dir %s <<<%q", command, s.hosts[i].disk.path, key))
		if !strings.Contains(got.Err, "unlock") {
			s.note(got.Out)
			return got
		}
	}
	s.t.Fatalf("%s is locked with a key that was never shown: %+v", s.hosts[i].name, got)
	return got
}

// note keeps the unlock keys in what a command has printed.
func (s *site) note(out string) {
	s.keys = append(s.keys, regexp.MustCompile(`SWMKEY-\S+`).FindAllString(out, -1)...)
}

func (s *site) ctl(i int, args ...string) testcluster.Result {
	got := s.hosts[i].Ctl(append([]string{"--socket", s.hosts[i].socket, "--timeout", "5s"}, args...)...)
	s.note(got.Out)
	return got
}

func (s *site) joinFlags(through int) []string {
	token := s.ctl(through, "cluster", "token", "manager", "-q").Out
	return []string{"--join-addr", s.hosts[through].IP + ":2377", "--join-token", strings.TrimSpace(token)}
}

func (s *site) runs(i int) bool { return s.hosts[i].process != nil && !s.hosts[i].process.Exited() }

func (s *site) start(i int, flags ...string) {
	h := s.hosts[i]
	h.process = h.Start(append([]string{"--state-dir", h.disk.path, "--listen-control-api", h.socket, "--hostname", h.name}, flags...)...)
}

func (s *site) kill(i int) {
	if p := s.hosts[i].process; s.runs(i) && p.Signal(syscall.SIGKILL) == nil {
		p.WaitExit(testcluster.Timeout) //nolint:errcheck,gosec // a start beside it would fail
	}
}

func (s *site) cut(i int, isCut bool) {
	s.hosts[i].isCut = isCut
	s.hosts[i].Connect(!isCut)
}

// swap stops a manager, and gives its machine another folder.
func (s *site) swap(i int, d *disk) {
	s.kill(i)
	h := s.hosts[i]
	h.aside, h.disk = append(slices.DeleteFunc(h.aside, func(o *disk) bool { return o == d }), h.disk), d
}

func (s *site) backup(i int) {
	b := s.newDisk(s.hosts[i].disk.has)
	if s.ctl(i, "cluster", "snapshot", "save", "--recipient", s.key.Recipient, b.path).Code == 0 {
		s.backups = append(s.backups, b)
	}
}

// restore restores the last backup on a machine, and starts the manager. If that is refused, the machine keeps its folder.
func (s *site) restore(i int, force bool) (done bool) {
	if len(s.backups) == 0 {
		s.t.Fatal("the backup has failed")
	}
	b, was := s.backups[len(s.backups)-1], s.hosts[i].disk
	s.swap(i, s.newDisk(b.has))
	got := s.managerd(i, fmt.Sprintf("restore --yes --force=%v --identity-file %s %s", force, s.key.IdentityFile, b.path))
	if done = got.Code == 0; !done {
		if !strings.Contains(got.Err, "still running with a quorum") || force {
			s.t.Fatalf("restore: %+v", got)
		}
		s.swap(i, was)
	}
	s.start(i)
	return done
}

// write makes a config through a manager, and checks that nothing is lost there. It returns the incarnation that has acknowledged it, or 0.
func (s *site) write(i int, name string) (incarnation uint64) {
	h := s.hosts[i]
	c, err := client.New(client.Options{Endpoints: []string{h.socket}, RetryFor: 1})
	if err != nil {
		s.t.Error(err)
		return 0
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), 3*time.Second)
	defer cancel()
	var trailer metadata.MD
	spec := &api.ConfigSpec{Annotations: api.Annotations{Name: name}, Data: []byte("x")}
	if _, err := c.Control().CreateConfig(ctx, &api.CreateConfigRequest{Spec: spec}, grpc.Trailer(&trailer)); err != nil {
		return 0
	}
	if incarnation, _, err = wire.ParseRevision(trailer.Get(wire.Revision)[0]); err != nil {
		s.t.Error(err)
	}
	s.mu.Lock()
	if s.acked[incarnation] == nil {
		s.acked[incarnation] = map[string]bool{}
	}
	s.acked[incarnation][name] = true
	maps.Copy(s.acked[incarnation], h.disk.has)
	want := maps.Clone(s.acked[incarnation])
	s.mu.Unlock()
	if configs, err := client.Collect(c.Configs(ctx, nil)); err == nil {
		h.disk.has = maps.Clone(want)
		for _, config := range configs {
			delete(want, config.Spec.Annotations.Name)
		}
		if len(want) > 0 {
			s.t.Errorf("incarnation %d has lost %q, says %s", incarnation, slices.Sorted(maps.Keys(want)), h.name)
		}
	}
	return incarnation
}

// writeAll writes through all managers at once, and returns their incarnations.
func (s *site) writeAll() []uint64 {
	incarnations := make([]uint64, len(s.hosts))
	var group sync.WaitGroup
	for i := range s.hosts {
		s.made++
		name := fmt.Sprint("c", s.made)
		if s.unlock(i); s.runs(i) {
			group.Go(func() { incarnations[i] = s.write(i, name) })
		}
	}
	group.Wait()
	return incarnations
}

// unlock gives a locked manager the keys that were shown. One of them must fit.
func (s *site) unlock(i int) {
	if len(s.keys) == 0 || !s.runs(i) {
		return
	}
	var got testcluster.Result
	for _, key := range slices.Backward(s.keys) {
		got = s.hosts[i].Shell(s.dir, fmt.Sprintf("ctl --socket %s --timeout 2s cluster unlock <<<%q", s.hosts[i].socket, key))
		if !strings.Contains(got.Err, "not the key") {
			return
		}
	}
	s.t.Fatalf("%s is locked with a key that was never shown: %+v", s.hosts[i].name, got)
}

func (s *site) waitServing(i int) {
	s.t.Helper()
	testcluster.Wait(s.t, s.hosts[i].name+" to serve", func(context.Context) error {
		s.made++
		if s.unlock(i); s.write(i, fmt.Sprint("c", s.made)) == 0 {
			return errors.New("it acknowledges no write")
		}
		return nil
	})
}
