package engines

import (
	"context"
	"fmt"
	"net/http"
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
	startOne     = "create a service with one task, until the task runs"
	startBeside  = "create a service with one task while 10,000 other tasks are pending"
	updateSix    = "rolling update of 6 tasks, until all new tasks run"
	slowPull     = "time without a running task in an update of one replica, whose pull takes 5 seconds"
	createMany   = "create 1,000 services from 16 clients"
	listServices = "list 1,000 services"
	makePending  = "create 10,000 tasks, until all are pending"
	listTasks    = "list 10,000 tasks"
	scaleDown    = "scale a service from 10,000 tasks to 0"
	leaderMemory = "resident memory of the leader with these services and tasks, in MiB"
	cached       = ", repeated call (cached in Holdfast)"
	uncached     = ", first call (not cached)"
)

// Each row is a median. Quick calls vary more, and get more samples.
const samples, quickSamples = 5, 25

type measured map[string]float64

// BenchmarkBesideSwarm lets a stock swarm and then Holdfast do the same, on three machines that each have a manager and an engine.
func BenchmarkBesideSwarm(b *testing.B) {
	stock, ours := measured{}, measured{}
	b.Run("stock", func(b *testing.B) { stock = measure(startStock(b)) })
	b.Run("holdfast", func(b *testing.B) { ours = measure(startHoldfast(b)) })
	b.Run("stock-pull", func(b *testing.B) { stock[slowPull] = measureSlowPull(b, pullingSwarm) })
	b.Run("holdfast-pull", func(b *testing.B) { ours[slowPull] = measureSlowPull(b, pullingCluster) })
	table := figures.Table{{"measurement", "stock swarm", "Holdfast", "ratio"}}
	for _, name := range []string{
		startOne, startBeside, updateSix, slowPull, createMany,
		listServices + cached, listServices + uncached,
		makePending, listTasks + cached, listTasks + uncached,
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

func startStock(b *testing.B) sampler {
	b.Helper()
	machines, engines := threeEngines(b)
	engines[0].must("swarm", "init", "--advertise-addr", machines[0].IP)
	for _, e := range engines[1:] {
		e.must("swarm", "join", "--token", engines[0].must("swarm", "join-token", "-q", "manager"), machines[0].IP+":2377")
	}
	api := newTimedAPI(b, engines[0].dir+"/docker.sock")
	return newSampler(b, api, engines, engines[0].process)
}

func startHoldfast(b *testing.B) sampler {
	b.Helper()
	machines, engines := threeEngines(b)
	socket := filepath.Join(testcluster.ShortDir(b), "docker.sock")
	m := newManagersWith(b, machines, map[int][]string{0: {"--listen-docker-api", "unix://" + socket}})
	token := strings.TrimSpace(m.ctl("cluster", "token", "manager", "-q"))
	for i, e := range engines {
		e.must("swarm", "join", "--token", token, "--listen-addr", "0.0.0.0:2378", machines[i].IP+":2377")
	}
	for _, e := range engines {
		atEngine := newTimedAPI(b, e.dir+"/docker.sock")
		testcluster.Wait(b, "a manager engine", func(context.Context) error { return atEngine.try("/services", nil, nil) })
	}
	return newSampler(b, newTimedAPI(b, socket), engines, m.processes[0])
}

func median(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }

// sampler measures one system.
type sampler struct {
	api, atEngine, atFollower timedAPI
	leader                    *testcluster.Process
	samples                   map[string][]float64
}

// once adds a sample.
func (s sampler) once(name string, do func()) {
	began := time.Now()
	do()
	s.samples[name] = append(s.samples[name], time.Since(began).Seconds())
}

// repeat adds some samples, after a pause for what the last step has left to do.
func (s sampler) repeat(name string, n int, do func(i int)) {
	time.Sleep(2 * time.Second)
	for i := range n {
		s.once(name, func() { do(i) })
	}
}

func newSampler(b *testing.B, api timedAPI, engines []*engine, leader *testcluster.Process) sampler {
	b.Helper()
	return sampler{
		api: api, atEngine: newTimedAPI(b, engines[0].dir+"/docker.sock"), atFollower: newTimedAPI(b, engines[1].dir+"/docker.sock"),
		leader: leader, samples: map[string][]float64{},
	}
}

func measure(s sampler) measured {
	s.repeat(startOne, 9, func(i int) { s.api.start(fmt.Sprint("a", i), 1) })
	s.updates()
	s.manyServices()
	s.manyTasks()

	f := measured{}
	for name, all := range s.samples {
		f[name] = median(all)
	}
	return f
}

func (s sampler) updates() {
	const poll = 50 * time.Millisecond
	s.api.start("web", 6)
	for i := range samples {
		time.Sleep(4 * time.Second) // for the rest of the monitor period
		s.repeat(updateSix, 1, func(int) {
			image := fmt.Sprint("app:", 2-i%2)
			s.api.update("web", func(spec *dockerswarm.ServiceSpec) { spec.TaskTemplate.ContainerSpec.Image = image })
			s.api.await("web", 6, dockerswarm.TaskStateRunning, image, poll)
		})
	}
}

// forManyServices lets 16 clients do something with 1,000 names.
func (s sampler) forManyServices(do func(name string) error) {
	var clients errgroup.Group
	clients.SetLimit(16)
	for i := range 1000 {
		clients.Go(func() error { return do(fmt.Sprint("s", i)) })
	}
	if err := clients.Wait(); err != nil {
		s.api.b.Fatal(err)
	}
}

func (s sampler) createStopped(name string) error {
	return s.api.try("/services/create", specOf(name, 0), nil)
}

func (s sampler) createPending(name string) {
	const many = 10_000
	s.api.call("/services/create", specOf(name, many, "node.labels.no==1"), nil)
	s.api.await(name, many, dockerswarm.TaskStatePending, "app:1", 250*time.Millisecond)
}

func (s sampler) manyServices() {
	for i := range samples {
		if i > 0 {
			s.forManyServices(func(name string) error { return s.api.send(http.MethodDelete, "/services/"+name, nil, nil) })
		}
		s.repeat(createMany, 1, func(int) { s.forManyServices(s.createStopped) })
		s.lists(listServices, "/services?status=true")
	}
}

// lists measures the lists of objects that have just been created.
func (s sampler) lists(name, path string) {
	// Holdfast keeps the JSON of objects for each version of the API. Only the usual one may have been used while they were created.
	other := s.api
	other.version = "1.43"
	s.repeat(name+uncached, 1, func(int) { other.call(path, nil, nil) })
	for range quickSamples / samples {
		s.once(name+cached, func() { other.call(path, nil, nil) })
	}
}

func (s sampler) manyTasks() {
	const poll = 250 * time.Millisecond
	for i := range samples {
		name := fmt.Sprint("big", i)
		s.repeat(makePending, 1, func(int) { s.createPending(name) })

		time.Sleep(5 * time.Second)
		s.lists(listTasks, "/tasks")
		s.repeat(startBeside, 2, func(n int) { s.api.start(fmt.Sprintf("b%d-%d", i, n), 1) })
		s.samples[leaderMemory] = append(s.samples[leaderMemory], s.leader.ResidentMiB())

		s.repeat(scaleDown, 1, func(int) {
			s.api.update(name, func(spec *dockerswarm.ServiceSpec) { *spec.Mode.Replicated.Replicas = 0 })
			s.api.await(name, 0, "", "app:1", poll)
		})
	}
}
