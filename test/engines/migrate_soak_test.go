package engines

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"

	"holdfast/test/testcluster"
)

func onlyInSoak(t *testing.T) {
	t.Helper()
	testcluster.OnlyInSoak(t)
	t.Parallel()
}

// TestMigrateRichSwarm takes a swarm there and back whose services are in the states that two orchestrators may judge differently.
func TestMigrateRichSwarm(t *testing.T) {
	onlyInSoak(t)
	m := newMigration(t, defaultEngine(), defaultEngine(), defaultEngine())
	const service = `docker service create --detach --no-resolve-image --stop-signal KILL --name `
	const state = `docker service inspect --format '{{.UpdateStatus.State}}' `
	const current = `docker service ps --format '{{.CurrentState}}' `
	steps := []step{
		{works, `docker node update --label-add role=db worker2`, ``},
		{works, `docker network create --driver overlay --internal --subnet 172.30.0.0/24 --ip-range 172.30.0.128/25 own`, ``},
		{works, `docker network create --driver overlay --subnet 172.30.0.0/16 overlapping`, ``},
	}
	for _, flags := range []string{
		`published --publish 8080:80 --publish 81 --network own app:1`,
		`hosted --mode global --publish mode=host,published=8081,target=8080 app:1`,
		`labelled --constraint node.role==manager --constraint node.labels.role==db app:1`,
		`once --restart-condition none app:1 true`,
		`spent --restart-max-attempts 1 --restart-delay 1s app:1 false`,
		`delayed --restart-delay 24h app:1 true`,
		`large --reserve-memory 900G app:1`,
		`each --mode global-job app:1 true`,
		`paused --replicas 2 --restart-condition none --update-monitor 30s --update-delay 5s app:1`,
		`undone --update-failure-action rollback --update-monitor 30s --rollback-monitor 1s app:1`,
		`moved --update-monitor 1s app:1`,
	} {
		steps = append(steps, step{works, service + flags, ``})
	}
	m.run(append(steps, []step{
		{soon, current + `paused undone moved published labelled | cut -d' ' -f1 | sort -u`, `^Running$`},
		{works, `for s in paused undone; do docker service update --detach --entrypoint /missing $s; done`, ``},
		{works, `docker service update --detach --constraint-add node.platform.os==linux moved`, ``},
		{soon, state + `paused undone`, `^paused\nrollback_completed$`},
		{soon, current + `--filter desired-state=running undone`, `^Running[^\n]*$`},
		{soon, current + `spent`, `^Failed[^\n]*\nFailed[^\n]*$`},
		{soon, current + `delayed`, `^Ready`},
		{works, service + `alias --constraint node.platform.arch==amd64 app:1`, ``},
		{soon, current + `alias`, `^Pending`},
	}...))
	m.managerd("managerd take-over --dry-run")
	if m.says("--accept alias\n"); m.exits() == 0 {
		t.Error("the dry run ends without an error")
	}
	m.run([]step{{works, `docker service rm alias`, ``}})
	m.containers = m.started()
	m.underLoad("there", func() {
		m.managerd("managerd take-over")
		m.says(leads)
	})
	m.underLoad("back", m.handBack)
}

// TestMigrateWithThreeManagers does a dry run from another machine, takes over, adds two managers, and loses the first one. Then
// it hands the swarm back while one engine does not answer.
func TestMigrateWithThreeManagers(t *testing.T) {
	onlyInSoak(t)
	m := newMigration(t, defaultEngine(), defaultEngine(), defaultEngine())
	m.at = m.machines[4]
	remote := []string{m.machines[0].IP + ":2377", "--token", m.engines[0].must("swarm", "join-token", "-q", "manager")}
	m.managerd("managerd take-over --dry-run", remote...)
	if m.says("No container would stop or start"); m.exits() != 0 {
		t.Errorf("the dry run has failed: %s", m.process.Stderr())
	}
	m.run([]step{{works, `test ! -e state; docker node ls -q | wc -l`, `^4$`}})

	m.at = m.machines[0]
	var added []*testcluster.Process
	m.underLoad("there", func() {
		m.managerd("managerd take-over")
		m.says(leads)
		first := m.process
		join := strings.Fields(m.shell(`ctl cluster token manager | grep -o 'managerd --join-addr.*'`).Out)[1:]
		for i, name := range []string{"second", "third"} {
			m.process = m.machines[1+i].Start(append(join, "--state-dir", filepath.Join(m.dir, name),
				"--listen-control-api", "unix://"+filepath.Join(m.dir, name+".control"))...)
			m.says(leads)
			added = append(added, m.process)
		}
		m.run([]step{{soon, `ctl member ls | grep -c voter`, `^3$`}})
		m.process = first
		m.end(syscall.SIGKILL)
		m.write("sockets", "unix://"+filepath.Join(m.dir, "second.control"))
	})
	m.underLoad("back", func() {
		ctl := m.at.StartCtl("--socket", "unix://"+filepath.Join(m.dir, "second.control"), "cluster", "hand-back", "--yes")
		for !strings.Contains(added[0].Stderr()+added[1].Stderr(), logAnnouncing) {
			if time.Sleep(time.Millisecond); ctl.Exited() {
				t.Fatal(ctl.Stdout(), ctl.Stderr())
			}
		}
		m.engines[2].signal(syscall.SIGSTOP)
		code, err := ctl.WaitExit(within)
		m.engines[2].signal(syscall.SIGCONT)
		if code == 0 || err != nil || !strings.Contains(ctl.Stderr(), "worker3") {
			t.Errorf("without an engine, the hand-back ends with %d, %v: %s", code, err, ctl.Stderr())
		}
		m.handBack()
	})
}

