package engines

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"holdfast/test/testcluster"
)

const leads, handedBack = "managerd: ready", "Docker now manages the swarm"

// nothingMissed matches the rest of the output of a hand-back that has reached all workers.
const nothingMissed = `[^\n]*\s+systemctl disable --now holdfast$`

// These are parts of what the leader logs at the steps of a hand-back.
const (
	logAnnouncing = "hand-back: sending the addresses"
	logCommitted  = "the cluster was handed back to Docker"
	logAccepted   = "hand-back: the manager engines have accepted the state"
)

func (m *migration) handBack() {
	m.t.Helper()
	m.run([]step{{works, m.documented("ctl cluster hand-back") + " --yes", handedBack}})
}

func (m *migration) startHandBack() *testcluster.Process {
	return m.at.StartCtl("--socket", "unix://"+filepath.Join(m.dir, "control"), "cluster", "hand-back", "--yes")
}

// TestMigrate does what docs/swarm/migrate.md says, with a swarm of three managers and a worker, under writes and requests.
func TestMigrate(t *testing.T) {
	t.Parallel()
	m := newMigration(t, defaultEngine(), defaultEngine(), defaultEngine())
	m.managerd("managerd follow")
	m.run([]step{
		{soon, `ctl service ls`, `idle`},
		{works, `docker service update --detach --label-add followed=yes web; docker node ls -q | wc -l`, `^web\n4$`},
		{soon, m.documented("ctl service history web") + ` -o json`, `followed`},
		{works, `docker swarm join-token -q worker >token`, `^$`},
	})
	follower := m.process
	m.managerd("managerd take-over --dry-run")
	if m.says("No container would stop or start"); m.exits() != 0 {
		t.Errorf("the dry run has failed: %s", m.process.Stderr())
	}
	m.process = follower
	m.end(syscall.SIGINT)

	m.underLoad("there", func() {
		m.managerd("managerd take-over")
		m.says(leads)
	}).checkPause(t)
	m.run([]step{
		{works, `ctl service history web -o json`, `followed`},
		{works, `managerd export-swarm --passphrase-file passphrase swarm.backup exported`, `4 services`},
		{works, `ctl cluster token -q worker | cmp - token`, `^$`},
		{works, `docker node ls --format '{{.Hostname}} {{.ManagerStatus}}'`, `^worker1 Leader\nworker2 Reachable\nworker3 Reachable\nworker4$`},
		{works, m.documented("ctl cluster token manager"), `managerd --join-addr`},
		{works, m.documented("ctl cluster hand-back --dry-run"), `will be worker1, worker2, worker3`},
	})
	m.issueScoped()
	m.refusesScoped(m.machines[:3])
	m.underLoad("back", m.handBack).checkPause(t)
	if r := m.shell(`ctl service rm web`); r.Code == 0 || !strings.Contains(r.Err, "handed back") {
		t.Errorf("a write after the hand-back: %+v", r)
	}
	m.end(syscall.SIGTERM)
	m.unchanged()
	m.refusesScoped(m.machines[:3])
}

// TestMigrateTwice takes a locked swarm of one old manager there and back twice, from another machine and with a state above 4 MiB. It goes
// back from a directory, and from a backup.
func TestMigrateTwice(t *testing.T) {
	onlyInSoak(t)
	m := newMigration(t, oldestEngine)
	m.at = m.machines[2]
	m.run([]step{
		{works, `for i in {1..12}; do head -c 400000 /dev/urandom | docker config create big$i -; done`, ``},
		{works, `docker swarm update --autolock | grep -o 'SWMKEY.*' >key`, `^$`},
	})
	takeOver := func() {
		m.managerd("managerd take-over", m.machines[0].IP+":2377", "--token", m.engines[0].must("swarm", "join-token", "-q", "manager"))
		m.says(leads)
	}
	m.underLoad("first", takeOver)
	m.end(syscall.SIGKILL)
	command := fmt.Sprintf(`ip netns exec %s %s --yes --state-dir %s`, m.at.Namespace(), m.documented("managerd hand-back"), m.stateDir)
	m.run([]step{{fails, command + ` </dev/null`, `key`}})
	m.underLoad("second", func() { m.run([]step{{works, command + ` <key`, handedBack + nothingMissed}}) })

	old := m.stateDir
	m.stateDir += "2"
	m.underLoad("third", takeOver)
	save := `ctl cluster snapshot save --passphrase-file passphrase `
	m.run([]step{
		{works, save + `early`, ``},
		{works, `docker service update --detach --label-add a=b idle; sleep 1`, ``},
		{works, save + `late`, ``},
	})
	m.end(syscall.SIGKILL)
	m.managerd("managerd hand-back", filepath.Join(m.dir, "early"))
	m.says("--force")
	m.underLoad("fourth", func() {
		m.managerd("managerd hand-back", filepath.Join(m.dir, "late"))
		m.says(handedBack)
	})

	// The directory of the first takeover does not start, and leaves the swarm alone.
	m.stateDir = old
	m.managerd("managerd take-over")
	m.says("was handed back")
	m.unchanged()
	m.run([]step{{works, `docker service inspect --format '{{.Spec.Labels.a}}' idle`, `^b$`}})
}

// TestMigrateKilled kills managerd at each step of a takeover and of a hand-back, in a swarm of five mixed managers.
func TestMigrateKilled(t *testing.T) {
	onlyInSoak(t)
	m := newMigration(t, defaultEngine(), oldestEngine, defaultEngine(), oldestEngine, defaultEngine())
	m.underLoad("there", func() {
		for _, step := range []string{"Saving", "Pausing", "Converting the state", "Converting the swarm's managers", "Starting"} {
			if step == "Starting" && m.shell(`test -e state/took-over -o -e state/taken-over`).Code == 0 {
				break // the last kill came too late
			}
			m.managerd("managerd take-over")
			m.says(step)
			m.end(syscall.SIGKILL)
		}
		m.managerd("managerd take-over")
		m.says(leads)
	})
	m.underLoad("back", func() {
		for _, step := range []string{logAnnouncing, logCommitted, logAccepted} {
			ctl := m.startHandBack()
			m.says(step)
			m.end(syscall.SIGKILL)
			ctl.Signal(syscall.SIGKILL) //nolint:errcheck,gosec // it may have ended
			m.serve()
			m.says(leads)
		}
		m.handBack()
	})
}
