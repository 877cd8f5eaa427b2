package orchestrator_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// BenchmarkMany measures what the controllers do for 95,000 tasks on 2,384 nodes: all tasks are created, get a node, and then the service of
// one task is looked at, and all of them.
func BenchmarkMany(b *testing.B) {
	const nodes, services, each = 2384, 95, 1000
	for b.Loop() {
		b.StopTimer()
		s := storetest.NewLeader(b, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store
		update := func(fn func(tx *store.Tx) error) {
			if _, err := s.Update(b.Context(), fn); err != nil {
				b.Fatal(err)
			}
		}
		update(func(tx *store.Tx) error {
			_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Spec: api.ClusterSpec{Controllers: true}})
			return err
		})
		for i := range nodes {
			update(func(tx *store.Tx) error {
				_, err := store.Nodes.Create(tx, &api.Node{
					ID: fmt.Sprint("n", i), Status: api.NodeStatus{State: api.NodeStatus_READY, Addr: "10.0.0.1"},
					Description: &api.NodeDescription{Hostname: fmt.Sprint("n", i), Resources: &api.Resources{NanoCPUs: 8e9, MemoryBytes: 16 << 30}},
				})
				return err
			})
		}
		for i := range services {
			update(func(tx *store.Tx) error {
				_, err := store.Services.Create(tx, &api.Service{ID: fmt.Sprint("s", i), Spec: api.ServiceSpec{
					Annotations: api.Annotations{Name: fmt.Sprint("app", i)},
					Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}},
					Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: each}},
				}})
				return err
			})
		}
		b.StartTimer()
		var ahead time.Duration
		keeper := &orchestrator.Services{Store: s, ClusterID: "c", Clock: func() time.Time { return time.Now().Add(ahead) }}
		scheduler := &orchestrator.Scheduler{Store: s, ClusterID: "c", Clock: time.Now}
		run := func(what string, t leader.Task, c leader.Changes) {
			began := time.Now()
			runUntilIdle(b, t, c)
			b.ReportMetric(float64(time.Since(began).Milliseconds()), what+"-ms")
		}
		all := leader.Changes{All: true}
		run("create", keeper, all)
		run("place", scheduler, all)
		run("look", keeper, all)
		// Each of these passes is for one service, as after a report of an engine, or a change of the service.
		for what, changed := range map[string]state.Object{"task": &api.Task{ServiceID: "s0"}, "service": store.Services.Get(s.Root(), "s0")} {
			const passes = 100
			began := time.Now()
			for range passes {
				ahead += time.Second // the agenda lets a large service rest between two passes
				runUntilIdle(b, keeper, leader.Changes{Objects: []state.Change{{New: changed}}})
			}
			b.ReportMetric(time.Since(began).Seconds()*1000/passes, "after-"+what+"-ms")
		}
		update(func(tx *store.Tx) error {
			_, err := store.Tasks.Create(tx, &api.Task{ServiceID: "s0", Slot: each + 1, DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_PENDING}})
			return err
		})
		run("place-one", scheduler, all)
	}
}

// runUntilIdle repeats a task for as long as it asks to go on at once. One run does only a part of much work.
func runUntilIdle(b *testing.B, t leader.Task, c leader.Changes) {
	for ; ; c = (leader.Changes{}) {
		again, err := t.Run(b.Context(), c)
		if err != nil {
			b.Fatal(err)
		}
		if again == 0 || again > 10*time.Millisecond {
			return
		}
	}
}
