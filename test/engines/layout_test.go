package engines

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/test/testcluster"
)

// layout is a cluster as an operator has set it up. Each of its hosts has a label, and a task that needs that label.
type layout struct {
	t        *testing.T
	home     string
	managers []*host // with a manager engine each
	workers  []*host
	spare    []*testcluster.Machine

	port       string // of the managers
	unlockKey  string
	handedBack bool
}

// newLayout starts the engines of a layout, which are in no swarm yet.
func newLayout(t *testing.T, managers, workers int) *layout {
	t.Helper()
	const spare = 2
	l := &layout{t: t, home: testcluster.ShortDir(t), spare: testcluster.NewMachines(t, managers+workers+spare), port: "2377"}
	for range managers {
		l.managers = append(l.managers, l.newHost())
	}
	for range workers {
		l.workers = append(l.workers, l.newHost())
	}
	return l
}

func (l *layout) newHost() *host {
	l.t.Helper()
	h := newHost(l.t, l.spare[0], l.home)
	l.spare = l.spare[1:]
	return h
}

func (l *layout) hosts() []*host { return slices.Concat(l.managers, l.workers) }

func oneMachine(t *testing.T) *layout    { return newLayout(t, 1, 0).install("managerd init") }
func threeMachines(t *testing.T) *layout { return newLayout(t, 3, 1).install("managerd init") }

// install creates a cluster with the commands that managerd and ctl print.
func (l *layout) install(create string) *layout {
	l.t.Helper()
	first := l.managers[0]
	printed := first.run(create)
	first.run(advice(l.t, printed, "systemctl"))
	l.addManagers(printed)
	for _, w := range l.workers {
		w.run(advice(l.t, first.run("ctl cluster token worker"), "docker swarm join"))
	}
	l.deploy()
	return l
}

// addManagers lets the managers of all machines but the first join, with the commands in a text.
func (l *layout) addManagers(printed string) {
	l.t.Helper()
	for _, m := range l.managers[1:] {
		m.run(advice(l.t, printed, "echo"))
	}
}

// swarm creates a stock swarm.
func (l *layout) swarm() *layout {
	l.t.Helper()
	first := l.managers[0]
	first.run("docker swarm init --advertise-addr " + first.ip)
	for role, hosts := range map[string][]*host{"manager": l.managers[1:], "worker": l.workers} {
		for _, h := range hosts {
			h.run(advice(l.t, first.run("docker swarm join-token "+role), "docker swarm join"))
		}
	}
	l.deploy()
	return l
}

const takeOver = "managerd take-over --yes --passphrase-file <(echo phrase)"

// takeOver takes the swarm over on the first machine, and returns what that has printed.
func (l *layout) takeOver() string {
	l.t.Helper()
	first := l.managers[0]
	first.manager, l.port = first.spawn("exec "+takeOver), "2378"
	first.says("managerd: ready")
	return first.manager.Stdout()
}

// takenOver follows all advice of a takeover, but for the hand-back.
func takenOver(t *testing.T) *layout {
	t.Helper()
	l := newLayout(t, 3, 1).swarm()
	first, printed := l.managers[0], l.takeOver()
	first.run(advice(t, printed, "ctl node ls"))
	first.stopManager()
	first.run(advice(t, printed, "systemctl"))
	l.addManagers(first.run(advice(t, printed, "ctl cluster token")))
	rotate, save, _ := strings.Cut(advice(t, printed, "ctl cluster ca"), "\n")
	first.run(rotate)
	first.run(save, "phrase", "phrase")
	return l
}

// advice returns the first block of indented commands in a program's output that begins with a text.
func advice(t *testing.T, printed, first string) string {
	t.Helper()
	for _, block := range regexp.MustCompile(`(?m)(^    .*\n)+`).FindAllString(printed, -1) {
		if strings.HasPrefix(strings.TrimSpace(block), first) {
			return block
		}
	}
	t.Fatalf("no commands begin with %q in\n%s", first, printed)
	return ""
}

