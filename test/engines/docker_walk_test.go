package engines

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// outcome is what is expected of a step.
type outcome string

const (
	works  outcome = "works"      // exit code 0, and the output matches
	fails  outcome = "fails"      // exit code 1, and the error output matches
	soon   outcome = "soon works" // it is repeated until it works
	starts outcome = "goes on"    // it runs until the end of the test; later steps look at what it has done
)

// step is a shell command. Its output is matched without the white space around it, and with one blank for several.
type step struct {
	outcome outcome
	command string
	want    string // a regular expression in which . matches line ends, too
}

// prelude is what the steps can use. docker talks to the follower m1, which has no engine behind it; after "on NAME" to another manager or an
// engine, and after "as PERSON" to m1 over TLS. tasks lists the IDs of a service's tasks, and running the commands of its containers.
const prelude = `set -eo pipefail
unset "${!DOCKER_@}"
export PATH=$PWD:$PATH DOCKER_CONFIG=$PWD/config DOCKER_HOST=unix://$PWD/$socket.sock CTL_SOCKET=$(cat sockets)
docker() { timeout 50 docker "$@"; }
on() { DOCKER_HOST=unix://$PWD/$1.sock "${@:2}"; }
as() { DOCKER_HOST=tcp://$(cat m1.ip):2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=$PWD/$1 "${@:2}"; }
tasks() { docker service ps --quiet --no-trunc --filter desired-state=running "$1" | sort; }
running() { for w in worker*.sock; do on "${w%.sock}" docker ps --no-trunc --filter "name=^$1\." --format '{{.Command}}'; done | tr -d '"'; }
`

// walk runs steps against the managers m0, m1 and m2, and the engines worker4, worker5 and so on. worker4 is behind m2.
type walk struct {
	t        *testing.T
	dir      string
	managers *managers
	added    []*engine
	socket   string          // name of the socket that docker talks to by default
	seen     map[string]bool // such as "node ls works"
}

// newWalk starts the managers, and engines that have the images app:1 and app:2 and have not joined.
func newWalk(t *testing.T, cli string, workers int) *walk {
	t.Helper()
	w := &walk{t: t, socket: "m1", dir: testcluster.ShortDir(t), seen: map[string]bool{}}
	machines := testcluster.NewMachines(t, 3+workers)
	w.link("docker", findClient(t, cli))
	socket := func(name string) string { return "unix://" + filepath.Join(w.dir, name+".sock") }
	flags := map[int][]string{
		1: {"--listen-docker-api", socket("m1"), "--listen-docker-api", "tcp://" + machines[1].IP + ":2376"},
		2: {"--listen-docker-api", socket("m2"), "--docker-engine", socket("worker4")},
	}
	for i, machine := range machines[3:] {
		w.addEngine(4+i, machine, defaultEngine())
	}
	w.managers = newManagersWith(t, machines[:3], flags)
	w.write("sockets", strings.Join(w.managers.sockets, ","))
	w.write("m1.ip", machines[1].IP)
	w.run([]step{{soon, `docker info --format '{{.Swarm.LocalNodeState}} {{.Swarm.Managers}}'`, `^active 3$`}})
	return w
}

// addEngine starts the engine workerN, with the images app:1 and app:2.
func (w *walk) addEngine(n int, machine *testcluster.Machine, program string) *engine {
	w.t.Helper()
	e := newEngineOf(w.t, machine, program)
	image := e.image()
	e.must("tag", image, "app:1")
	e.must("tag", image, "app:2")
	w.link(fmt.Sprintf("worker%d.sock", n), filepath.Join(e.dir, "docker.sock"))
	w.added = append(w.added, e)
	return e
}

// findClient returns the path of a program that the test needs.
func findClient(t *testing.T, name string) string {
	t.Helper()
	return prereq.Program(t, name, "make test-full unpacks it where there are apt-get and micromamba")
}

func (w *walk) link(name, target string) {
	w.t.Helper()
	if err := os.Symlink(target, filepath.Join(w.dir, name)); err != nil {
		w.t.Fatal(err)
	}
}

func (w *walk) write(name, text string) {
	w.t.Helper()
	if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
}

func (w *walk) script(command string) string { return "socket=" + w.socket + "\n" + prelude + command }

func (w *walk) shell(command string) testcluster.Result {
	w.t.Helper()
	return w.managers.machines[0].Shell(w.dir, w.script(command))
}

