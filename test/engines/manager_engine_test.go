package engines

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// except leaves out the steps whose commands have one of some texts.
func except(steps []step, texts ...string) []step {
	return slices.DeleteFunc(slices.Clone(steps), func(s step) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(s.command, text) })
	})
}

// TestDockerWalkAtManagerEngine runs the steps of TestDockerWalk that concern objects at the socket of a manager engine.
func TestDockerWalkAtManagerEngine(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	for _, program := range []string{oldestEngine, defaultEngine()} {
		t.Run(program, func(t *testing.T) {
			if program != defaultEngine() {
				testcluster.OnlyIfWide(t)
			}
			t.Parallel()
			w := newWalk(t, "docker", 2)
			w.write("stack.yml", dockerStack)
			w.run(joins("worker4"))
			w.run(joins("worker5"))
			w.addEngine(1, w.managers.machines[0], program)
			w.socket = "worker1"
			w.run([]step{
				{works, `ctl node join-engine --manager; docker node update --availability drain worker1`, `worker1$`},
				{works, `docker node update --label-add zone=a worker4`, `^worker4$`},
				{works, `docker node ls`, `m1 Ready \w+ Reachable.*\* worker1 Ready Drain Leader.*worker4 Ready Active \d`},
			})
			w.run(dataSteps("secret", `^$`))
			w.run(dataSteps("config", `^"Data": "aGlkZGVu"$`))
			w.run(except(networkSteps, "prune"))
			w.run(serviceSteps)
			w.run(modeSteps)
			w.run(logSteps)
			w.run(except(eventSteps, "type=task", "cat events", "sort -u")) // an engine has no events of tasks, and has some of its own
			w.run(stackSteps)
			w.run(except(newerStackSteps, "stack rm", "running blog_web")) // that waits for ever on any stock engine's socket
		})
	}
}

// machines has three machines, each with a managerd and an engine.
type machines struct {
	*walk
	engines []*engine
}

// newMachines makes manager engines in each of the three ways. The second one is the oldest engine, unless the tests are short.
func newMachines(t *testing.T) *machines {
	t.Helper()
	w := newWalk(t, "docker", 0)
	m := &machines{walk: w}
	for i, machine := range w.managers.machines {
		program := defaultEngine()
		if i == 1 && !prereq.Short(t) {
			program = oldestEngine
		}
		m.engines = append(m.engines, w.addEngine(i+1, machine, program))
	}
	w.socket = "worker1"
	w.run([]step{
		{soon, `ctl node join-engine --manager`, `\w`},
		{works, `docker service ls --quiet`, `^$`},
		{works, `on worker2 $(ctl cluster token manager | grep -o 'docker swarm join.*')`, `joined a swarm as a manager`},
		{works, `on worker3 docker swarm join --listen-addr 0.0.0.0:2400 \
			--token $(docker swarm join-token -q worker) $(cat m1.ip):2377`, `as a worker`},
		{soon, `docker node ls`, `worker3 Ready`},
		{works, create + `--no-resolve-image --name agent --mode global app:1 agent`, `converged$`},
		{works, `docker service create --detach --no-resolve-image --name idle --replicas 0 app:1; tasks agent >before`, anID},
		{fails, `on worker3 docker service ls`, `not a swarm manager`},
		{fails, `docker node promote worker3`, `port 2377.*--listen-port`},
		{works, `ctl node promote --listen-port 2400 worker3`, `\w`},
	})
	m.serve()
	return m
}

// serve waits until each socket takes writes, and shows one node for each machine.
func (m *machines) serve() {
	m.t.Helper()
	for _, socket := range []string{"worker1", "worker2", "worker3", "m1"} {
		on := "on " + socket + " "
		m.run([]step{
			{soon, on + `docker service update --detach --label-add at=$RANDOM idle`, `^idle$`},
			{soon, on + `docker node ls --format '{{.Status}} {{.ManagerStatus}}' | sort`, `^Ready Leader\nReady Reachable\nReady Reachable$`},
			{soon, on + `docker node ps --filter desired-state=running --format '{{.Name}} {{.CurrentState}}' self`, `^agent\.\w+ Running[^\n]*$`},
		})
	}
}

const sameTasks = `tasks agent | diff before -`

// TestManagerEngines takes manager engines through the loss of the leader, a root rotation and a demotion. No container restarts.
func TestManagerEngines(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	m.run([]step{
		{works, `docker swarm update --task-history-limit 7; ctl cluster inspect`, `"controllers": true`},
		{works, `date +%s.%N >since`, `^$`},
	})
	m.managers.killLeader(func() {
		killed := time.Now()
		m.run([]step{{soon, `docker service update --detach --label-add after=death idle`, `^idle$`}})
		t.Logf("a write works again %v after the leader's death", time.Since(killed))
	})
	m.serve()
	m.run([]step{
		{works, `docker events --since $(cat since) --until $(date +%s.%N) --filter service=agent --filter type=service`, `^$`},
		{works, `docker swarm ca --rotate --quiet >&2; docker node ls --format '{{.TLSStatus}}'`, `^(Ready\n?){3}$`},
	})
	m.serve()
	m.run([]step{
		{works, `docker node demote worker2 worker3`, `demoted`},
		{soon, `on worker2 docker info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}'`, `^active false$`},
		{soon, `on worker3 docker info --format '{{.Swarm.LocalNodeState}} {{.Swarm.ControlAvailable}}'`, `^active false$`},
		{fails, `docker node demote worker1`, `last manager`},
		{soon, `docker node ls --filter role=worker --format '{{.Status}}'`, `^Ready\nReady$`},
		{works, sameTasks, `^$`},
	})
}

// TestManagerEnginesRestart stops all processes, and starts them in both orders, and then with autolock.
func TestManagerEnginesRestart(t *testing.T) {
	testcluster.OnlyIfWide(t)
	t.Parallel()
	m := newMachines(t)
	stopAll := func() {
		m.stopManagers()
		for _, e := range m.engines {
			e.stop(syscall.SIGTERM)
		}
	}
	startEngines := func() {
		for _, e := range m.engines {
			e.launch()
		}
		for _, e := range m.engines {
			e.await()
		}
	}
	for _, order := range [][]func(){{m.startManagers, startEngines}, {startEngines, m.startManagers}} {
		stopAll()
		order[0]()
		order[1]()
		m.serve()
	}

	m.run([]step{{works, `docker swarm update --autolock | grep -o 'SWMKEY.*' | tee key`, `^SWMKEY-1-\S+$`}})
	for _, e := range m.engines {
		m.run([]step{{soon, `cat ` + e.dir + `/data/swarm/certificates/swarm-node.key`, `ENCRYPTED`}})
	}
	// The managers lock themselves only once they have heard that the key was shown.
	m.run([]step{{soon, `cat $(sed 's|unix://||g; s|\.sock,\?|/data-keys.json |g' sockets) | grep -c '"locked": true'`, `^3$`}})
	stopAll()
	m.startManagers()
	startEngines()
	m.run([]step{
		{soon, `on m1 docker swarm unlock <key`, `^$`},
		{works, `for e in worker{1,2,3}; do on $e docker info --format '{{.Swarm.LocalNodeState}}'; done`, `^(locked\n?){3}$`},
	})
	for _, e := range m.engines {
		e.unlock(func() { m.run([]step{{works, `on ` + e.hostname() + ` docker swarm unlock <key`, `^$`}}) })
	}
	m.serve()
}
