package engines

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/internal/testsupport/registrytest"
	"holdfast/test/testcluster"
)

const pullTime = 5 * time.Second

// slowRegistry is a registry on the loopback address of one machine.
type slowRegistry struct {
	*registrytest.Registry
	addr      string
	holdsNext atomic.Bool // the next request for a manifest takes pullTime
}

func newSlowRegistry(b *testing.B, e *engine) *slowRegistry {
	b.Helper()
	l, err := openOn(e.machine, func() (net.Listener, error) { return (&net.ListenConfig{}).Listen(b.Context(), "tcp", "127.0.0.1:0") })
	if err != nil {
		b.Fatal(err)
	}
	r := &slowRegistry{Registry: registrytest.New(), addr: l.Addr().String()}
	server := &httptest.Server{Listener: l, Config: &http.Server{Handler: r, ReadHeaderTimeout: within}}
	server.Start()
	b.Cleanup(server.Close)
	return r
}

func (r *slowRegistry) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if strings.Contains(request.URL.Path, "/manifests/") && r.holdsNext.Swap(false) {
		time.Sleep(pullTime)
	}
	r.Registry.ServeHTTP(w, request)
}

// pullingSwarm makes an engine a stock swarm, and returns the socket of its API.
func pullingSwarm(_ *testing.B, e *engine) string {
	e.must("swarm", "init", "--advertise-addr", e.machine.IP)
	return e.dir + "/docker.sock"
}

// pullingCluster does the same with a manager of Holdfast on the engine's machine.
func pullingCluster(b *testing.B, e *engine) string {
	b.Helper()
	socket := filepath.Join(testcluster.ShortDir(b), "docker.sock")
	m := newManagersWith(b, []*testcluster.Machine{e.machine}, map[int][]string{0: {"--listen-docker-api", "unix://" + socket}})
	e.must("swarm", "join", "--token", strings.TrimSpace(m.ctl("cluster", "token", "worker", "-q")), e.machine.IP+":2377")
	return socket
}

// measureSlowPull updates a service with one replica and default settings several times. It returns the median of the seconds from the
// end of the old container to the start of the new one, as the engine has recorded them.
//
// It has a cluster of its own, because the engines of the other measurements pull no images.
func measureSlowPull(b *testing.B, start func(*testing.B, *engine) (socket string)) float64 {
	b.Helper()
	const name, updates, poll = "pulled", samples, 250 * time.Millisecond
	e := newEngineOf(b, testcluster.NewMachines(b, 1)[0], wrappedEngine(b, "unset DOCKER_SERVICE_PREFER_OFFLINE_IMAGE", ""))
	api, registry, built := newTimedAPI(b, start(b, e)), newSlowRegistry(b, e), e.image()
	e.must("tag", built, "built") // keeps the image when its other tags are removed
	push := func(version int) (image string) {
		image = fmt.Sprintf("%s/app:%d", registry.addr, version)
		e.must("tag", built, image)
		e.must("push", image)
		e.must("rmi", image)
		return image
	}
	spec := specOf(name, 1)
	spec.TaskTemplate.ContainerSpec.Image = push(0)
	api.call("/services/create", spec, nil)
	api.await(name, 1, dockerswarm.TaskStateRunning, spec.TaskTemplate.ContainerSpec.Image, poll)

	var gaps []float64
	for i := range updates {
		image := push(i + 1)
		registry.holdsNext.Store(true)
		api.update(name, func(s *dockerswarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = image })
		api.await(name, 1, dockerswarm.TaskStateRunning, image, poll)
		if registry.holdsNext.Load() {
			b.Fatalf("%s was not pulled", image)
		}
		time.Sleep(6 * time.Second) // for the monitor period

		runs, err := (&site{engines: []*engine{e}}).runs(b.Context(), name)
		if err != nil || len(runs) < 2 {
			b.Fatalf("the containers are %v: %v", runs, err)
		}
		slices.SortFunc(runs, func(x, y containerRun) int { return y.StartedAt.Compare(x.StartedAt) })
		gaps = append(gaps, runs[0].StartedAt.Sub(runs[1].FinishedAt).Seconds())
	}
	return median(gaps)
}
