package workers_test

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/testsupport/figures"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

// swarm2kVariable has the numbers of engines and tasks for TestSwarm2K, such as "2384 95000". If the word "usual" follows,
// the services have specs of a usual size instead of minimal ones.
const swarm2kVariable = "HOLDFAST_SWARM2K"

// In 2016, volunteers ran 95,000 tasks on 2,384 machines, to find the limits of Docker's swarm. This test does that with simulated engines,
// and prints what it takes: see docs/reference/benchmarks.md.
func TestSwarm2K(t *testing.T) {
	const each, parallelism = 1000, 100 // tasks of a service, and how many of them are updated at a time
	var engines, tasks int
	if _, err := fmt.Sscan(os.Getenv(swarm2kVariable), &engines, &tasks); err != nil {
		prereq.Optional(t, "make swarm2k runs this")
	}
	// The simulated engines stand for other machines, so they must not take the processor from the managers. Processes that this goroutine
	// starts keep their priority.
	runtime.LockOSThread()
	if err := goLast(); err != nil {
		t.Fatal(err)
	}
	f, socket := &fleet{Cluster: testcluster.Empty(t), t: t}, filepath.Join(testcluster.ShortDir(t), "docker.sock")
	for _, args := range [][]string{nil, nil, {"--listen-docker-api", "unix://" + socket}} {
		member := f.Add()
		member.Args = args
		member.Start()
	}
	m := newMeter(f)
	var flags []string
	if strings.HasSuffix(os.Getenv(swarm2kVariable), " usual") {
		flags = f.usualTasks()
	}

	m.step(figures.Grouped(engines)+" engines join", func() {
		f.join(engines)
		f.await("engines with a session", engines, func(w *workers.Worker) int { return min(1, w.Sessions()) })
	})
	start := m.step(figures.Grouped(tasks)+" tasks start", func() {
		for i := range tasks / each {
			f.createApp(i, each, flags)
		}
		f.await("containers", tasks, running)
		m.settled(tasks/each, each)
	})
	taskBytes := f.taskBytes()
	m.step("`GET /nodes` is called 10 times", func() {
		docker := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		}}}
		for range 10 {
			fetch(t, docker, "http://docker/nodes")
		}
	})
	m.step("the cluster is idle for 30 seconds", func() { time.Sleep(30 * time.Second) })

	before, sessions, killed := f.placed(), map[*workers.Worker]int{}, f.Leader()
	for _, w := range f.workers {
		sessions[w] = w.Sessions()
	}
	m.step("the leader is killed; the step ends when there is a new leader and all engines have reconnected", func() {
		killed.Kill()
		began := time.Now()
		f.Leader()
		t.Logf("another manager leads after %.1f s", time.Since(began).Seconds())
		f.await("engines with a session", engines, func(w *workers.Worker) int {
			if w.Connected() {
				return 1
			}
			return 0
		})
	})
	m.step("the killed manager restarts", killed.Start)
	if lost := f.sum((*workers.Worker).Lost); lost > 0 {
		t.Errorf("%d containers were lost", lost)
	}
	moved := 0
	for id, node := range f.placed() {
		if before[id] != node {
			moved++
		}
	}
	if moved > 0 {
		t.Errorf("%d tasks are new, or have moved", moved)
	}
	m.step(fmt.Sprintf("%s tasks are updated, %d at a time", figures.Grouped(each), parallelism), func() {
		if out, err := m.ctl("service", "update", "--timeout", longest.String(), "--image", "app:2", "--update-parallelism", fmt.Sprint(parallelism), "app0"); err != nil {
			t.Errorf("ctl service update: %v\n%s", err, out)
		}
	})
	scaleDown := m.shrink(tasks/each, each)
	m.stop()
	figures.Report(t, "swarm2k", m.table())
	perTask := func(s step) string { return fmt.Sprintf("%.1f ms", 1000*s.cpu/float64(tasks)) }
	figures.Report(t, fmt.Sprint("swarm2k-", tasks), figures.Table{
		{"`SWARM2K`", "size of a task", "CPU time to start a task", "CPU time to scale a task away", "peak memory of each manager"},
		{"`" + os.Getenv(swarm2kVariable) + "`", figures.Grouped(taskBytes) + " B", perTask(start), perTask(scaleDown), m.peaks()},
	})
}

// shrink drains a node, loses a tenth of the nodes, and scales all services to 0. It returns that last step.
func (m *meter) shrink(services, each int) step {
	f := m.fleet
	f.t.Helper()
	node := slices.Min(slices.Collect(maps.Values(f.placed())))
	m.step("a node is drained", func() {
		if out, err := m.ctl("node", "drain", "--timeout", longest.String(), node); err != nil {
			f.t.Errorf("ctl node drain: %v\n%s", err, out)
		}
	})
	m.step("a tenth of the nodes is lost; the step ends when their tasks run elsewhere, and includes 20 seconds of timeouts", func() {
		lost := len(f.workers) / 10
		for _, stop := range f.stops[:lost] {
			stop()
		}
		f.workers = f.workers[lost:]
		f.await("containers", services*each, running)
	})
	return m.step("all services are scaled to 0", func() {
		for i := range services {
			f.change("service", "scale", "--detach", fmt.Sprintf("app%d=0", i))
		}
		f.await("containers", 0, running)
	})
}

// longest is the time after which a step has failed.
const longest = 10 * time.Minute

// await is like wait, for steps that take minutes.
func (f *fleet) await(what string, want int, count func(w *workers.Worker) int) {
	f.t.Helper()
	if err := testcluster.Poll(testcluster.Context(f.t, longest), fmt.Sprint(want, " ", what), func(context.Context) error {
		n := f.sum(count)
		if n == want {
			return nil
		}
		time.Sleep(100 * time.Millisecond) // counting takes the processor from the managers
		return fmt.Errorf("there are %d", n)
	}); err != nil {
		f.t.Fatal(err)
	}
}

// placed returns the nodes of the running tasks, by the ID of the task.
func (f *fleet) placed() map[string]string {
	f.t.Helper()
	nodes := map[string]string{}
	for o, err := range f.Client().List(f.t.Context(), holdfast.Kind_KIND_TASK, holdfast.Selector{}) {
		if err != nil {
			f.t.Fatal(err)
		}
		if t := o.GetTask(); t.Status.State == api.TaskState_RUNNING {
			nodes[t.ID] = t.NodeID
		}
	}
	return nodes
}

// settled waits until "ctl service ls" says that all tasks of all services run.
func (m *meter) settled(services, tasks int) {
	m.fleet.t.Helper()
	all := fmt.Sprintf("%d/%d", tasks, tasks)
	if err := testcluster.Poll(testcluster.Context(m.fleet.t, longest), "all services", func(context.Context) error {
		out, err := m.ctl("service", "ls")
		if n := strings.Count(out, all); err == nil && n != services {
			err = fmt.Errorf("%d services have all their tasks", n)
		}
		return err
	}); err != nil {
		m.fleet.t.Fatal(err)
	}
}
