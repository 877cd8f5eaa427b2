package engines

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/creack/pty"
	"golang.org/x/term"

	"holdfast/internal/model/id"
	"holdfast/test/testcluster"
)

// execSite is a cluster in which the service web has one task on each engine. Each manager has an audit log and a Docker socket in dir.
type execSite struct {
	*managers
	dir     string
	engines []*engine
	hosts   []string // of the engines
}

// newExecSite starts the managers on the first machines, and one engine for each of the programs on the others.
func newExecSite(t testing.TB, managerCount int, programs ...string) *execSite {
	t.Helper()
	machines := testcluster.NewMachines(t, managerCount+len(programs))
	s := &execSite{dir: testcluster.ShortDir(t)}
	for i, program := range programs {
		s.engines = append(s.engines, newEngineOf(t, machines[managerCount+i], program))
	}
	flags := map[int][]string{}
	for i := range managerCount {
		flags[i] = []string{"--audit-log", s.auditLog(i), "--listen-docker-api", fmt.Sprintf("unix://%s/docker%d.sock", s.dir, i)}
	}
	s.managers = newManagersWith(t, machines[:managerCount], flags)
	// The image has no program but /app. Its user, entrypoint and health check must not apply to a relay.
	image, err := s.engines[0].shell(`tar -c -C ` + testcluster.Binaries(t) + ` app | docker import -c 'ENTRYPOINT ["/app"]' -c 'USER 1000' ` +
		`-c 'HEALTHCHECK --interval=1s --timeout=30s --retries=30 CMD ["/app", "true"]' -`)
	if err != nil {
		t.Fatal(err)
	}
	token := strings.TrimSpace(s.ctl("cluster", "token", "worker", "-q"))
	for i, e := range s.engines {
		if i > 0 {
			s.engines[0].copyImage(image, e)
		}
		e.must("swarm", "join", "--token", token, machines[i%managerCount].IP+":2377")
		s.hosts = append(s.hosts, e.must("info", "--format", "{{.Name}}"))
		s.expect("ctl node update --label-add holdfast.engine-socket="+e.dir+"/docker.sock "+e.node(), 0, "")
	}
	s.expect("ctl --timeout 2m service create --name web --mode global "+image+" idle", 0, "")
	return s
}

func (s *execSite) auditLog(i int) string { return filepath.Join(s.dir, fmt.Sprint("audit", i)) }

// task returns the argument for web's task on an engine.
func (s *execSite) task(i int) string { return "web." + s.hosts[i] }

// sh runs a shell command in dir, and returns both outputs together. ctl and docker call the managers.
func (s *execSite) sh(command string) (code int, out string) {
	s.t.Helper()
	r := s.machines[0].Shell(s.dir, fmt.Sprintf("set -o pipefail; exec 2>&1; export CTL_SOCKET=%s DOCKER_HOST=unix://%s/docker0.sock; %s",
		strings.Join(s.sockets, ","), s.dir, command))
	return r.Code, r.Out
}

func (s *execSite) try(command string, wantCode int, pattern string) error {
	s.t.Helper()
	if code, out := s.sh(command); code != wantCode || !regexp.MustCompile(pattern).MatchString(out) {
		return fmt.Errorf("%s: want exit code %d and %q, got %d and:\n%s", command, wantCode, pattern, code, out)
	}
	return nil
}

func (s *execSite) expect(command string, code int, pattern string) {
	s.t.Helper()
	if err := s.try(command, code, pattern); err != nil {
		s.t.Fatal(err)
	}
}

func (s *execSite) eventually(command string, code int, pattern string) {
	s.t.Helper()
	testcluster.Wait(s.t, command, func(context.Context) error { return s.try(command, code, pattern) })
}

// relays returns the IDs of an engine's relays, including those that have stopped.
func (s *execSite) relays(i int) []string {
	s.t.Helper()
	return strings.Fields(s.engines[i].must("ps", "--all", "--quiet", "--filter", "name=holdfast-relay"))
}

