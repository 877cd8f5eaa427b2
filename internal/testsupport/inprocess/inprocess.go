// Package inprocess runs real managers, with their files and sockets, in the process of a test.
package inprocess

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/wire/connection"
	"holdfast/manager"
	"holdfast/manager/state/raft"
)

// Manager is a manager that runs in this process.
type Manager struct {
	*manager.Manager
	Ready manager.Ready
}

// FirstAddr is the address in a new cluster's membership until its first manager reports the real one.
const FirstAddr = "127.0.0.1:1"

// Start runs a manager until the test ends.
func Start(t testing.TB, dir string, cfg manager.Config) Manager {
	t.Helper()
	ready := make(chan manager.Ready, 1)
	cfg.StateDir = dir
	cfg.Control = filepath.Join(dir, "s")
	cfg.Remote = "127.0.0.1:0"
	cfg.Hostname = filepath.Base(dir)
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.Ready = func(r manager.Ready) { ready <- r }
	if cfg.Join == "" {
		if _, err := manager.Init(dir, FirstAddr, cfg.Hostname); err != nil && !errkind.Is(err, errkind.Exists) {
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
		return Manager{m, r}
	case err := <-done:
		done <- err
		t.Fatalf("manager %s: %v", cfg.Hostname, err)
	}
	panic("unreachable")
}

// StartThree runs a cluster of three managers. The first one leads.
func StartThree(t testing.TB, cfg manager.Config) []Manager {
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
	first := Start(t, filepath.Join(base, "m1"), cfg)
	resp, err := api.NewControlClient(first.Control(t)).ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Join, cfg.Token = first.Ready.Remote, resp.Clusters[0].RootCA.JoinTokens.Manager
	return []Manager{first, Start(t, filepath.Join(base, "m2"), cfg), Start(t, filepath.Join(base, "m3"), cfg)}
}

// Control returns a connection to the control socket.
func (r Manager) Control(t testing.TB) *grpc.ClientConn {
	t.Helper()
	return Dial(t, "unix://"+r.Ready.Control, insecure.NewCredentials())
}

// Remote returns a connection for a person called jane, through the network.
func (r Manager) Remote(t testing.TB) *grpc.ClientConn {
	t.Helper()
	keys := ca.NewKeychain(time.Now)
	b, err := ca.ParseBundle(r.Certificate(t))
	if err == nil {
		err = keys.Replace(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return Dial(t, r.Ready.Remote, keys.Client())
}

// Certificate returns a client certificate for a person called jane, as ctl writes it to a file.
func (r Manager) Certificate(t testing.TB) []byte {
	t.Helper()
	key, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	resp, err := holdfast.NewClusterClient(r.Control(t)).IssueCertificate(t.Context(), &holdfast.IssueCertificateRequest{
		Name: "jane", CSR: request, TTL: types.DurationProto(time.Hour),
	})
	if err != nil {
		t.Fatal(err)
	}
	return ca.Bundle{Chain: resp.Certificate, Key: key, Roots: resp.Roots}.Encode()
}

// Dial returns a connection that is closed when the test ends.
func Dial(t testing.TB, target string, creds credentials.TransportCredentials) *grpc.ClientConn {
	t.Helper()
	const grpcDefault = 4 << 20 // the largest reply that other clients accept
	conn, err := connection.New(target, creds, time.Second, grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(grpcDefault)))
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

// ServiceSpec returns the spec of a service with one replica.
func ServiceSpec(name string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: name},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "nginx"}}},
		Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}
}

// Eventually waits until a condition is true, and fails the test after a minute.
func Eventually(t *testing.T, ok func() bool) {
	t.Helper()
	timeout := time.After(time.Minute)
	for !ok() {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-timeout:
			t.Fatal("the condition did not become true within a minute")
		}
	}
}
