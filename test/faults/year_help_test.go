package faults

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/client"
	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

// year is a cluster with workers, and an operator who has docs/operate.
type year struct {
	*testcluster.Cluster
	t       *testing.T
	dir     string
	key     *age.X25519Identity // of the backups
	used    map[string]bool     // the commands of the page
	metrics map[*testcluster.Member]string
	ownDisk *testcluster.Member // has a file system for itself; may be nil
	workers []*workers.Worker

	mu      sync.Mutex
	written map[string]string // names of the acknowledged configs, by ID
	writes  int               // attempts
}

func newYear(t *testing.T) *year {
	y := &year{
		Cluster: testcluster.Empty(t), t: t, dir: t.TempDir(),
		used: map[string]bool{}, metrics: map[*testcluster.Member]string{}, written: map[string]string{},
	}
	for _, name := range []string{"runbooks.md", "machines.md", "upgrade.md", "monitoring.md", "backup.md"} {
		page, err := os.ReadFile("../../docs/operate/" + name)
		y.check(err)
		for _, line := range regexp.MustCompile(`(?m)^( {3})?((?:ctl|managerd)\b[^#\n]*)`).FindAllStringSubmatch(string(page), -1) {
			// TestRunbooks in test/engines runs the numbered steps, and others there need volumes and images, which these workers lack.
			needsEngines := line[1] != "" || regexp.MustCompile(`^ctl (volume load|node df|node prune)`).MatchString(line[2])
			// A trial restore is no part of a bad day.
			y.used[strings.TrimSpace(line[2])] = needsEngines || strings.Contains(line[2], "--trial")
		}
	}
	var err error
	y.key, err = age.GenerateX25519Identity()
	y.check(err)
	y.check(os.WriteFile(filepath.Join(y.dir, "key.txt"), []byte(y.key.String()), 0o600))
	return y
}

func (y *year) check(err error) {
	y.t.Helper()
	if err != nil {
		y.t.Fatal(err)
	}
}

// args returns the arguments of a command of the page. values are pairs of a word in the command, and what it stands for.
func (y *year) args(command string, values ...string) []string {
	y.t.Helper()
	if _, ok := y.used[command]; !ok {
		y.t.Fatalf("the manual does not have the command %s", command)
	}
	y.used[command] = true
	values = append(values, "age1…", y.key.Recipient().String())
	for _, file := range []string{"key.txt", "prod.backup", "support.tar.gz"} {
		values = append(values, file, filepath.Join(y.dir, file))
	}
	return strings.Fields(strings.NewReplacer(values...).Replace(command))[1:]
}

// ctl runs a command of the page.
func (y *year) ctl(command string, values ...string) string {
	y.t.Helper()
	return must(y.t, y.Cluster, y.args(command, values...)...)
}

// offline runs a command of the page on the folder of a stopped manager.
func (y *year) offline(m *testcluster.Member, command string, more ...string) string {
	y.t.Helper()
	out := managerd(y.t, append(append(y.args(command), "--state-dir", m.StateDir), more...)...)
	y.t.Logf("$ %s\n%s", command, out)
	return out
}

func (y *year) contains(text string, want ...string) {
	y.t.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			y.t.Errorf("%q is missing in\n%s", w, text)
		}
	}
}

// add returns another manager, with metrics and backups, which does not run yet.
func (y *year) add() *testcluster.Member {
	m := y.Add()
	y.metrics[m] = testcluster.ReservePort(y.t)
	m.Args = []string{"--listen-metrics", y.metrics[m], "--backup-dir", y.t.TempDir(), "--backup-key", y.key.Recipient().String()}
	return m
}

// join lets two new workers join with the command that ctl prints. They run until the test ends.
func (y *year) join() {
	text := must(y.t, y.Cluster, "cluster", "token", "worker")
	command := regexp.MustCompile(`docker swarm join --token (\S+) (\S+)`).FindStringSubmatch(text)
	if command == nil {
		y.t.Fatalf("no command to join in\n%s", text)
	}
	var group errgroup.Group
	y.t.Cleanup(func() { y.check(group.Wait()) })
	y.workers = nil
	for i := range 2 {
		w, err := workers.Join(y.t.Context(), command[2], command[1], fmt.Sprint("127.1.0.", i+1))
		y.check(err)
		y.workers = append(y.workers, w)
		group.Go(func() error { return w.Run(y.t.Context()) })
	}
	y.containers(0)
}

// containers waits until all workers have a session, and at least n containers run.
func (y *year) containers(n int) {
	y.t.Helper()
	testcluster.Wait(y.t, "the containers", func(context.Context) error {
		running := 0
		for _, w := range y.workers {
			if w.Lost() > 0 {
				y.t.Fatalf("worker %s has removed %d containers", w.ID, w.Lost())
			}
			if running += w.Containers(api.TaskState_RUNNING); !w.Connected() {
				return errors.New("a worker has no session")
			}
		}
		if running < n {
			return fmt.Errorf("%d of %d run", running, n)
		}
		return nil
	})
}

// write creates a config, and remembers it if that is acknowledged.
func (y *year) write(ctx context.Context, c *client.Client) error {
	y.mu.Lock()
	y.writes++
	name := fmt.Sprint("c", y.writes)
	y.mu.Unlock()
	r, err := c.Control().CreateConfig(ctx, &api.CreateConfigRequest{Spec: &api.ConfigSpec{Annotations: api.Annotations{Name: name}, Data: []byte(name)}})
	if err == nil {
		y.mu.Lock()
		defer y.mu.Unlock()
		y.written[r.Config.ID] = name
	}
	return err
}

func (y *year) acknowledged() map[string]string {
	y.mu.Lock()
	defer y.mu.Unlock()
	return maps.Clone(y.written)
}

// load writes until the returned function is called.
func (y *year) load() (stop func()) {
	ctx, cancel := context.WithCancel(y.t.Context())
	c := y.Client()
	var group sync.WaitGroup
	group.Go(func() {
		for pace := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-pace {
			if err := y.write(ctx, c); err != nil && ctx.Err() == nil && !retriable(err) {
				y.t.Errorf("a write has failed: %v", err)
			}
		}
	})
	return func() {
		cancel()
		group.Wait()
	}
}
