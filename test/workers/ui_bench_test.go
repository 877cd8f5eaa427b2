package workers_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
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
	for name, path := range map[string]string{
		"overview": "", "services": "services", "service": "service?name=app500", "stacks": "stacks", "stack": "stack?name=stack1",
		"nodes": "nodes", "changes": "changes", "networks": "networks", "secrets": "secrets", "configs": "configs", "resources": "resources",
	} {
		var longest time.Duration
		for range 5 {
			began := time.Now()
			if v := p.Get(path); v.Status != http.StatusOK {
				b.Fatalf("%s: %s", path, v.Text())
			}
			longest = max(longest, time.Since(began))
		}
		b.ReportMetric(longest.Seconds(), name+"-seconds")
	}
}