var (
	blanks     = regexp.MustCompile(`[ \t]+`)
	subcommand = regexp.MustCompile(`\bdocker ([a-z]+ [a-z-]+)`)
	helpLine   = regexp.MustCompile(`(?m)^  ([a-z][a-z-]*)  +[A-Z]`)
)

// run goes on after a step that went wrong, unless it has waited in vain. A step counts for the first docker command in it.
func (w *walk) run(steps []step) {
	w.t.Helper()
	for _, s := range steps {
		switch s.outcome {
		case starts:
			testcluster.StartProgram(w.t, "ip", s.command, "netns", "exec", w.managers.machines[0].Namespace(),
				"bash", "-c", `cd "$1"; `+w.script(s.command), "bash", w.dir)
		case soon:
			testcluster.Wait(w.t, "a step", func(context.Context) error { return w.try(s) })
		default:
			if err := w.try(s); err != nil {
				w.t.Error(err)
				w.logTasks()
				w.logEngines()
			}
		}
		if m := subcommand.FindStringSubmatch(s.command); m != nil {
			w.seen[m[1]+" "+string(s.outcome)] = true
		}
	}
}

func (w *walk) try(s step) error {
	w.t.Helper()
	r := w.shell(s.command)
	code, text := 0, r.Out
	if s.outcome == fails {
		code, text = 1, r.Err
	}
	if r.Code != code || !regexp.MustCompile("(?s)"+s.want).MatchString(blanks.ReplaceAllString(strings.TrimSpace(text), " ")) {
		const shown = 1000 // commands that wait repeat themselves
		return fmt.Errorf("$ %s\nwant exit code %d and `%s`, got %d and\n%s%s", s.command, code, s.want, r.Code, r.Out[max(0, len(r.Out)-shown):], r.Err)
	}
	return nil
}

// restartManagers ends all managers before it starts any, so that none can unlock another.
func (w *walk) restartManagers() {
	w.t.Helper()
	w.stopManagers()
	w.startManagers()
}

func (w *walk) stopManagers() {
	w.t.Helper()
	for _, p := range w.managers.processes {
		if err := p.Signal(syscall.SIGTERM); err != nil {
			w.t.Fatal(err)
		}
		if code, err := p.WaitExit(within); code != 0 || err != nil {
			w.t.Fatalf("a manager ends with %d, %v", code, err)
		}
	}
}

func (w *walk) startManagers() {
	m := w.managers
	for i, machine := range m.machines {
		m.processes[i] = machine.Start(m.flags[i]...)
	}
}

// checkComplete checks that the walk has seen each subcommand that the CLI's help lists both work and fail.
func (w *walk) checkComplete() {
	w.t.Helper()
	never := map[string]bool{"swarm init works": true}
	n := 0
	for _, noun := range []string{"swarm", "node", "service", "stack", "secret", "config", "network"} {
		for _, m := range helpLine.FindAllStringSubmatch(w.shell("docker "+noun+" --help").Out, -1) {
			n++
			for _, o := range []outcome{works, fails} {
				if what := fmt.Sprint(noun, " ", m[1], " ", o); !w.seen[what] && !never[what] {
					w.t.Errorf("there is no step in which docker %s", what)
				}
			}
		}
	}
	w.t.Logf("the help lists %d subcommands", n)
	if n < 44 {
		w.t.Error("CLI 20.10 has 44, and later ones have more")
	}
}

// logTasks logs what the tasks wait for, which the CLI's progress does not say.
func (w *walk) logTasks() {
	w.t.Helper()
	if len(w.managers.sockets) == 0 { // in a stock swarm, ctl would fall back on the default socket, which is the host's
		return
	}
	tasks := w.shell(`ctl --timeout 5s task ls`)
	w.t.Logf("the tasks are\n%s%s", tasks.Out, tasks.Err)
}

// logEngines logs what the engines have said lately, and where their tasks wait. The walk goes on, so the end of their logs shows neither.
func (w *walk) logEngines() {
	w.t.Helper()
	for _, e := range w.added {
		lines := strings.Split(e.process.Stderr(), "\n")
		w.t.Logf("the log of the engine at %s ends with\n%s", e.machine.IP, strings.Join(lines[max(0, len(lines)-30):], "\n"))

		stacks, err := e.shell(`curl -sS -m 10 --unix-socket ` + e.dir + `/docker.sock 'http://localhost/debug/pprof/goroutine?debug=1'`)
		if err != nil {
			w.t.Log(err)
		}
		for stack := range strings.SplitSeq(stacks, "\n\n") {
			if strings.Contains(stack, "/executor/container.") {
				w.t.Log(stack)
			}
		}
	}
}
