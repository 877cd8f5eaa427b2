package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// newcomer is an ordinary user with an empty home directory, who has the programs in bin. If the tests run as root, it is the user nobody.
type newcomer struct {
	t    *testing.T
	home string
}

func newNewcomer(t *testing.T, programs ...string) newcomer {
	t.Helper()
	u := newcomer{t: t, home: testcluster.ShortDir(t)}
	for _, path := range append(programs, testcluster.Binaries(t)+"/managerd", testcluster.Binaries(t)+"/ctl") {
		shell(t, u.home, "mkdir -p bin; cp '"+path+"' bin/")
	}
	shell(t, u.home, "if ((EUID == 0)); then chown -R 65534:65534 .; fi")
	return u
}

// start runs a script in the home directory. Where root can arrange that, the script has no network but a loopback of its own.
func (u newcomer) start(script string) *testcluster.Process {
	u.t.Helper()
	var command []string
	if os.Geteuid() == 0 {
		if exec.CommandContext(u.t.Context(), "unshare", "--net", "ip", "link", "set", "lo", "up").Run() == nil {
			command = []string{"unshare", "--net", "sh", "-c", `ip link set lo up; exec "$@"`, "sh"}
		}
		command = append(command, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=keep")
	}
	command = append(command, "env", "-i", "-C", u.home, "HOME="+u.home, "PATH="+u.home+"/bin:/usr/bin:/bin",
		"MANAGERD_PLUGIN_ENGINE=unix:///nonexistent", "CTL_RESOLVE_IMAGE=never", "bash", "-ec", script)
	return testcluster.StartProgram(u.t, command[0], script, command[1:]...)
}

// run runs a script, and checks its exit code and a pattern in its output.
func (u newcomer) run(script string, code int, pattern string) {
	u.t.Helper()
	p := u.start(script)
	u.wantExit(p, code)
	if out := p.Stdout() + p.Stderr(); !regexp.MustCompile(pattern).MatchString(out) {
		u.t.Fatalf("the output of %s does not match %s:\n%s", script, pattern, out)
	}
}

func (u newcomer) wantExit(p *testcluster.Process, want int) {
	u.t.Helper()
	if code, err := p.WaitExit(patience); code != want || err != nil {
		u.t.Fatalf("got the exit code %d, want %d: %v", code, want, err)
	}
}

// awaitOutput waits until a process has printed a pattern, and returns the pattern's submatches.
func (u newcomer) awaitOutput(p *testcluster.Process, pattern string) (found []string) {
	u.t.Helper()
	testcluster.Wait(u.t, pattern, func(context.Context) error {
		hasExited := p.Exited()
		found = regexp.MustCompile(pattern).FindStringSubmatch(p.Stdout())
		if found == nil && !hasExited {
			return errors.New("it is not in the output")
		}
		return nil
	})
	if found == nil {
		u.t.Fatalf("the process has ended without printing %s", pattern)
	}
	return found
}

func (u newcomer) startDev(command string) *testcluster.Process {
	u.t.Helper()
	dev := u.start("exec " + command)
	u.awaitOutput(dev, "Press Ctrl-C")
	return dev
}

// stopDev sends a signal to managerd dev, and waits until all managers have ended whose PIDs it has printed.
func (u newcomer) stopDev(dev *testcluster.Process, signal syscall.Signal, code int) {
	u.t.Helper()
	pids := regexp.MustCompile(`(?:m\d +|PID )(\d+)`).FindAllStringSubmatch(dev.Stdout(), -1)
	if err := dev.Signal(signal); err != nil || len(pids) == 0 {
		u.t.Fatalf("the PIDs are %q: %v", pids, err)
	}
	u.wantExit(dev, code)

	testcluster.Wait(u.t, "the end of the managers", func(context.Context) error {
		for _, pid := range pids {
			// An orphan stays a zombie if nothing on this machine reaps it.
			status, err := os.ReadFile("/proc/" + pid[1] + "/status")
			isZombie := strings.Contains(string(status), "zombie") && strings.Contains(string(status), "Threads:\t1\n")
			if !errors.Is(err, fs.ErrNotExist) && !isZombie {
				return fmt.Errorf("the process %s is still running", pid[1])
			}
		}
		return nil
	})
}

// TestFailover kills the leader of a local cluster while a watch is open. make test runs it.
func TestFailover(t *testing.T) {
	t.Parallel()
	u := newNewcomer(t)
	dev := u.startDev("managerd dev --managers 3")
	u.run("ctl member ls", 0, `(?s)(voter.*){3}`)
	watch := u.start("exec ctl watch --initial configs")
	u.run("echo data | ctl config create before -", 0, "")
	u.awaitOutput(watch, "before")

	leader := u.awaitOutput(dev, `(m\d) +(\d+) +127\.0\.0\.1:\d+ +leader`)
	u.run("kill -9 "+leader[2]+"; echo data | ctl config create after -", 0, "")
	u.awaitOutput(watch, "after")
	u.awaitOutput(dev, `m\d is the leader now`)
	u.awaitOutput(dev, leader[1]+" is back")

	u.run("ctl --socket unix://$HOME/.local/state/holdfast/dev-cluster/"+leader[1]+"/control.sock config ls --count", 0, `^2\n$`)
	u.stopDev(dev, syscall.SIGINT, 0)
}

// A local cluster keeps its state and its addresses through a killed parent, can grow, and leaves the single manager alone.
func TestLocalClusterRunsAgain(t *testing.T) {
	t.Parallel()
	u := newNewcomer(t)
	const state = " --state-dir .local/state/holdfast/"
	dev := u.startDev("managerd dev --managers 2")
	addr := u.awaitOutput(dev, `127\.0\.0\.1:\d+`)[0]
	u.run("echo data | ctl config create kept -", 0, "")
	u.run("managerd dev --managers 2", 1, "already running")
	u.stopDev(dev, syscall.SIGKILL, -1)

	single := u.startDev("managerd dev")
	dev = u.startDev("env MANAGERD_LISTEN_METRICS=nonsense managerd dev --managers 3")
	u.awaitOutput(dev, addr)
	u.run("ctl config ls --count", 0, `^0\n$`)
	u.run(u.awaitOutput(dev, `export CTL_SOCKET=.*\n`)[0]+"ctl config ls; ctl member ls", 0, `(?s)kept(.*voter){3}`)

	// The socket that a killed single manager leaves behind does not hide the others.
	u.run("kill -9 "+strconv.Itoa(single.PID()), 0, "")
	u.wantExit(single, -1)
	u.run("ctl config ls", 0, "kept")
	u.stopDev(dev, syscall.SIGTERM, 0)

	u.run("managerd dev --managers 0", 2, "between 1 and")
	u.run("managerd dev --managers 2", 1, "pass --managers 3")
	u.run("managerd dev"+state+"dev-cluster", 1, "pass --managers 3")
	u.run("managerd dev --managers 3"+state+"dev", 1, "is not empty")
	u.run("rm .local/state/holdfast/dev-cluster/m[12]/state/raft/log/end; managerd dev --managers 3", 1, `m1 cannot start: .*is missing`)
}

// TestReadmeShowsTheStore runs the README's first commands as they are written.
func TestReadmeShowsTheStore(t *testing.T) {
	t.Parallel()
	u := newNewcomer(t, prereq.Program(t, "grpcurl", "run make test-full on a machine that has micromamba"))
	section, _, _ := strings.Cut(shell(t, checkout(t), "cat README.md"), "\n## Run containers\n")
	u.startDev(regexp.MustCompile(`(?m)^bin/managerd dev.*`).FindString(section))

	// The output of each command goes to a file, whose name is the command's number.
	script, files := "trap 'kill $(jobs -p)' EXIT\n", map[string]int{}
	for i, e := range examples(section) {
		script += fmt.Sprintf("{ %s\n} >%d\n", e.command, i)
		files[regexp.MustCompile(`service ls$|ctl watch|--revision|^grpcurl`).FindString(e.command)] = i
	}
	u.run(script+fmt.Sprintf("timeout 60 sh -c 'until grep updated.*web.*spec %d; do sleep 0.1; done'", files["ctl watch"]), 0, "")

	for command, want := range map[string]string{"service ls": "nginx:1.28", "--revision": "nginx:1.28", "grpcurl": `"image": "nginx:1.29"`} {
		u.run(fmt.Sprint("cat ", files[command]), 0, want)
	}
}
