package engines

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"

	"holdfast/internal/registrytest"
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

// downtimeOfSlowPull updates a service with one replica and default settings three times. It returns the median of the seconds from the
// end of the old container to the start of the new one, as the engine has recorded them.
func downtimeOfSlowPull(b *testing.B, api timedAPI, e *engine) float64 {
	b.Helper()
	const name, updates, poll = "pulled", 3, 250 * time.Millisecond
	registry := newSlowRegistry(b, e)
	api.call("/services/create", specOf(name, 1, "node.hostname=="+e.hostname()), nil)
	api.await(name, 1, dockerswarm.TaskStateRunning, "app:1", poll)
	for i := range updates {
		image := fmt.Sprintf("%s/app:%d", registry.addr, i)
		e.must("tag", "app:1", image)
		e.must("push", image)
		e.must("rmi", image)
		registry.holdsNext.Store(true)
		api.update(name, func(s *dockerswarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = image })
		api.await(name, 1, dockerswarm.TaskStateRunning, image, poll)
		if registry.holdsNext.Load() {
			b.Fatalf("%s was not pulled", image)
		}
		time.Sleep(6 * time.Second) // for the monitor period
	}
	runs, err := (&site{engines: []*engine{e}}).runs(b.Context(), name)
	if err != nil || len(runs) != updates+1 {
		b.Fatalf("the containers are %v: %v", runs, err)
	}
	slices.SortFunc(runs, func(x, y containerRun) int { return x.StartedAt.Compare(y.StartedAt) })
	var gaps []float64
	for i := range updates {
		gaps = append(gaps, runs[i+1].StartedAt.Sub(runs[i].FinishedAt).Seconds())
	}
	slices.Sort(gaps)
	return gaps[updates/2]
}
