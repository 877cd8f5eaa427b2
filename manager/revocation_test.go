package manager_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/manager"
)

// issue returns a person's certificate from a call on a connection.
func issue(t *testing.T, conn grpc.ClientConnInterface, name string, ttl time.Duration) ca.Bundle {
	t.Helper()
	key, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	r := must(holdfast.NewClusterClient(conn).IssueCertificate(t.Context(), &holdfast.IssueCertificateRequest{
		Name: name, CSR: request, TTL: types.DurationProto(ttl),
	}))
	return ca.Bundle{Chain: r.Certificate, Key: key, Roots: r.Roots}
}

// A certificate that a person makes ends with theirs, be it by expiry or by revocation. The audit log has both.
func TestCertificateEndsWithItsIssuer(t *testing.T) {
	t.Parallel()
	log := &buffer{}
	managers := startThree(t, manager.Config{AuditLog: log})
	local := managers[0].control(t)
	jane, joe := issue(t, local, "jane", time.Hour), issue(t, local, "joe", time.Hour)
	bob := issue(t, managers[1].as(t, jane), "bob", 300*day) // forwarded
	carl := issue(t, managers[0].as(t, bob), "carl", time.Minute)
	janes, bobs := must(ca.Describe(jane.Chain)), must(ca.Describe(bob.Chain))
	if !bobs.Valid.Until.Equal(janes.Valid.Until) {
		t.Errorf("jane's certificate expires at %v, and bob's at %v", janes.Valid.Until, bobs.Valid.Until)
	}
	access := holdfast.NewAccessClient(local)
	_, err := access.RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: "jnae"})
	if !errkind.Is(errkind.FromStatus(err), errkind.NotFound) {
		t.Errorf("a typing error: %v", err)
	}
	must(access.RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: strings.ToUpper(janes.Serial())}))
	must(access.RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: "carl"}))
	for name, c := range map[string]struct {
		ca.Bundle
		accepted bool
	}{
		"jane": {jane, false}, "bob": {bob, false}, "carl": {carl, false}, "joe": {joe, true},
		"a new carl": {issue(t, local, "carl", day), true},
	} {
		if got := mayCall(t, managers[0].as(t, c.Bundle), "holdfast.v1.Objects/List"); got != c.accepted {
			t.Errorf("%s is accepted: %v", name, got)
		}
	}
	entry := fmt.Sprintf(`{"name":"bob","role":"holdfast-admin","serial":%q,"expires":%q}`,
		bobs.Serial(), bobs.Valid.Until.Format(time.RFC3339))
	if strings.Count(log.String(), entry) != 2 {
		t.Errorf("the audit log does not have %s twice:\n%s", entry, log)
	}
}

// However access ends, an open watch gets no token that is made then, its connection is closed, and the client says why.
func TestOpenStreamsEnd(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, local *grpc.ClientConn, clock *atomic.Int64){
		"revoked": func(t *testing.T, local *grpc.ClientConn, _ *atomic.Int64) {
			must(holdfast.NewAccessClient(local).RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: "jane"}))
		},
		"expired": func(_ *testing.T, _ *grpc.ClientConn, clock *atomic.Int64) { clock.Store(int64(2 * time.Hour)) },
		"rotated": func(t *testing.T, local *grpc.ClientConn, _ *atomic.Int64) {
			changeCluster(t, local, nil, func(s *api.ClusterSpec) { s.CAConfig.ForceRotate = 1 })
			eventually(t, func() bool { return tokensAndRoot(t, local).RootRotation == nil })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var ahead atomic.Int64
			m := start(t, filepath.Join(t.TempDir(), "m"), manager.WithClock(manager.Config{}, func() time.Time {
				return time.Now().Add(time.Duration(ahead.Load()))
			}))
			local := m.control(t)
			jane, before := issue(t, local, "jane", time.Hour), m.Cluster().RootCA.JoinTokens
			silent := must(healthpb.NewHealthClient(m.as(t, jane)).Watch(t.Context(), &healthpb.HealthCheckRequest{}))
			must(silent.Recv())
			c := must(client.New(client.Options{Endpoints: []string{m.ready.Remote}, Certificate: jane.Encode()}))
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var last error
			for e, err := range c.Watch(ctx, client.WatchOptions{Kinds: []holdfast.Kind{holdfast.Kind_KIND_CLUSTER}}) {
				switch last = err; {
				case err != nil:
				case e.Type == client.Synced:
					end(t, local, &ahead)
					changeCluster(t, local, &api.KeyRotation{ManagerJoinToken: true}, func(*api.ClusterSpec) {})
				case e.Type == client.Changed && !e.Object.GetCluster().RootCA.JoinTokens.Equal(before):
					t.Error("the watch has shown a new token")
				}
			}
			if !errkind.Is(last, errkind.NotAllowed) {
				t.Errorf("the watch ends with %v", last)
			}
			if _, err := silent.Recv(); err == nil {
				t.Error("a stream without messages goes on")
			}
			if _, err := c.Control().ListNodes(ctx, &api.ListNodesRequest{}); !errkind.Is(err, errkind.NotAllowed) {
				t.Errorf("a later call: %v", err)
			}
		})
	}
}

func tokensAndRoot(t *testing.T, conn grpc.ClientConnInterface) api.RootCA {
	t.Helper()
	return must(api.NewControlClient(conn).ListClusters(t.Context(), &api.ListClustersRequest{})).Clusters[0].RootCA
}
