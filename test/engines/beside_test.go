package engines

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"holdfast/internal/testsupport/figures"
	"holdfast/test/testcluster"
)

// What BenchmarkBesideSwarm measures, in seconds unless it says otherwise.
const (
	startOne      = "create a service with one task, until the task runs"
	startBeside   = "create a service with one task while 10,000 other tasks are pending"
	updateSix     = "rolling update of 6 tasks, until all new tasks run"
	slowPull      = "time without a running task in an update of one replica, whose pull takes 5 seconds"
	createMany    = "create 1,000 services from 16 clients"
	listServices  = "list 1,000 services"
	makePending   = "create 10,000 tasks, until all are pending"
	listTasks     = "list 10,000 tasks"
	scaleDown     = "scale a service from 10,000 tasks to 0"
	leaderMemory  = "resident memory of the leader with these services and tasks, in MiB"
	cached        = ", repeated call (cached in Holdfast)"
	uncached      = ", first call (not cached)"
	throughEngine = " at a manager engine's socket, repeated call"
)

type measured map[string]float64

// BenchmarkBesideSwarm lets a stock swarm and then Holdfast do the same, on three machines that each have a manager and an engine.
func BenchmarkBesideSwarm(b *testing.B) {
	stock, ours := measured{}, measured{}
	b.Run("stock", func(b *testing.B) { stock = measureStock(b) })
	b.Run("holdfast", func(b *testing.B) { ours = measureHoldfast(b) })
	b.Run("stock-pull", func(b *testing.B) { stock[slowPull] = measureSlowPull(b, pullingSwarm) })
	b.Run("holdfast-pull", func(b *testing.B) { ours[slowPull] = measureSlowPull(b, pullingCluster) })
	table := figures.Table{{"measurement", "stock swarm", "Holdfast", "ratio"}}
	for _, name := range []string{
		startOne, startBeside, updateSix, slowPull, createMany,
		listServices + cached, listServices + uncached, listServices + throughEngine,
		makePending, listTasks + cached, listTasks + uncached, listTasks + throughEngine,
		scaleDown, leaderMemory,
	} {
		if stock[name] == 0 || ours[name] == 0 {
			b.Fatalf("%s was not measured in both systems", name)
		}
		table.Add(name, fmt.Sprintf("%.3g", stock[name]), fmt.Sprintf("%.3g", ours[name]), fmt.Sprintf("**%.2f**", ours[name]/stock[name]))
	}
	figures.Report(b, "swarm", table)
}

func threeEngines(b *testing.B) (machines []*testcluster.Machine, engines []*engine) {
	b.Helper()
	machines = testcluster.NewMachines(b, 3)
	for _, machine := range machines {
		e := newEngine(b, machine)
		image := e.image()
		e.must("tag", image, "app:1")
		e.must("tag", image, "app:2")
		engines = append(engines, e)
	}
	return machines, engines
}

func measureStock(b *testing.B) measured {
	b.Helper()
	machines, engines := threeEngines(b)
	engines[0].must("swarm", "init", "--advertise-addr", machines[0].IP)
	for _, e := range engines[1:] {
		e.must("swarm", "join", "--token", engines[0].must("swarm", "join-token", "-q", "manager"), machines[0].IP+":2377")
	}
	api := newTimedAPI(b, engines[0].dir+"/docker.sock")
	return measure(b, api, api, engines[0].process)
}

func measureHoldfast(b *testing.B) measured {
	b.Helper()
	machines, engines := threeEngines(b)
	socket := filepath.Join(testcluster.ShortDir(b), "docker.sock")
	m := newManagersWith(b, machines, map[int][]string{0: {"--listen-docker-api", "unix://" + socket}})
	token := strings.TrimSpace(m.ctl("cluster", "token", "manager", "-q"))
	for i, e := range engines {
		e.must("swarm", "join", "--token", token, "--listen-addr", "0.0.0.0:2378", machines[i].IP+":2377")
	}
	atEngine := newTimedAPI(b, engines[0].dir+"/docker.sock")
	testcluster.Wait(b, "the manager engine", func(context.Context) error { return atEngine.try("/services", nil, nil) })
	return measure(b, newTimedAPI(b, socket), atEngine, m.processes[0])
}

// medianOf returns the median of the seconds that some calls take.
func medianOf(n int, do func(i int)) float64 {
	var all []float64
	for i := range n {
		began := time.Now()
		do(i)
		all = append(all, time.Since(began).Seconds())
	}
	slices.Sort(all)
	return all[n/2]
}

func measure(b *testing.B, api, atEngine timedAPI, leader *testcluster.Process) measured {
	b.Helper()
	f := measured{}
	step := func(name string, n int, do func(int)) {
		time.Sleep(2 * time.Second) // for what the last step has left to do
		f[name] = medianOf(n, do)
	}
	list := func(name, path string) {
		step(name+cached, 9, func(int) { api.call(path, nil, nil) })
		// Holdfast keeps the JSON of objects for each version of the API, so another one shows the cost without that.
		other := api
		other.version = "1.43"
		step(name+uncached, 1, func(int) { other.call(path, nil, nil) })
		step(name+throughEngine, 9, func(int) { atEngine.call(path, nil, nil) })
	}
	const many, poll = 10_000, 250 * time.Millisecond
	step(startOne, 9, func(i int) { api.start(fmt.Sprint("a", i), 1) })
	api.start("web", 6)
	step(updateSix, 1, func(int) {
		api.update("web", func(s *dockerswarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "app:2" })
		api.await("web", 6, dockerswarm.TaskStateRunning, "app:2", 50*time.Millisecond)
	})
	step(createMany, 1, func(int) {
		var clients errgroup.Group
		clients.SetLimit(16)
		for i := range 1000 {
			clients.Go(func() error { return api.try("/services/create", specOf(fmt.Sprint("s", i), 0), nil) })
		}
		if err := clients.Wait(); err != nil {
			b.Fatal(err)
		}
	})
	list(listServices, "/services?status=true")
	step(makePending, 1, func(int) {
		api.call("/services/create", specOf("big", many, "node.labels.no==1"), nil)
		api.await("big", many, dockerswarm.TaskStatePending, "app:1", poll)
	})
	time.Sleep(5 * time.Second)
	list(listTasks, "/tasks")
	step(startBeside, 9, func(i int) { api.start(fmt.Sprint("b", i), 1) })
	f[leaderMemory] = leader.ResidentMiB()
	step(scaleDown, 1, func(int) {
		api.update("big", func(s *dockerswarm.ServiceSpec) { *s.Mode.Replicated.Replicas = 0 })
		api.await("big", 0, "", "app:1", poll)
	})
	return f
}
