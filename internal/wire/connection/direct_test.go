package connection_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"holdfast/internal/wire/connection"
)

// A connection uses neither the proxy of the environment nor a service config from DNS.
func TestConnectionsAreDirect(t *testing.T) {
	var proxied, queries atomic.Int32
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		proxied.Add(1)
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()
	t.Setenv("HTTPS_PROXY", proxy.URL) // net/http reads these once, so no other test of this package may connect earlier
	t.Setenv("NO_PROXY", "")
	t.Setenv("no_proxy", "")

	resolver := net.DefaultResolver
	defer func() { net.DefaultResolver = resolver }()
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		queries.Add(1)
		return nil, errors.New("there is no name server")
	}}

	port := serveHealth(t)
	for name, host := range map[string]string{
		"an address": "0.0.0.0", // it leads to loopback, but is not exempt from proxies like 127.0.0.1
		"a name":     "localhost",
	} {
		_, err := connection.Call[healthpb.HealthCheckResponse](t.Context(), net.JoinHostPort(host, port), insecure.NewCredentials(),
			healthpb.Health_Check_FullMethodName, &healthpb.HealthCheckRequest{})
		if p, q := proxied.Swap(0), queries.Swap(0); err != nil || p != 0 || q != 0 {
			t.Errorf("%s: %d requests to the proxy, %d DNS queries, error %v", name, p, q, err)
		}
	}
}

// serveHealth starts a gRPC server on loopback, and returns its port.
func serveHealth(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	healthpb.RegisterHealthServer(s, health.NewServer())
	go s.Serve(l) //nolint:errcheck // the calls fail if it does
	t.Cleanup(s.Stop)
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	return port
}
