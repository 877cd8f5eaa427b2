package orchestrator_test

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/rules/copies"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// BenchmarkRecordedVolumes creates and places tasks on 100 nodes. "growth" compares the CPU time for 10,000 recorded volumes with that for
// 1,000, and "x-plain" compares it with that of the same tasks without volumes.
func BenchmarkRecordedVolumes(b *testing.B) {
	for name, of := range map[string]func(volumes int) deployment{
		"100 beside them":     func(n int) deployment { return deployment{recorded: n, services: 100, replicas: 1} },
		"one in each service": func(n int) deployment { return deployment{services: n, replicas: 1} },
		"one in each slot":    func(n int) deployment { return deployment{services: 10, replicas: n / 10, suffix: "-{{.Task.Slot}}"} },
		"one on each node":    func(n int) deployment { return deployment{services: n / 100, replicas: 100} },
	} {
		b.Run(name, func(b *testing.B) {
			var small, large, plain float64
			for b.Loop() {
				without := of(10_000)
				without.recorded, without.isPlain = 0, true
				small, large, plain = small+of(1000).place(b), large+of(10_000).place(b), plain+without.place(b)
			}
			b.ReportMetric(large*1000/float64(b.N), "cpu-ms")
			b.ReportMetric(large/small, "growth")
			b.ReportMetric(large/plain, "x-plain")
		})
	}
}

// deployment is some new services, each with a volume of its own, in a cluster that has recorded other volumes.
type deployment struct {
	recorded, services, replicas int
	suffix                       string // of the volumes' names
	isPlain                      bool   // the services have no volumes
}

// place returns the seconds of CPU time until all tasks have their nodes.
func (d deployment) place(b *testing.B) float64 {
	const nodes = 100
	s := storetest.NewLeader(b, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store
	repeat := func(times int, write func(tx *store.Tx, i int) error) {
		for i := range times {
			if _, err := s.Update(b.Context(), func(tx *store.Tx) error { return write(tx, i) }); err != nil {
				b.Fatal(err)
			}
		}
	}

	repeat(1, func(tx *store.Tx, _ int) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: store.Format, Spec: api.ClusterSpec{Controllers: true}})
		return err
	})
	repeat(nodes, func(tx *store.Tx, i int) error {
		_, err := store.Nodes.Create(tx, &api.Node{
			ID: fmt.Sprint("n", i), Status: api.NodeStatus{State: api.NodeStatus_READY, Addr: "10.0.0.1"},
			Description: &api.NodeDescription{Hostname: fmt.Sprint("n", i)},
		})
		return err
	})
	repeat(d.recorded, func(tx *store.Tx, i int) error {
		return copies.Edit(tx, &api.SlotHome{NodeID: fmt.Sprint("n", i%nodes)}, fmt.Sprint("other", i), func(*api.LocalVolume) {})
	})
	repeat(d.services, func(tx *store.Tx, i int) error {
		container := &api.ContainerSpec{Image: "app:1"}
		if !d.isPlain {
			container.Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: fmt.Sprint("data", i, d.suffix), Target: "/data"}}
		}
		_, err := store.Services.Create(tx, &api.Service{Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: fmt.Sprint("app", i)},
			Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}},
			Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: uint64(d.replicas)}},
		}})
		return err
	})
	copies.IsFull(s.Root()) // a leader has counted the records long before

	began := cpuSeconds(b)
	runUntilIdle(b, &orchestrator.Services{Store: s, ClusterID: "c", Clock: time.Now}, leader.Changes{All: true})
	runUntilIdle(b, &orchestrator.Scheduler{Store: s, ClusterID: "c", Clock: time.Now}, leader.Changes{All: true})
	took := cpuSeconds(b) - began

	if n, err := store.Tasks.CountBy(s.Root(), store.ByTaskState(api.TaskState_ASSIGNED)); err != nil || n != d.services*d.replicas {
		b.Fatal(n, err)
	}
	return took
}

func cpuSeconds(b *testing.B) float64 {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
}
