package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestRestoredManager restores a backup at the address of the manager that was lost. The engine finds it, keeps the containers that the backup has, and
// removes the one that was started later.
func TestRestoredManager(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	machines := testcluster.NewMachines(t, 2)
	e := newEngine(t, machines[1])
	m := newManagers(t, machines[:1])
	image, dir := e.image(), testcluster.ShortDir(t)
	e.must("swarm", "join", "--token", strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q")), machines[0].IP+":2377")
	m.ctl("service", "create", "--name", "web", "--replicas", "2", image, "first")
	containers := func(want int) []string {
		t.Helper()
		var all []string
		testcluster.Wait(t, fmt.Sprintf("%d containers", want), func(context.Context) error {
			if all = strings.Fields(e.containers()); len(all) != want {
				return fmt.Errorf("there are %d", len(all))
			}
			return nil
		})
		slices.Sort(all)
		return all
	}
	before := containers(2)

	passphrase, file := filepath.Join(dir, "passphrase"), filepath.Join(dir, "backup")
	if err := os.WriteFile(passphrase, []byte("correct horse"), 0o600); err != nil {
		t.Fatal(err)
	}
	m.ctl("cluster", "snapshot", "save", "--passphrase-file", passphrase, file)
	m.ctl("service", "scale", "web=3")
	containers(3)
	if err := m.processes[0].Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if _, err := m.processes[0].WaitExit(within); err != nil {
		t.Fatal(err)
	}

	state := filepath.Join(dir, "restored")
	restore := machines[0].Start("restore", "--yes", "--state-dir", state, "--passphrase-file", passphrase, file)
	if code, err := restore.WaitExit(within); code != 0 || err != nil {
		t.Fatalf("restore: exit code %d, %v\n%s", code, err, restore.Stderr())
	}
	t.Log("\n" + restore.Stdout())
	machines[0].Start("--state-dir", state, "--listen-control-api", m.sockets[0], "--hostname", "restored")
	if after := containers(2); !slices.Equal(after, before) {
		t.Errorf("the containers are %v, and were %v", after, before)
	}
	testcluster.Wait(t, "both tasks to run", func(context.Context) error {
		if out := m.ctl("service", "ls"); !strings.Contains(out, "2/2") {
			return fmt.Errorf("%s", out)
		}
		return nil
	})
	m.ctl("service", "scale", "web=3")
	containers(3)
	t.Log("\n" + m.ctl("service", "ls") + m.ctl("node", "ls") + m.ctl("member", "ls") + m.ctl("service", "history", "web"))
}
