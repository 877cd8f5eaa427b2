package engines

import (
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"holdfast/test/testcluster"
)

// migration is a stock swarm with some services, on its way to Holdfast and back. docker talks to its first manager, worker1.
type migration struct {
	*walk
	engines    []*engine
	machines   []*testcluster.Machine // those of the engines, and one more
	at         *testcluster.Machine   // where managerd runs
	stateDir   string
	process    *testcluster.Process
	containers string
	guide      string
}

// newMigration starts a swarm whose managers run the given programs, and a worker.
func newMigration(t *testing.T, programs ...string) *migration {
	t.Helper()
	machines := testcluster.NewMachines(t, len(programs)+2)
	w := &walk{t: t, socket: "worker1", dir: testcluster.ShortDir(t), seen: map[string]bool{}, managers: &managers{machines: machines}}
	guide, err := os.ReadFile("../../docs/swarm/migrate.md")
	if err != nil {
		t.Fatal(err)
	}
	m := &migration{walk: w, machines: machines, at: machines[0], stateDir: filepath.Join(w.dir, "state"), guide: string(guide)}
	w.link("docker", findClient(t, "docker"))
	w.write("sockets", "unix://"+filepath.Join(w.dir, "control"))
	w.write("passphrase", "a passphrase")
	for i, program := range append(programs, defaultEngine()) {
		m.engines = append(m.engines, w.addEngine(i+1, machines[i], program))
		on, role := fmt.Sprintf("on worker%d docker swarm ", i+1), "manager"
		if i == len(programs) {
			role = "worker"
		}
		command := on + "join --token $(docker swarm join-token -q " + role + ") " + machines[0].IP + ":2377"
		if i == 0 {
			command = on + "init"
		}
		w.run([]step{{works, command + " --advertise-addr " + machines[i].IP, ``}})
	}
	const service, job = create + `--no-resolve-image `, `docker service create --no-resolve-image `
	w.run([]step{
		{works, `printf hidden | docker secret create key -; docker network create --driver overlay --attachable back`, ``},
		{works, service + `--name web --mode global --network back --endpoint-mode dnsrr --secret key app:1 page`, `converged$`},
		{works, job + `--name done --mode replicated-job --replicas 2 app:1 true`, `complete$`},
		{works, job + `--detach --name busy --mode replicated-job app:1`, anID},
		{works, service + `--detach --name idle --replicas 0 --secret key app:1 later`, anID},
		{works, `docker run --detach --name client --network back app:1`, anID},
		{soon, `running busy`, `^/app$`},
		{soon, `docker exec client /app get http://web:8080`, `^page$`},
	})
	m.containers = m.started()
	return m
}

// started returns all containers that have ever run, but for those of the service idle, which may be removed at any moment.
func (m *migration) started() (all string) {
	m.t.Helper()
	for _, e := range m.engines {
		out, err := e.shell(`docker ps -a --format '{{.Names}}' | sed '/^idle/d' |
			xargs -r docker container inspect --format '{{.Name}} {{.Id}} {{.State.StartedAt}} {{.State.Running}}' | sed '/ 0001-/d' | sort`)
		if err != nil {
			m.t.Fatal(err)
		}
		all += out + "\n"
	}
	return all
}

// documented returns a command, which the guide must have.
func (m *migration) documented(command string) string {
	m.t.Helper()
	if !strings.Contains(m.guide, "\n"+command) {
		m.t.Errorf("docs/swarm/migrate.md does not have the command %s", command)
	}
	return command
}

// managerd starts a command of the guide, with the flags that a test needs.
func (m *migration) managerd(command string, more ...string) {
	m.t.Helper()
	args := append(strings.Fields(m.documented(command))[1:], "--state-dir", m.stateDir)
	if args[0] != "hand-back" {
		dir := m.engines[0].dir
		args = append(args, "--listen-control-api", "unix://"+filepath.Join(m.dir, "control"))
		args = append(args, "--engine-data-root", dir+"/data", "--engine-exec-root", dir+"/exec")
	}
	if args[0] != "follow" {
		args = append(args, "--yes", "--passphrase-file", filepath.Join(m.dir, "passphrase"))
	}
	if args[0] == "take-over" {
		args = append(args, "--backup", filepath.Join(m.dir, "swarm.backup"))
	}
	m.process = m.at.Start(append(args, more...)...)
}

// says waits until managerd has printed a text.
func (m *migration) says(text string) {
	m.t.Helper()
	for end := time.Now().Add(2 * within); ; time.Sleep(time.Millisecond) {
		exited := m.process.Exited()
		if strings.Contains(m.process.Stdout()+m.process.Stderr(), text) {
			return
		}
		if exited || time.Now().After(end) {
			m.t.Fatalf("managerd has not said %q:\n%s%s", text, m.process.Stdout(), m.process.Stderr())
		}
	}
}