// deploy creates the service. Its updates are start-first, so that no engine removes the overlay network while it creates it again.
func (l *layout) deploy() {
	l.t.Helper()
	for _, h := range l.hosts() {
		l.managers[0].prints("docker node update --label-add kept=yes "+h.node()+" >/dev/null", "")
	}
	l.managers[0].run(`docker network create --driver overlay back
		docker service create -d --no-resolve-image --name web --mode global --constraint node.labels.kept==yes --network back ` +
		`--endpoint-mode dnsrr --stop-signal KILL --restart-delay 1s --update-parallelism 0 --update-order start-first ` +
		`--container-label v=1 app:1 page`)
	l.runs(1)
}

// runs waits until each host runs one task, which has a version.
func (l *layout) runs(version int) {
	l.t.Helper()
	for _, h := range l.hosts() {
		h.prints(`docker ps --format '{{.Label "v"}}'`, fmt.Sprint(version))
	}
}

// containers returns the containers of all hosts.
func (l *layout) containers() (all string) {
	for _, h := range l.hosts() {
		all += h.containers() + "\n"
	}
	return all
}

// allReady waits until the cluster has one ready node for each host, and no other engine.
func (l *layout) allReady() {
	l.t.Helper()
	want := strings.TrimSpace(strings.Repeat("Ready ", len(l.hosts())))
	for _, m := range l.managers {
		m.prints(`docker node ls --format '{{if .EngineVersion}}{{.Status}}{{end}}' | xargs`, want)
	}
}

// shutDown stops everything on all hosts.
func (l *layout) shutDown() {
	l.t.Helper()
	for _, h := range l.hosts() {
		h.stopped = true
		h.signal(syscall.SIGTERM)
	}
	for _, h := range l.hosts() {
		if _, err := h.process.WaitExit(within); err != nil {
			l.t.Fatal(err)
		}
	}
	for _, h := range l.hosts() {
		h.stopManager()
	}
}

// boot starts the engines and the enabled managers at the same time.
func (l *layout) boot() {
	l.t.Helper()
	for _, h := range l.hosts() {
		if h.launch(); h.enabled {
			h.run("systemctl start --no-block holdfast")
		}
	}
	for _, h := range l.hosts() {
		h.await()
	}
}

// stillWorks restarts all machines, updates the service, sends a request between two hosts, and lets a node join.
func (l *layout) stillWorks() {
	l.t.Helper()
	defer l.describeFailure()
	l.allReady()
	l.shutDown()
	l.boot()
	if l.unlockKey != "" {
		l.unlock()
	}
	l.allReady()
	l.runs(1)
	first, joiner, token := l.managers[0], l.newHost(), "ctl cluster token worker"
	if l.handedBack {
		token = "docker swarm join-token worker"
	} else {
		first.prints("ctl member ls -o json | grep -c '\"reachable\": *true'", fmt.Sprint(l.voters()))
	}
	joiner.run(advice(l.t, first.run(token), "docker swarm join"))
	l.workers = append(l.workers, joiner)
	first.prints("docker node update --label-add kept=yes "+joiner.node()+" >/dev/null", "")
	first.prints("docker service update -d --no-resolve-image --container-label-add v=2 web", "web")
	l.runs(2)
	for _, h := range l.hosts() {
		joiner.prints("docker exec $(docker ps -q) /app get http://"+h.must("ps", "--format", "{{.Names}}")+":8080", "page")
	}
}

// describeFailure logs the nodes and the tasks if the test has failed.
func (l *layout) describeFailure() {
	if l.t.Failed() {
		l.t.Log(l.managers[0].try("docker node ls; docker service ps --no-trunc web"))
		for _, h := range l.hosts() {
			l.t.Log(h.try("hostname; docker ps --all; ip -brief link"))
		}
	}
}

// voters returns the number of hosts that run a manager.
func (l *layout) voters() (n int) {
	for _, h := range l.hosts() {
		if h.enabled {
			n++
		}
	}
	return n
}
