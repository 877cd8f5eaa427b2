package engines

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// serve starts the manager without take-over, as its service does. It listens at the address that take-over has stored.
func (m *migration) serve() {
	m.process = m.at.Start("--state-dir", m.stateDir, "--listen-control-api", "unix://"+filepath.Join(m.dir, "control"))
}

// offline returns a command of the guide that runs managerd on the manager's machine.
func (m *migration) offline(command string) string {
	return fmt.Sprintf(`ip netns exec %s %s --state-dir %s --passphrase-file passphrase`, m.at.Namespace(), m.documented(command), m.stateDir)
}

// refused returns a command that succeeds if ctl exits with the code for a refusal. Its output is ctl's error.
func refused(command string) string { return `code=0; ` + command + ` 2>&1 || code=$?; test $code = 6` }

// TestAbortHandBack lets a hand-back fail after it has committed, and goes on with Holdfast.
func TestAbortHandBack(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	m := newMigration(t, defaultEngine())
	m.managerd("managerd take-over")
	m.says(leads)
	abort := m.documented("ctl cluster hand-back --abort") + " --yes"
	m.run([]step{{works, refused(abort), `not being handed back`}})
	m.run([]step{
		{fails, fmt.Sprintf(`ctl cluster token manager -q | ip netns exec %s managerd join --state-dir other `+
			`--listen-control-api unix://$PWD/other.sock %s:2377`, m.machines[2].Namespace(), m.machines[0].IP), `address of a Docker Engine`},
		{works, `ctl node ls -q | wc -l`, `^3$`},
	})

	// The engine stands still from before the commit until the manager is gone, so it never gets the state.
	ctl := m.startHandBack()
	m.says(logAnnouncing)
	m.engines[0].signal(syscall.SIGSTOP)
	m.says(logCommitted)
	m.end(syscall.SIGKILL)
	ctl.Signal(syscall.SIGKILL) //nolint:errcheck,gosec // it may have ended
	m.serve()
	m.says(leads)
	m.run([]step{
		{works, `ctl cluster status -o json`, `"handBack": "committed"`},
		{works, refused(`ctl service rm idle`), `--abort`},
		{works, refused(abort), `cannot verify that no engine has accepted`},
	})
	m.engines[0].signal(syscall.SIGCONT)
	m.run([]step{{soon, abort, `accepts writes again`}})
	m.unchanged()

	m.handBack()
	m.run([]step{{works, refused(abort), `these engines have accepted the hand-back`}})
	m.end(syscall.SIGTERM)
	m.managerd("managerd take-over")
	m.says("was handed back")
	m.unchanged()
}

// TestAbortOfflineHandBack kills a hand-back without running managers before the engines have the state, and goes on with Holdfast.
func TestAbortOfflineHandBack(t *testing.T) {
	testcluster.OnlyIfWide(t)
	t.Parallel()
	m := newMigration(t, defaultEngine())
	m.managerd("managerd take-over")
	m.says(leads)
	m.end(syscall.SIGTERM)
	m.managerd("managerd hand-back")
	// The directory is marked at least a second before the engines get the state.
	for marker := filepath.Join(m.stateDir, "handed-back"); !m.process.Exited(); time.Sleep(time.Millisecond) {
		if _, err := os.Stat(marker); err == nil {
			break
		}
	}
	m.end(syscall.SIGKILL)
	m.serve()
	m.says("managerd hand-back --abort")
	m.exits()
	m.managerd("managerd hand-back --abort")
	if code := m.exits(); code != 0 {
		t.Fatalf("the abort has failed:\n%s%s", m.process.Stdout(), m.process.Stderr())
	}
	m.serve()
	m.says(leads)
	m.unchanged()
}

// TestHandBackWithoutManager hands back the backup that the takeover has saved. The manager's directory knows nothing of that. The
// worker has never learned the manager's address, so it can reach the hand-back only through the manager engine.
func TestHandBackWithoutManager(t *testing.T) {
	testcluster.OnlyIfWide(t)
	t.Parallel()
	m := newMigration(t, defaultEngine())
	m.managerd("managerd take-over")
	m.says("Pausing")
	engine, worker := m.engines[0], m.engines[1]
	worker.signal(syscall.SIGSTOP)
	m.says(leads)
	m.run([]step{
		{soon, `docker service create --detach --no-resolve-image --name later --replicas 0 app:1`, anID},
		{soon, `docker events --since 0 --until 0s --filter type=service`, `later`},
	})
	m.end(syscall.SIGKILL)
	logged := len(engine.process.Stderr())
	worker.signal(syscall.SIGCONT)
	handBack := m.offline("managerd hand-back") + " swarm.backup"
	m.run([]step{
		{
			works, m.offline("managerd hand-back --dry-run"),
			`(?s)will be worker1.*must be able to reach the managers at ` + m.machines[0].IP + `:2377`,
		},
		{fails, handBack + ` --yes`, `--force`},
		{works, handBack + ` --force --dry-run`, `service later: it is missing from the state`},
		{fails, handBack + ` --force </dev/null`, `--yes`},
		{works, `ls`, `\nstate\nswarm.backup`},
	})
	// Until its first election, the engine still forwards sessions to the address of the manager that was killed.
	testcluster.Wait(t, "an election", func(context.Context) error {
		if !strings.Contains(engine.process.Stderr()[logged:], "is starting a new election") {
			return errors.New("the manager engine still follows its leader")
		}
		return nil
	})
	m.run([]step{
		{works, `on worker2 docker info --format '{{range .Swarm.RemoteManagers}}{{.Addr}} {{end}}'`, `^` + m.machines[0].IP + `:2377$`},
		{works, handBack + ` --force --yes`, handedBack + nothingMissed},
	})
	m.unchanged()

	m.serve()
	m.says(logCommitted)
	m.run([]step{
		{soon, `ctl cluster status -o json`, `"handBack": "found"`},
		{works, refused(`ctl service rm idle`), `handed back`},
	})
	m.unchanged()
	m.run([]step{
		{works, `ctl cluster hand-back --abort --force --yes`, `will be demoted.*worker1`},
		{works, `ctl service rm later`, `later`},
		{works, `ctl cluster status -o json`, `"handBack": ""`},
	})
	if log := m.process.Stderr(); strings.Count(log, logCommitted) != 1 {
		t.Errorf("the manager has stopped its writes again:\n%s", log)
	}
}
