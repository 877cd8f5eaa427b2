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

	"holdfast/test/testcluster"
)

// What BenchmarkBesideSwarm measures, in seconds unless it says otherwise.
const (
	startOne      = "create until running, one task"
	startBeside   = "the same beside 10,000 pending tasks"
	updateSix     = "rolling update of 6, until all run"
	slowPull      = "no task runs, update with a pull of 5 s"
	createMany    = "1,000 services, 16 clients"
	listServices  = "`GET /services?status`, 1,000"
	makePending   = "10,000 tasks until all are pending"
	listTasks     = "`GET /tasks`, 10,000"
	scaleDown     = "scale 10,000 to 0"
	leaderMemory  = "resident MiB of the leader with these"
	uncached      = ", the first time"
	throughEngine = ", at a manager engine's socket"
)

type figures map[string]float64

// BenchmarkBesideSwarm lets a stock swarm and then Holdfast do the same, on three machines that each have a manager and an engine.
func BenchmarkBesideSwarm(b *testing.B) {
	stock, ours := figures{}, figures{}
	b.Run("stock", func(b *testing.B) { stock = measureStock(b) })
	b.Run("holdfast", func(b *testing.B) { ours = measureHoldfast(b) })
	b.Run("stock-pull", func(b *testing.B) { stock[slowPull] = measureSlowPull(b, pullingSwarm) })
	b.Run("holdfast-pull", func(b *testing.B) { ours[slowPull] = measureSlowPull(b, pullingCluster) })
	table := "| | stock | Holdfast | ratio |\n|---|---:|---:|---:|\n"
	for _, name := range []string{
		startOne, startBeside, updateSix, slowPull, createMany,
		listServices, listServices + uncached, listServices + throughEngine,
		makePending, listTasks, listTasks + uncached, listTasks + throughEngine,
		scaleDown, leaderMemory,
	} {
		table += fmt.Sprintf("| %s | %.3g | %.3g | **%.2f** |\n", name, stock[name], ours[name], ours[name]/stock[name])
	}
	fmt.Print(table) // go test cuts the log of a benchmark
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

func measureStock(b *testing.B) figures {
	b.Helper()
	machines, engines := threeEngines(b)
	engines[0].must("swarm", "init", "--advertise-addr", machines[0].IP)
	for _, e := range engines[1:] {
		e.must("swarm", "join", "--token", engines[0].must("swarm", "join-token", "-q", "manager"), machines[0].IP+":2377")
	}
	api := newTimedAPI(b, engines[0].dir+"/docker.sock")
	return measure(b, api, api, engines[0].process)
}

func measureHoldfast(b *testing.B) figures {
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

func measure(b *testing.B, api, atEngine timedAPI, leader *testcluster.Process) figures {
	b.Helper()
	f := figures{}
	step := func(name string, n int, do func(int)) {
		time.Sleep(2 * time.Second) // for what the last step has left to do
		f[name] = medianOf(n, do)
	}
	list := func(name, path string) {
		step(name, 9, func(int) { api.call(path, nil, nil) })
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
