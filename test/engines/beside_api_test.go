package engines

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	dockerswarm "github.com/moby/moby/api/types/swarm"
)

// timedAPI is a client of Docker's API for benchmarks. It keeps its connections, and decodes only what it is asked to.
type timedAPI struct {
	b       *testing.B
	client  *http.Client
	version string
}

func newTimedAPI(b *testing.B, socket string) timedAPI {
	b.Helper()
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}
	b.Cleanup(transport.CloseIdleConnections)
	return timedAPI{b, &http.Client{Transport: transport, Timeout: 2 * within}, "1.44"}
}

// try sends a body unless it is nil, and decodes the reply unless into is nil.
func (a timedAPI) try(path string, body, into any) error {
	if body == nil {
		return a.send(http.MethodGet, path, nil, into)
	}
	data, _ := json.Marshal(body) //nolint:errchkjson // the specs of this file
	return a.send(http.MethodPost, path, data, into)
}

func (a timedAPI) send(method, path string, data []byte, into any) error {
	request, err := http.NewRequestWithContext(a.b.Context(), method, "http://docker/v"+a.version+path, bytes.NewReader(data))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	r, err := a.client.Do(request)
	if err != nil {
		return err
	}
	defer r.Body.Close() //nolint:errcheck // it is only read
	switch {
	case r.StatusCode >= http.StatusMultipleChoices:
		text, err := io.ReadAll(r.Body)
		return errors.Join(fmt.Errorf("%s: %s", path, text), err)
	case into != nil:
		return json.NewDecoder(r.Body).Decode(into)
	}
	_, err = io.Copy(io.Discard, r.Body)
	return err
}

func (a timedAPI) call(path string, body, into any) {
	a.b.Helper()
	if err := a.try(path, body, into); err != nil {
		a.b.Fatal(err)
	}
}

func specOf(name string, replicas uint64, constraints ...string) dockerswarm.ServiceSpec {
	return dockerswarm.ServiceSpec{
		Annotations: dockerswarm.Annotations{Name: name},
		Mode:        dockerswarm.ServiceMode{Replicated: &dockerswarm.ReplicatedService{Replicas: &replicas}},
		TaskTemplate: dockerswarm.TaskSpec{
			ContainerSpec: &dockerswarm.ContainerSpec{Image: "app:1", StopSignal: "KILL"},
			Placement:     &dockerswarm.Placement{Constraints: constraints},
		},
	}
}

func (a timedAPI) update(name string, change func(*dockerswarm.ServiceSpec)) {
	a.b.Helper()
	var s dockerswarm.Service
	a.call("/services/"+name, nil, &s)
	change(&s.Spec)
	a.call(fmt.Sprintf("/services/%s/update?version=%d", s.ID, s.Version.Index), s.Spec, nil)
}

// await asks until a service has n tasks in a state and with an image. For "", any state counts.
func (a timedAPI) await(service string, n int, state dockerswarm.TaskState, image string, pause time.Duration) {
	a.b.Helper()
	for end := time.Now().Add(5 * within); time.Now().Before(end); time.Sleep(pause) {
		var tasks []struct {
			Status struct{ State dockerswarm.TaskState }
			Spec   struct{ ContainerSpec struct{ Image string } }
		}
		a.call("/tasks?"+filter("service", service), nil, &tasks)
		found := 0
		for _, t := range tasks {
			if (state == "" || t.Status.State == state) && t.Spec.ContainerSpec.Image == image {
				found++
			}
		}
		if found == n {
			return
		}
	}
	a.b.Fatalf("%s does not get %d tasks that are %s", service, n, state)
}

func (a timedAPI) start(name string, replicas uint64) {
	a.b.Helper()
	a.call("/services/create", specOf(name, replicas), nil)
	a.await(name, int(replicas), dockerswarm.TaskStateRunning, "app:1", 10*time.Millisecond) //nolint:gosec // a few
}
