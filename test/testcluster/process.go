package testcluster

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// logTail is the number of bytes of a manager's output that a failed test prints.
const logTail = 8 << 10

// Process is a managerd process. Its methods may be called from any goroutine.
type Process struct {
	name   string
	cmd    *exec.Cmd
	stdout output
	stderr output
	ready  chan struct{} // closed when the ready line has been read
	done   chan struct{} // closed when the process has ended and all its output has been read
}

// Start starts managerd. The process is killed when the test ends, if it is still running.
func Start(t testing.TB, name string, args ...string) *Process {
	t.Helper()
	return StartProgram(t, program(t, "managerd"), name, args...)
}

// StartProgram is like Start, for another build of managerd.
func StartProgram(t testing.TB, path, name string, args ...string) *Process {
	t.Helper()
	p := &Process{
		name: name, cmd: exec.Command(path, args...),
		ready: make(chan struct{}), done: make(chan struct{}),
	}
	p.stdout.onLine = sync.OnceFunc(func() { close(p.ready) })
	p.cmd.Stdout, p.cmd.Stderr = &p.stdout, &p.stderr
	p.cmd.Env = environment()
	// The kernel kills managerd if the test process dies.
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.cmd.Start(); err != nil {
		t.Fatalf("start %s: %v", name, err)
	}
	go func() {
		p.cmd.Wait() //nolint:errcheck // ProcessState has the result
		close(p.done)
	}()
	t.Cleanup(func() {
		p.Signal(syscall.SIGKILL) //nolint:errcheck // it may have ended before
		<-p.done
		for _, bad := range []string{"DATA RACE", "panic: ", "fatal error: "} {
			if strings.Contains(p.Stderr(), bad) {
				t.Errorf("%s logged %q", p.name, bad)
			}
		}
		if t.Failed() {
			t.Logf("the last output of %s (PID %d):\n%s", p.name, p.cmd.Process.Pid, p.tail())
		}
	})
	return p
}

// environment returns this process's environment without the variables that configure managerd and ctl.
func environment() []string {
	env := []string{
		"MANAGERD_LOG_FORMAT=text",                   // tests search the logs, and people read them
		"MANAGERD_PLUGIN_ENGINE=unix:///nonexistent", // the default is the engine of the machine that runs the tests
		"CTL_RESOLVE_IMAGE=never",                    // tests must not ask real registries
	}
	for _, e := range os.Environ() {
		if !strings.HasPrefix(e, "MANAGERD_") && !strings.HasPrefix(e, "CTL_") {
			env = append(env, e)
		}
	}
	return env
}

// Signal sends a signal to the process.
func (p *Process) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// ResidentMiB returns the memory that the process has now, or 0 if it has ended.
func (p *Process) ResidentMiB() float64 {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	_, rest, _ := strings.Cut(string(status), "VmRSS:")
	var kib float64
	fmt.Sscan(rest, &kib) //nolint:errcheck,gosec // it stays 0
	return kib / (1 << 10)
}

// Exited reports whether the process has ended.
func (p *Process) Exited() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// waitReady waits for the ready line and returns it.
func (p *Process) waitReady(bound time.Duration) (string, error) {
	select {
	case <-p.ready:
		line, _, _ := strings.Cut(p.Stdout(), "\n")
		return line, nil
	case <-p.done:
		return "", fmt.Errorf("%s ended with code %d before it was ready: %s", p.name, p.cmd.ProcessState.ExitCode(), p.tail())
	case <-time.After(bound):
		return "", fmt.Errorf("%s is not ready after %v", p.name, bound)
	}
}

// WaitExit waits until the process has ended and returns its exit code, or -1 if a signal ended it.
func (p *Process) WaitExit(bound time.Duration) (int, error) {
	select {
	case <-p.done:
		return p.cmd.ProcessState.ExitCode(), nil
	case <-time.After(bound):
		return 0, fmt.Errorf("%s is still running after %v", p.name, bound)
	}
}

// Stdout returns the standard output so far.
func (p *Process) Stdout() string { return p.stdout.String() }

// Stderr returns the standard error so far: the log and the final error message.
func (p *Process) Stderr() string { return p.stderr.String() }

// ErrorMessage returns the message that a failed process ends with: one error line and at most one hint line.
// It returns an error if the output does not end like that.
func (p *Process) ErrorMessage() (string, error) {
	lines := strings.Split(strings.TrimSuffix(p.Stderr(), "\n"), "\n")
	from := len(lines)
	for i, l := range lines {
		if strings.HasPrefix(l, "error: ") {
			from = i
			break
		}
	}
	said := lines[from:]
	text := strings.Join(said, "\n")
	switch {
	case len(said) == 0:
		return "", errors.New("no line begins with \"error: \"")
	case len(said) > 2 || len(said) == 2 && !strings.HasPrefix(said[1], "hint: "):
		return "", fmt.Errorf("more than one error line and one hint line: %s", text)
	}
	return text, nil
}

func (p *Process) tail() string {
	text := p.Stdout() + p.Stderr()
	if len(text) > logTail {
		text = "…" + text[len(text)-logTail:]
	}
	return text
}

// output collects the output of a process.
type output struct {
	onLine func() // called with mu held after a write that contains a newline; may be nil

	mu   sync.Mutex
	data bytes.Buffer
}

// Write implements io.Writer.
func (b *output) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.onLine != nil && bytes.IndexByte(p, '\n') >= 0 {
		defer b.onLine()
	}
	return b.data.Write(p)
}

func (b *output) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.data.String()
}
