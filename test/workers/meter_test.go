package workers_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"holdfast/internal/testsupport/figures"
)

// meter measures what steps take: time, and the processor time, memory and revisions of the managers. Meanwhile "ctl service ls" runs again
// and again.
type meter struct {
	fleet *fleet
	steps []step
	stop  func()

	mu     sync.Mutex
	pids   []int
	memory int    // the most that all managers had together during the step
	lists  []list // all answers of "ctl service ls"
}

type step struct {
	row        []string // without the last column
	cpu        float64  // in seconds
	began, end time.Time
}

type list struct {
	began time.Time
	took  time.Duration
}

func newMeter(f *fleet) *meter {
	m := &meter{fleet: f}
	ctx, cancel := context.WithCancel(f.t.Context())
	var watching sync.WaitGroup
	m.stop = func() {
		cancel()
		watching.Wait()
	}
	f.t.Cleanup(m.stop)
	lines := m.startLists(ctx)
	watching.Go(func() { m.readLists(lines) })
	watching.Go(func() { m.watchMemory(ctx) })
	return m
}

// startLists asks for the list of services until ctx ends, with pauses. A shell does that, and measures: this process has thousands of other
// things to do, and would notice late that a command has ended.
func (m *meter) startLists(ctx context.Context) (lines io.Reader) {
	const script = `while sleep 0.5; do
		began=$(date +%s%N)
		out=$("$@" 2>&1) || echo "failed: $out"
		echo "$began $(date +%s%N)"
	done`
	list := m.fleet.CtlCommand(ctx, "service", "ls")
	cmd := exec.CommandContext(ctx, "sh", append([]string{"-c", script, "sh"}, list.Args...)...)
	cmd.Env = list.Env
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		m.fleet.t.Fatalf("run ctl service ls again and again: %v", err)
	}
	m.fleet.t.Cleanup(func() { _ = cmd.Wait() }) // it is killed when ctx ends
	return out
}

func (m *meter) readLists(from io.Reader) {
	for lines := bufio.NewScanner(from); lines.Scan(); {
		var began, end int64
		if _, err := fmt.Sscan(lines.Text(), &began, &end); err != nil {
			m.fleet.t.Errorf("ctl service ls: %s", lines.Text())
			continue
		}
		m.mu.Lock()
		m.lists = append(m.lists, newList(began, end))
		m.mu.Unlock()
	}
}

func newList(began, end int64) list { return list{time.Unix(0, began), time.Duration(end - began)} }

func (m *meter) watchMemory(ctx context.Context) {
	for ctx.Err() == nil {
		m.sampleMemory()
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
		}
	}
}

// sampleMemory measures the managers' memory, and returns the peak of the current step.
func (m *meter) sampleMemory() int {
	m.mu.Lock()
	defer m.mu.Unlock()

	memory := 0
	for _, pid := range m.pids {
		memory += resident(pid)
	}
	m.memory = max(m.memory, memory)
	return m.memory
}

// ctl runs a command of ctl, and returns what it prints.
func (m *meter) ctl(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(m.fleet.t.Context(), longest)
	defer cancel()
	out, err := m.fleet.CtlCommand(ctx, args...).CombinedOutput()
	return string(out), err
}

// step does something, and adds a row to the table.
func (m *meter) step(name string, do func()) step {
	m.fleet.t.Helper()
	m.begin()
	began, revision, before := time.Now(), m.fleet.revision(), m.processor()
	do()
	end := time.Now()
	cpu := 0.0
	for pid, now := range m.processor() {
		cpu += now - before[pid]
	}
	memory := m.sampleMemory() // a short step can fall between two samples
	row := []string{
		name, fmt.Sprintf("%.1f", end.Sub(began).Seconds()), fmt.Sprintf("%.1f", cpu),
		fmt.Sprint(m.fleet.revision() - revision), fmt.Sprint(memory >> 20),
	}
	done := step{row, cpu, began, end}
	m.steps = append(m.steps, done)
	m.fleet.t.Log(strings.Join(row, " | "))
	return done
}

func (m *meter) begin() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.memory, m.pids = 0, nil
	for _, member := range m.fleet.Running() {
		m.pids = append(m.pids, member.Process.PID())
	}
}

// goLast lowers the priority of all threads of this process but the caller's, and of the threads that these start.
func goLast() error {
	const low = 10
	threads, err := os.ReadDir("/proc/self/task")
	for _, t := range threads {
		id, notNumber := strconv.Atoi(t.Name())
		if notNumber != nil || id == syscall.Gettid() {
			continue
		}
		if failed := syscall.Setpriority(syscall.PRIO_PROCESS, id, low); failed != nil && !errors.Is(failed, syscall.ESRCH) { // it may have ended
			err = failed
		}
	}
	return err
}

// processor returns the processor time that each running manager has used, in seconds.
func (m *meter) processor() map[int]float64 {
	const tick = 100 // per second: the kernel's unit for user space
	used := map[int]float64{}
	for _, member := range m.fleet.Running() {
		pid := member.Process.PID()
		_, rest, _ := strings.Cut(procFile(pid, "stat"), ") ")
		const user = 11 // position after the name
		if fields := strings.Fields(rest); len(fields) > user+1 {
			var u, s float64
			fmt.Sscan(fields[user]+" "+fields[user+1], &u, &s) //nolint:errcheck // the kernel writes numbers
			used[pid] = (u + s) / tick
		}
	}
	return used
}

// resident returns the resident memory of a process in bytes, or 0 if it has ended.
func resident(pid int) int {
	_, rest, _ := strings.Cut(procFile(pid, "status"), "VmRSS:")
	kib := 0
	fmt.Sscan(rest, &kib) //nolint:errcheck // it stays 0
	return kib << 10
}

func procFile(pid int, name string) string {
	data, _ := os.ReadFile(filepath.Join("/proc", fmt.Sprint(pid), name)) // it is empty if the process has ended
	return string(data)
}

// table returns a row for each step. Call stop before.
func (m *meter) table() figures.Table {
	table := figures.Table{
		{"step", "duration, seconds", "CPU seconds", "revisions", "peak memory, MiB", "`ctl service ls`, seconds: median, longest"},
	}
	for _, s := range m.steps {
		took := []time.Duration{0}
		for _, l := range m.lists {
			if !l.began.Before(s.began) && l.began.Before(s.end) {
				took = append(took, l.took)
			}
		}
		slices.Sort(took)
		table.Add(append(s.row, fmt.Sprintf("%.2f, %.2f", took[len(took)/2].Seconds(), took[len(took)-1].Seconds()))...)
	}
	return table
}

// peaks returns the peak memory of each manager.
func (m *meter) peaks() string {
	var all []string
	for _, member := range m.fleet.Members {
		all = append(all, fmt.Sprint(peakMiB(member.Process.PID())))
	}
	return strings.Join(all, ", ") + " MiB"
}

// peakMiB returns the most resident memory that a process has had.
func peakMiB(pid int) int {
	_, rest, _ := strings.Cut(procFile(pid, "status"), "VmHWM:")
	kib := 0
	fmt.Sscan(rest, &kib) //nolint:errcheck // it stays 0
	return kib >> 10
}
