package workers_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast/api"
	"holdfast/test/testcluster"
	"holdfast/test/workers"
)

func (u user) createService(name string, replicas uint64, mounts ...*api.Mount) error {
	container := &api.ContainerSpec{Image: "app:1", Env: []string{"A=1"}, Mounts: mounts}
	_, err := u.client.Control().CreateService(u.t.Context(), &api.CreateServiceRequest{Spec: &api.ServiceSpec{
		Annotations: api.Annotations{Name: name},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}},
		Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: replicas}},
	}})
	return err
}

func (u user) listServices(want int) error {
	r, err := u.client.Control().ListServices(u.t.Context(), &api.ListServicesRequest{})
	if err == nil && len(r.Services) != want {
		return fmt.Errorf("got %d services, want %d", len(r.Services), want)
	}
	return err
}

// serveEngine plays the API of an engine with 50 images in containerd's store, and with some volumes. It returns the path of its socket.
func serveEngine(b *testing.B, volumes *atomic.Int64) string {
	var listed []string
	for i := range 50 {
		listed = append(listed, fmt.Sprintf(`{"Id":"sha256:%064d","Size":1}`, i))
	}
	images := "[" + strings.Join(listed, ",") + "]"

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := "{}"
		switch path := r.URL.Path; {
		case strings.HasSuffix(path, "/volumes") || strings.HasSuffix(path, "/system/df"):
			var all []string
			for i := range volumes.Load() {
				all = append(all, fmt.Sprintf(`{"Name":"old%d","Driver":"local","UsageData":{"Size":1}}`, i))
			}
			answer = `{"Volumes":[` + strings.Join(all, ",") + `],"Images":` + images + "}"
		case strings.HasSuffix(path, "/images/json"):
			answer = images
		case strings.Contains(path, "/images/"):
			id := filepath.Base(filepath.Dir(path))
			answer = fmt.Sprintf(`{"Id":%q,"RepoDigests":["old@%[1]s"],"Metadata":{"LastTagTime":"2020-01-01T00:00:00Z"}}`, id)
		case strings.HasSuffix(path, "/info"):
			answer = `{"SystemTime":"2021-01-01T00:00:00Z","DriverStatus":[["driver-type","io.containerd.snapshotter.v1"]]}`
		case strings.HasSuffix(path, "/containers/json"):
			answer = "[]"
		}
		fmt.Fprint(w, answer) //nolint:errcheck // the manager reports it
	}))

	socket := filepath.Join(testcluster.ShortDir(b), "engine")
	listener, err := new(net.ListenConfig).Listen(b.Context(), "unix", socket)
	if err != nil {
		b.Fatal(err)
	}
	server.Listener.Close() //nolint:errcheck,gosec // it was not used
	server.Listener = listener
	server.Start()
	b.Cleanup(server.Close)
	return socket
}

// BenchmarkLocalVolumes asks 10 and 100 engines, each of which has 100 volumes, and 20 tasks with others. In between, it starts 100 tasks
// with volumes, whose plain counterpart has none.
func BenchmarkLocalVolumes(b *testing.B) {
	costs := map[string][]float64{}
	for _, engines := range []int{10, 100} {
		var volumes atomic.Int64
		p := newPriced(b)
		p.socket = serveEngine(b, &volumes)
		p.join(engines)
		p.wait("sessions", engines, func(w *workers.Worker) int { return min(1, w.Sessions()) })

		u, tasks := p.user(), 0
		perSlot := &api.Mount{Type: api.Mount_VOLUME, Source: "{{.Service.Name}}-{{.Task.Slot}}", Target: "/data"}
		started := func(n int, err error) error {
			u.check(err)
			tasks += n
			p.wait("containers", tasks, running)
			return nil
		}
		u.check(started(20*engines, together(2*engines, 8, func(i int) error { return u.createService(fmt.Sprint("app", i), 10, perSlot) })))

		measure := func(name string, calls int, call func() error) {
			costs[name] = append(costs[name], p.cost(calls, call))
		}
		list := func() error { return u.ctl("old", engines*int(volumes.Load()), "volume", "ls", "--local") }
		measure("start relays", 1, list)
		volumes.Store(100)
		measure("ls that records", 1, list)
		measure("ls", 3, list)
		measure("df", 3, func() error { return u.ctl("127.1.", engines, "node", "df") })

		measure("create by go", 1, func() error { return started(100, u.createService("go", 100, perSlot)) })
		measure("create by ctl", 1, func() error {
			p.serve(100, "--mount", "src="+perSlot.Source+",dst=/data")
			return started(100, nil)
		})
		measure("create plain", 1, func() error { return started(100, u.createService("plain", 100)) })

		volumes.Store(0)
		measure("ls that forgets", 1, list)
	}

	for name, c := range costs {
		plain := 0.0
		if strings.HasPrefix(name, "create by") {
			plain = costs["create plain"][1]
		}
		b.Run(name, func(b *testing.B) { report(b, c[0], c[1], plain) })
	}
}
