package manager_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/wire/codec"
	"holdfast/manager"
)

// BenchmarkCreate creates services over gRPC on the leader of three managers, with a real log on disk. "serial"
// allows one transaction at a time, like a store that holds its lock during a round of consensus.
func BenchmarkCreate(b *testing.B) {
	for _, pipeline := range []struct {
		name string
		max  int
	}{{"pipelined", 0}, {"serial", 1}} {
		for _, clients := range []int{1, 16, 64, 256} {
			b.Run(fmt.Sprintf("%s/clients=%d", pipeline.name, clients), func(b *testing.B) {
				benchmarkCreate(b, pipeline.max, clients)
			})
		}
	}
}

// BenchmarkCreateTogether is like BenchmarkCreate, through the Go client, which sends the writes of many goroutines together.
func BenchmarkCreateTogether(b *testing.B) {
	for _, clients := range []int{1, 16, 256, 1024} {
		b.Run(fmt.Sprintf("clients=%d", clients), func(b *testing.B) {
			leader := startThree(b, manager.Config{})[0]
			c, err := client.New(client.Options{Endpoints: []string{leader.ready.Remote}, Certificate: leader.certificate(b)})
			if err != nil {
				b.Fatal(err)
			}
			defer c.Close()
			measureCreates(b, leader, clients, func(int) api.ControlClient { return c.Control() })
		})
	}
}

func benchmarkCreate(b *testing.B, maxPending, clients int) {
	leader := startThree(b, manager.Config{MaxPending: maxPending})[0]
	var conns []*grpc.ClientConn
	for range min(clients, 8) {
		conns = append(conns, leader.remote(b))
	}
	measureCreates(b, leader, clients, func(client int) api.ControlClient { return api.NewControlClient(conns[client%len(conns)]) })
}

// benchSpec returns the spec of a service that is about 512 bytes long.
func benchSpec(name string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: name, Labels: map[string]string{"filler": strings.Repeat("x", 350)}},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "nginx:latest"}}},
		Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}
}

func measureCreates(b *testing.B, leader running, clients int, of func(client int) api.ControlClient) {
	create := func(client, i int) error {
		_, err := of(client).CreateService(b.Context(), &api.CreateServiceRequest{
			Spec: benchSpec(fmt.Sprintf("s%d-%d", client, i)),
		})
		return err
	}
	syncs := leader.Counters().Log.Syncs
	measure(b, clients, "create", 1, create)
	b.ReportMetric(float64(leader.Counters().Log.Syncs-syncs)/float64(b.N), "fsyncs/create")
}

// measure calls do b.N times from many clients at once. It reports the rate, and the processor time of clients and managers, for
// each of the things that a call handles.
func measure(b *testing.B, clients int, thing string, each int, do func(client, i int) error) {
	cpu := processorTime(b)
	var next atomic.Int64
	var group sync.WaitGroup
	b.ResetTimer()
	for c := range clients {
		group.Go(func() {
			for i := next.Add(1); i <= int64(b.N); i = next.Add(1) {
				if err := do(c, int(i)); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
	b.StopTimer()
	b.ReportMetric(float64(b.N*each)/b.Elapsed().Seconds(), thing+"s/s")
	b.ReportMetric(float64((processorTime(b)-cpu).Microseconds())/float64(b.N*each), "cpu-µs/"+thing)
}

// BenchmarkTransaction creates 100 services in each transaction, from 16 clients, as BenchmarkCreate does.
func BenchmarkTransaction(b *testing.B) {
	const clients, each = 16, 100
	leader := startThree(b, manager.Config{})[0]
	conn := leader.remote(b)
	measure(b, clients, "object", each, func(_, i int) error {
		r := &holdfast.TxnRequest{}
		for n := range each {
			o := &holdfast.Object{}
			o.SetValue(&api.Service{Spec: *benchSpec(fmt.Sprintf("s%d-%d", i, n))})
			r.Operations = append(r.Operations, &holdfast.Operation{Op: &holdfast.Operation_Create{Create: o}})
		}
		_, err := holdfast.NewObjectsClient(conn).Txn(b.Context(), r)
		return err
	})
}

// BenchmarkGet reads services over gRPC from the leader of three managers, from 64 clients. Every read is linearizable.
func BenchmarkGet(b *testing.B) {
	const clients = 64
	leader := startThree(b, manager.Config{})[0]
	var conns []api.ControlClient
	for range 8 {
		conns = append(conns, api.NewControlClient(leader.remote(b)))
	}
	var ids []string
	for i := range 1000 {
		r, err := conns[0].CreateService(b.Context(), &api.CreateServiceRequest{Spec: benchSpec(fmt.Sprint("s", i))})
		if err != nil {
			b.Fatal(err)
		}
		ids = append(ids, r.Service.ID)
	}
	measure(b, clients, "get", 1, func(client, i int) error {
		_, err := conns[client%len(conns)].GetService(b.Context(), &api.GetServiceRequest{ServiceID: ids[i%len(ids)]})
		return err
	})
}

// BenchmarkList lists 10,000 services over gRPC, for one client.
func BenchmarkList(b *testing.B) {
	const services = 10_000
	conn := startThree(b, manager.Config{})[0].remote(b)
	control, objects := api.NewControlClient(conn), holdfast.NewObjectsClient(conn)
	asTheGoClient := []grpc.CallOption{grpc.MaxCallRecvMsgSize(64 << 20), grpc.ForceCodecV2(codec.New())}
	var creating errgroup.Group
	creating.SetLimit(64)
	for i := range services {
		creating.Go(func() error {
			_, err := control.CreateService(b.Context(), &api.CreateServiceRequest{Spec: benchSpec(fmt.Sprint("s", i))})
			return err
		})
	}
	if err := creating.Wait(); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		request := &holdfast.ListRequest{Kind: holdfast.Kind_KIND_SERVICE, Limit: services}
		r, err := objects.List(b.Context(), request, asTheGoClient...)
		if err != nil || len(r.Objects) != services {
			b.Fatal(len(r.GetObjects()), err)
		}
	}
}

// processorTime returns the CPU time that this process has used.
func processorTime(t testing.TB) time.Duration {
	t.Helper()
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
