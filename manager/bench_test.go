package manager_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/ca"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/encoding/codec"
	"holdfast/manager"
	"holdfast/manager/state/raft"
)

// running is a manager that runs in this process.
type running struct {
	*manager.Manager
	ready manager.Ready
}

// firstAddr is the address in a new cluster's membership until its first manager reports the real one.
const firstAddr = "127.0.0.1:1"

// start runs a manager until the test ends.
func start(t testing.TB, dir string, cfg manager.Config) running {
	t.Helper()
	ready := make(chan manager.Ready, 1)
	cfg.StateDir = dir
	cfg.Control = filepath.Join(dir, "s")
	cfg.Remote = "127.0.0.1:0"
	cfg.Hostname = filepath.Base(dir)
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.Ready = func(r manager.Ready) { ready <- r }
	if cfg.Join == "" {
		if _, err := manager.Init(dir, firstAddr, cfg.Hostname); err != nil && !errkind.Is(err, errkind.Exists) {
			t.Fatal(err)
		}
	}
	m, err := manager.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil && !errors.Is(err, raft.ErrRemoved) {
			t.Errorf("manager %s: %v", cfg.Hostname, err)
		}
	})
	select {
	case r := <-ready:
		return running{m, r}
	case err := <-done:
		done <- err
		t.Fatalf("manager %s: %v", cfg.Hostname, err)
	}
	panic("unreachable")
}

// startThree runs a cluster of three managers. The first one leads.
func startThree(t testing.TB, cfg manager.Config) []running {
	t.Helper()
	base, err := os.MkdirTemp("", "hf") // the path of a socket is limited to 107 characters
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(base); err != nil {
			t.Error(err)
		}
	})
	first := start(t, filepath.Join(base, "m1"), cfg)
	resp, err := api.NewControlClient(first.control(t)).ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Join, cfg.Token = first.ready.Remote, resp.Clusters[0].RootCA.JoinTokens.Manager
	return []running{first, start(t, filepath.Join(base, "m2"), cfg), start(t, filepath.Join(base, "m3"), cfg)}
}

// control returns a connection to the control socket.
func (r running) control(t testing.TB) *grpc.ClientConn {
	t.Helper()
	return dial(t, "unix://"+r.ready.Control, insecure.NewCredentials())
}

// remote returns a connection for a person called jane, through the network.
func (r running) remote(t testing.TB) *grpc.ClientConn {
	t.Helper()
	keys := ca.NewKeychain(time.Now)
	b, err := ca.ParseBundle(r.certificate(t))
	if err == nil {
		err = keys.Replace(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dial(t, r.ready.Remote, keys.Client())
}

// certificate returns a client certificate for a person called jane, as ctl writes it to a file.
func (r running) certificate(t testing.TB) []byte {
	t.Helper()
	key, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	resp, err := holdfast.NewClusterClient(r.control(t)).IssueCertificate(t.Context(), &holdfast.IssueCertificateRequest{
		Name: "jane", CSR: request, TTL: types.DurationProto(time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	return ca.Bundle{Chain: resp.Certificate, Key: key, Roots: resp.Roots}.Encode()
}

func dial(t testing.TB, target string, creds credentials.TransportCredentials) *grpc.ClientConn {
	t.Helper()
	conn, err := grpc.NewClient(target, grpc.WithTransportCredentials(creds),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec.New())))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := conn.Close(); err != nil {
			t.Error(err)
		}
	})
	return conn
}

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