// TestHandBackOfOwnCluster gives Docker a cluster that never was a swarm.
func TestHandBackOfOwnCluster(t *testing.T) {
	onlyInSoak(t)
	m := newMachines(t)
	m.run([]step{
		{works, `printf hidden | docker secret create key -; docker service update --detach --secret-add key idle`, `idle$`},
		{works, `ctl cluster hand-back --yes`, handedBack},
	})
	m.stopManagers()
	m.run([]step{
		{soon, `docker node ls --format '{{.Status}} {{.ManagerStatus}}' | sort`, `^Ready Leader\nReady Reachable\nReady Reachable$`},
		{soon, `docker service update --detach --replicas 1 --args later idle`, `^idle$`},
		{soon, `docker service logs --raw idle`, `^later hidden`},
		{works, sameTasks, `^$`},
	})
}

// TestMigrateWithIngress counts requests through the ingress network and a virtual IP while a swarm is taken over and handed back.
func TestMigrateWithIngress(t *testing.T) {
	if onlyInSoak(t); !needIPVS(t) {
		return
	}
	machines := testcluster.NewMachines(t, 3)
	m := &mesh{newSite(t, machines[:2]), machines[2]}
	dir := m.dir
	m.dir = m.engines[0].dir
	m.docker("swarm init --advertise-addr " + machines[0].IP)
	m.join(machines[0], m.engines[1:])
	m.docker("network create --driver overlay --attachable --opt encrypted back")
	m.create("web", "--replicas 2 --network back --publish 80:8080 --publish 80:8080/udp --env VERSION=v1 app:1 serve")
	m.settle("")
	outside, inside := m.fromOutside("tcp/80", "udp/80"), m.fromContainer("tcp/web:8080")
	outside.reaches("v1")
	inside.reaches("v1")
	loseNone := func(during string) {
		t.Helper()
		m.until("a task on the worker", func(context.Context) error { // so its session is back
			api := &engine{dir: m.dir}
			out, err := api.docker("service", "ps", "--format", "{{.CurrentState}}", during)
			if err != nil {
				_, err = api.docker("service", "create", "--detach", "--no-resolve-image", "--name", during,
					"--constraint", "node.role==worker", "app:1")
			}
			if !strings.HasPrefix(out, "Running") {
				return errors.Join(err, errors.New("it does not run"))
			}
			return nil
		})
		outside.loses(0, "v1", during)
		inside.loses(0, "v1", during)
	}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	socket := "unix://" + filepath.Join(dir, "control")
	managerd := m.client.Start("take-over", machines[0].IP+":2377", "--token", m.docker("swarm join-token -q manager"), "--yes",
		"--state-dir", filepath.Join(dir, "state"), "--listen-control-api", socket,
		"--backup", filepath.Join(dir, "backup"), "--backup-key", key.Recipient().String())
	m.until("the takeover", func(context.Context) error {
		if managerd.Exited() {
			t.Fatal(managerd.Stdout(), managerd.Stderr())
		}
		if !strings.Contains(managerd.Stdout(), leads) {
			return errors.New(managerd.Stdout())
		}
		return nil
	})
	loseNone("takeover")
	if r := m.client.Ctl("--socket", socket, "cluster", "hand-back", "--yes"); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	loseNone("hand-back")
}