// awaitGone waits until an engine has removed some relays.
func (s *execSite) awaitGone(i int, relays []string) {
	s.t.Helper()
	if len(relays) == 0 {
		s.t.Fatal("there was no relay")
	}
	err := testcluster.Poll(testcluster.Context(s.t, 3*within), "the removal of the relay", func(context.Context) error {
		if now := s.relays(i); slices.ContainsFunc(relays, func(id string) bool { return slices.Contains(now, id) }) {
			return fmt.Errorf("%s still has %v", s.hosts[i], now)
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(err)
	}
}

// carrier returns the manager to which an engine is connected. Only that manager writes an exec to its audit log.
func (s *execSite) carrier(engine int) int {
	s.t.Helper()
	mark := "mark-" + id.New()
	s.eventually("ctl -m "+mark+" service exec "+s.task(engine)+" /app true", 0, "")
	for i := range s.machines {
		if log, err := os.ReadFile(s.auditLog(i)); err == nil && strings.Contains(string(log), mark) {
			return i
		}
	}
	s.t.Fatal("no audit log has the exec")
	return 0
}

// terminal is a program that runs in a pseudo-terminal.
type terminal struct {
	t            testing.TB
	cmd          *exec.Cmd
	outer, inner *os.File
	mode         *term.State // before the program started
	exited       chan struct{}

	mu     sync.Mutex
	screen strings.Builder
}

// converse runs ctl service exec -it in a terminal, and waits until the command in the container has started.
func (s *execSite) converse(engine int, flags ...string) *terminal {
	s.t.Helper()
	args := append(flags, "service", "exec", "-it", s.task(engine), "--", "/app", "converse")
	return s.inTerminal(append([]string{filepath.Join(testcluster.Binaries(s.t), "ctl")}, args...)...)
}

// inTerminal starts a program that runs "/app converse" in a container, and waits until that answers.
func (s *execSite) inTerminal(args ...string) *terminal {
	s.t.Helper()
	v := s.startInTerminal(args...)
	v.shows("size 31x97")
	v.types("ready\r", "heard ready")
	return v
}

func (s *execSite) startInTerminal(args ...string) *terminal {
	s.t.Helper()
	outer, inner, err := pty.Open()
	if err != nil {
		s.t.Fatal(err)
	}
	v := &terminal{t: s.t, outer: outer, inner: inner, exited: make(chan struct{})}
	v.resize(31, 97)
	v.mode = v.currentMode()
	v.cmd = exec.Command("ip", append([]string{"netns", "exec", s.machines[0].Namespace()}, args...)...)
	v.cmd.Stdin, v.cmd.Stdout, v.cmd.Stderr = inner, inner, inner
	v.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := v.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	go io.Copy(v, outer) //nolint:errcheck // it ends when the terminal is closed
	go func() {
		defer close(v.exited)
		v.cmd.Wait() //nolint:errcheck,gosec // the test checks the exit code
	}()
	s.t.Cleanup(func() {
		v.cmd.Process.Kill() //nolint:errcheck,gosec // it has usually exited
		<-v.exited
		if err := errors.Join(inner.Close(), outer.Close()); err != nil {
			s.t.Error(err)
		}
	})
	return v
}

func (v *terminal) Write(data []byte) (int, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.screen.Write(data)
}

func (v *terminal) shows(pattern string) {
	v.t.Helper()
	testcluster.Wait(v.t, pattern, func(context.Context) error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if !regexp.MustCompile(pattern).MatchString(v.screen.String()) {
			return fmt.Errorf("the terminal shows:\n%s", &v.screen)
		}
		return nil
	})
}

func (v *terminal) types(keys, answer string) {
	v.t.Helper()
	if _, err := v.outer.WriteString(keys); err != nil {
		v.t.Fatal(err)
	}
	v.shows(answer)
}

func (v *terminal) resize(rows, columns uint16) {
	v.t.Helper()
	if err := pty.Setsize(v.outer, &pty.Winsize{Rows: rows, Cols: columns}); err != nil {
		v.t.Fatal(err)
	}
}

func (v *terminal) currentMode() *term.State {
	v.t.Helper()
	mode, err := term.GetState(int(v.outer.Fd()))
	if err != nil {
		v.t.Fatal(err)
	}
	return mode
}

// ends checks the program's last words, its exit code, and that it has restored the terminal's mode.
func (v *terminal) ends(pattern string, codes ...int) {
	v.t.Helper()
	v.shows(pattern)
	select {
	case <-v.exited:
	case <-testcluster.Context(v.t, within).Done():
		v.t.Fatal("the program does not exit")
	}
	if code := v.cmd.ProcessState.ExitCode(); !slices.Contains(codes, code) {
		v.t.Errorf("after %q, the exit code is %d, want one of %v", pattern, code, codes)
	}
	if !reflect.DeepEqual(v.currentMode(), v.mode) {
		v.t.Errorf("after %q, the terminal's mode was not restored", pattern)
	}
}
