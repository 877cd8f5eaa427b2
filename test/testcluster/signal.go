package testcluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// Kill kills the member's process with SIGKILL and waits until it has ended.
func (m *Member) Kill() {
	m.cluster.t.Helper()
	m.signal(syscall.SIGKILL)
	if code, err := m.Process.WaitExit(Timeout); err != nil || code != -1 {
		m.cluster.t.Fatalf("%s was killed: exit code %d, %v", m.Name, code, err)
	}
}

// Stop stops the member's process with SIGTERM and checks that it exits with code 0.
func (m *Member) Stop() {
	m.cluster.t.Helper()
	m.signal(syscall.SIGTERM)
	if code, err := m.Process.WaitExit(Timeout); err != nil || code != 0 {
		m.cluster.t.Fatalf("%s was stopped: exit code %d, %v", m.Name, code, err)
	}
}

// Pause freezes the process with SIGSTOP, until Resume.
func (m *Member) Pause() {
	m.cluster.t.Helper()
	m.signal(syscall.SIGSTOP)
	m.paused = true

	// Until the thread that gets the signal has run, the others go on. On a busy machine, they can commit a write meanwhile.
	for deadline := time.Now().Add(Timeout); !isStopped(m.Process.PID()); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			m.cluster.t.Fatalf("%s has not stopped", m.Name)
		}
	}
}

// isStopped reports whether a signal has stopped any thread of a process. The others then return to their code no more.
func isStopped(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
	return slices.ContainsFunc(threads, func(file string) bool {
		status, err := os.ReadFile(file)
		return err == nil && strings.Contains(string(status), "State:\tT")
	})
}

// Resume continues a paused process.
func (m *Member) Resume() {
	m.cluster.t.Helper()
	m.signal(syscall.SIGCONT)
	m.paused = false
}

func (m *Member) signal(s syscall.Signal) {
	m.cluster.t.Helper()
	if m.Process == nil {
		m.cluster.t.Fatalf("%s was never started", m.Name)
	}
	if err := m.Process.Signal(s); err != nil {
		m.cluster.t.Fatalf("signal %v to %s: %v", s, m.Name, err)
	}
}

// Connect cuts the network of a member from NewNetwork, or mends it. Its control socket stays. It does nothing without namespaces.
func (m *Member) Connect(connected bool) {
	if m.machine != nil {
		m.machine.Connect(connected)
	}
}
