package devcluster

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"holdfast/internal/host/settings"
)

const (
	// RestartDelay is how long a killed manager stays away. The others elect a leader meanwhile.
	RestartDelay = 5 * time.Second
	stopTimeout  = 10 * time.Second
)

// member is one manager, whose process may change.
type member struct {
	cfg             Config
	name, dir, addr string
	joinAddr, token string       // either may be empty
	pid             atomic.Int64 // 0 while there is no process
}

// outcome says that a manager has caught up for the first time, or cannot start.
type outcome struct {
	member *member
	err    error
}

// newMembers creates the managers' directories, and chooses their addresses.
func newMembers(cfg Config) (all []*member, _ error) {
	for i := range cfg.Managers {
		m := &member{cfg: cfg, dir: cfg.Dir.ManagerDir(i + 1)}
		m.name = filepath.Base(m.dir)
		if err := os.MkdirAll(m.dir, 0o700); err != nil {
			return nil, err
		}

		// Engines that have joined find a manager again only at the same address.
		const anyPort = "127.0.0.1:0"
		last, _ := os.ReadFile(m.path("address"))
		port, err := net.Listen("tcp", cmp.Or(string(last), anyPort))
		if err != nil {
			port, err = net.Listen("tcp", anyPort)
		}
		if err != nil {
			return nil, err
		}
		defer port.Close() //nolint:errcheck // it stays open until all have their ports, so that no two get the same one

		m.addr = port.Addr().String()
		if err := errors.Join(os.WriteFile(m.path("address"), []byte(m.addr), 0o600), os.WriteFile(m.path("log"), nil, 0o600)); err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

func (m *member) path(name string) string { return filepath.Join(m.dir, name) }

func (m *member) stateDir() string { return m.path("state") }

func (m *member) hasState() bool {
	_, err := os.Stat(filepath.Join(m.stateDir(), "raft"))
	return err == nil
}

// keepRunning runs the manager until ctx ends, or until it cannot start. It sends at most one outcome.
func (m *member) keepRunning(ctx context.Context, outcomes chan<- outcome) {
	// The kernel sends Pdeathsig when the thread ends that has started the process.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()

	hasStarted := false
	report := func(err error) {
		switch {
		case !hasStarted:
			outcomes <- outcome{m, err}
		case err != nil:
			m.cfg.Printf("%v\n", err)
		default:
			m.cfg.Printf("%s is back, with PID %d.\n", m.name, m.pid.Load())
		}
		hasStarted = true
	}

	for {
		ended, err := m.run(ctx, func() { report(nil) })
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			report(fmt.Errorf("%s cannot start: %w", m.name, err))
			return
		}

		m.cfg.Printf("%s has stopped (%s), and starts again in %v.\n", m.name, ended, RestartDelay)
		select {
		case <-ctx.Done():
			return
		case <-time.After(RestartDelay):
		}
	}
}

// run runs one process until it ends. It fails if the process exits with an error before it is ready, which a restart would not cure.
func (m *member) run(ctx context.Context, onReady func()) (*os.ProcessState, error) {
	log, err := os.OpenFile(m.path("log"), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()

	cmd := m.command(ctx)
	cmd.Stderr = log
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	m.pid.Store(int64(cmd.Process.Pid))
	defer m.pid.Store(0)

	// A manager prints one line when it is ready.
	isReady := bufio.NewScanner(stdout).Scan()
	if isReady {
		onReady()
	}
	if err := cmd.Wait(); !isReady && cmd.ProcessState.ExitCode() > 0 {
		return nil, fmt.Errorf("%s; see %s", cmp.Or(m.lastError(), err.Error()), log.Name())
	}
	return cmd.ProcessState, nil
}

func (m *member) command(ctx context.Context) *exec.Cmd {
	cmd := exec.CommandContext(ctx, m.cfg.Program, "run", "--state-dir", m.stateDir(), "--hostname", m.name,
		"--listen-remote-api", m.addr, "--listen-gossip", settings.NoGossip, "--listen-control-api", "unix://"+settings.DevSocket(m.dir),
		"--listen-docker-api", listElement("unix://"+m.path("docker.sock")), "--listen-http-api", listElement("unix://"+m.path("http.sock")),
		"--log-format", "text", "--join-addr", m.joinAddr)

	// The variables of the machine's own manager could make these listen beyond loopback. Unlike a flag, a variable keeps the token out of
	// the process list.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		isHarmless := name == "MANAGERD_LOG_LEVEL" || name == "MANAGERD_PLUGIN_ENGINE"
		return name == "NOTIFY_SOCKET" || (strings.HasPrefix(name, "MANAGERD_") && !isHarmless)
	})
	cmd.Env = append(cmd.Env, "MANAGERD_JOIN_TOKEN="+m.token)

	// In a process group of its own, a manager does not get Ctrl-C before its parent, which would take the exit for a failure.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	cmd.Cancel = func() error {
		return errors.Join(cmd.Process.Signal(syscall.SIGTERM), cmd.Process.Signal(syscall.SIGCONT))
	}
	cmd.WaitDelay = stopTimeout
	return cmd
}

// listElement quotes a value for a flag that takes a list with commas.
func listElement(value string) string { return `"` + strings.ReplaceAll(value, `"`, `""`) + `"` }

// lastError returns the last error message in the manager's log, or "".
func (m *member) lastError() (message string) {
	log, _ := os.ReadFile(m.path("log"))
	for line := range strings.Lines(string(log)) {
		if text, found := strings.CutPrefix(line, "error: "); found {
			message = strings.TrimSpace(text)
		}
	}
	return message
}