func (m *migration) end(signal syscall.Signal) {
	m.t.Helper()
	if err := m.process.Signal(signal); err != nil && !m.process.Exited() {
		m.t.Fatal(err)
	}
	m.exits()
}

func (m *migration) exits() int {
	m.t.Helper()
	code, err := m.process.WaitExit(3 * within) // a hand-back may wait two minutes for a worker
	if err != nil {
		m.t.Fatal(err)
	}
	return code
}

// unchanged checks that whoever leads now runs a task with the secret on the worker, and has touched no other container.
func (m *migration) unchanged() {
	m.t.Helper()
	worker := fmt.Sprint("worker", len(m.engines))
	m.run([]step{
		{soon, `docker service update --detach --replicas 1 --constraint-add node.hostname==` + worker + ` idle`, `^idle$`},
		{soon, `on ` + worker + ` docker logs $(on ` + worker + ` docker ps -q --filter name=^idle)`, `^later hidden`},
		{works, `docker service update --detach --replicas 0 --constraint-rm node.hostname==` + worker + ` idle`, `^idle$`},
		{soon, `running idle`, `^$`},
		{soon, `docker node ls --format '{{.Status}}' | sort -u`, `^Ready$`},
	})
	if now := m.started(); now != m.containers {
		m.t.Errorf("the containers were\n%s\nand now are\n%s", m.containers, now)
	}
}

// load is what clients have noticed of a step.
type load struct {
	name    string
	pause   time.Duration // the longest time between two acknowledged writes
	slowest time.Duration // of the requests between containers, which need no manager
}

// checkPause fails if writes have waited for one of SwarmKit's timeouts: an election begins after ten seconds at the earliest. The limit
// grows with the slowest request, so that a busy machine does not decide.
func (l load) checkPause(t *testing.T) {
	t.Helper()
	const promised, idleRequest = 5 * time.Second, 250 * time.Millisecond
	if limit := time.Duration(float64(promised) * max(1, l.slowest.Seconds()/idleRequest.Seconds())); l.pause > limit {
		t.Errorf("%s: writes were paused for %v, want at most %v", l.name, l.pause, limit)
	}
}

// underLoad calls a function while a client writes through the first engine's socket, and a container sends requests to the others. No
// request may fail, and no acknowledged write may be lost.
func (m *migration) underLoad(name string, f func()) load {
	m.t.Helper()
	e := m.engines[0]
	client := &http.Client{Timeout: within, Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", e.dir+"/docker.sock")
	}}}
	ctx, stop := context.WithCancel(m.t.Context())
	var group sync.WaitGroup
	defer group.Wait()
	defer stop()
	var acknowledged []string
	requests, l := 0, load{name: name}
	group.Go(func() {
		for i, last := 0, time.Now(); ctx.Err() == nil; i++ {
			config := fmt.Sprint(name, i)
			body := fmt.Sprintf(`{"Name": %q, "Data": %q}`, config, base64.StdEncoding.EncodeToString([]byte(config)))
			r, err := client.Post("http://docker/configs/create", "application/json", strings.NewReader(body)) //nolint:noctx // it has a timeout
			if err == nil && r.Body.Close() == nil && r.StatusCode == http.StatusCreated {
				acknowledged, l.pause, last = append(acknowledged, config), max(l.pause, time.Since(last)), time.Now()
			}
			time.Sleep(20 * time.Millisecond)
		}
	})
	group.Go(func() {
		for ; ctx.Err() == nil; requests++ {
			began := time.Now()
			if out, err := e.docker("exec", "client", "/app", "get", "http://web:8080"); out != "page" {
				m.t.Errorf("%s: a request has got %q, %v", name, out, err)
			}
			l.slowest = max(l.slowest, time.Since(began))
			time.Sleep(100 * time.Millisecond)
		}
	})
	f()
	m.unchanged()
	stop()
	group.Wait()
	stored := strings.Fields(e.must("config", "ls", "--format", "{{.Name}}"))
	if lost := slices.DeleteFunc(slices.Clone(acknowledged), func(c string) bool { return slices.Contains(stored, c) }); len(lost) > 0 {
		m.t.Errorf("%s: acknowledged writes are lost: %v", name, lost)
	}
	m.t.Logf("%s: %d writes with a pause of %v, and %d requests of at most %v", name, len(acknowledged), l.pause, requests, l.slowest)
	if len(acknowledged) == 0 {
		m.t.Error("no write was acknowledged")
	}
	return l
}
