package workers_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/internal/testsupport/figures"
	"holdfast/test/testcluster"
)

// BenchmarkPage reports how long the views of "ctl ui" take with 1,000 services and 95,000 tasks: the longest of five requests, in
// seconds. A twentieth of the services find no node.
func BenchmarkPage(b *testing.B) {
	const services, stuck, replicas, engines = 1000, 50, 95, 950
	f := &fleet{Cluster: testcluster.New(b, 1), t: b}
	f.join(engines)
	var writers errgroup.Group
	writers.SetLimit(4)
	for i := range services {
		spec := &api.ServiceSpec{
			Annotations: api.Annotations{Name: fmt.Sprint("app", i)},
			Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: replicas}},
			Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}},
		}
		spec.Annotations.Labels = map[string]string{"com.docker.stack.namespace": fmt.Sprint("stack", i/10)}
		if i < stuck {
			spec.Task.Placement = &api.Placement{Constraints: []string{"node.labels.disk==ssd"}}
		}
		writers.Go(func() error {
			_, err := f.Members[0].Client().Control().CreateService(b.Context(), &api.CreateServiceRequest{Spec: spec})
			return err
		})
	}
	if err := writers.Wait(); err != nil {
		b.Fatal(err)
	}
	f.await("containers", (services-stuck)*replicas, running)
	p := testcluster.OpenPage(b, "--socket", f.Members[0].Endpoint())
	p.Await("", fmt.Sprint((services-stuck)*replicas, " tasks running"))
	table := figures.Table{{"view", "seconds"}}
	for _, view := range []struct{ name, path string }{
		{"overview", ""},
		{"list of services", "services"},
		{"one service", "service?name=app500"},
		{"list of stacks", "stacks"},
		{"one stack", "stack?name=stack1"},
		{"list of nodes", "nodes"},
		{"changes", "changes"},
		{"list of networks", "networks"},
	} {
		var longest time.Duration
		for range 5 {
			began := time.Now()
			if v := p.Get(view.path); v.Status != http.StatusOK {
				b.Fatalf("%s: %s", view.name, v.Text())
			}
			longest = max(longest, time.Since(began))
		}
		table.Add(view.name, fmt.Sprintf("%.2f", longest.Seconds()))
	}
	figures.Report(b, "ui", table)
}
