package manager_test

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/testsupport/prereq"
	"holdfast/internal/wire"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

const day = 24 * time.Hour

// Managers renew their certificates while they run. They come back even if all of them were off for longer than their
// certificates lasted.
func TestCertificatesAreRenewed(t *testing.T) {
	prereq.Long(t)
	for _, c := range []struct {
		name string
		off  time.Duration
	}{{"due", 75 * day}, {"expired", 400 * day}} {
		t.Run(c.name, func(t *testing.T) {
			configs := threeStopped(t)
			now := func() time.Time { return time.Now().Add(c.off) }
			type result struct {
				*manager.Running
				error
			}
			results := make(chan result)
			for _, cfg := range configs {
				go func() {
					m, err := manager.Start(t.Context(), manager.WithClock(cfg, now))
					results <- result{m, err}
				}()
			}
			for range configs {
				r := <-results
				if r.error != nil {
					t.Error(r.error)
					continue
				}
				defer r.Stop() //nolint:errcheck // Stop is checked elsewhere
			}
			for _, cfg := range configs {
				eventually(t, func() bool { return expiry(t, cfg.StateDir).After(now().Add(89 * day)) })
			}
		})
	}
}

// threeStopped returns the configurations of three managers that have run, and were stopped. Their ports stay reserved.
func threeStopped(t *testing.T) []manager.Config {
	t.Helper()
	var configs []manager.Config
	var stops []func() error
	for range 3 {
		cfg := manager.Config{StateDir: t.TempDir(), Remote: testcluster.ReservePort(t)}
		if len(configs) > 0 {
			cfg.Join, cfg.Token = configs[0].Remote, configs[0].Token
		}
		m, err := manager.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		stops = append(stops, m.Stop)
		cfg.Join = ""
		if cfg.Token == "" {
			cfg.Token = tokens(t, dial(t, "unix://"+m.Control, insecure.NewCredentials())).Manager
		}
		configs = append(configs, cfg)
	}
	for _, stop := range stops {
		if err := stop(); err != nil {
			t.Fatal(err)
		}
	}
	return configs
}

func tokens(t testing.TB, conn grpc.ClientConnInterface) api.JoinTokens {
	t.Helper()
	r, err := api.NewControlClient(conn).ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	return r.Clusters[0].RootCA.JoinTokens
}

// expiry returns when the certificate in a state folder expires.
func expiry(t *testing.T, dir string) time.Time {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(dir, "certificate.pem"))
	if err != nil {
		t.Fatal(err)
	}
	b, err := ca.ParseBundle(data)
	if err != nil {
		t.Fatal(err)
	}
	return leaf(t, b.Chain).NotAfter
}

func leaf(t *testing.T, chain []byte) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode(chain)
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A worker gets a certificate with the token for workers, as a Docker Engine does, and renews it with the certificate
// itself. It never gets a manager's.
func TestWorkerGetsCertificate(t *testing.T) {
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{})
	stranger := dial(t, m.ready.Remote, ca.FirstContact())
	root, err := api.NewCAClient(stranger).GetRootCACertificate(t.Context(), &api.GetRootCACertificateRequest{})
	if err != nil {
		t.Fatal(err)
	}
	token := tokens(t, m.control(t)).Worker
	if err := ca.CheckRoot(token, root.Certificate); err != nil {
		t.Error(err)
	}
	key, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	issue := func(conn *grpc.ClientConn, token string) (string, error) {
		r, err := api.NewNodeCAClient(conn).IssueNodeCertificate(t.Context(), &api.IssueNodeCertificateRequest{
			CSR: request, Token: token, Role: api.NodeRole_MANAGER,
		})
		return r.GetNodeID(), errkind.FromStatus(err)
	}
	for _, bad := range []string{"", "x", token[:len(token)-1] + "!"} {
		if _, err := issue(stranger, bad); err == nil || bad != "" && strings.Contains(err.Error(), bad) {
			t.Errorf("token %q: %v", bad, err)
		}
	}
	node, err := issue(stranger, token)
	if err != nil {
		t.Fatal(err)
	}
	testOldToken(t, m, token)
	status, err := api.NewNodeCAClient(stranger).NodeCertificateStatus(t.Context(), &api.NodeCertificateStatusRequest{NodeID: node})
	if err != nil || status.Status.State != api.IssuanceStatus_ISSUED || string(status.Certificate.CSR) != string(request) {
		t.Fatalf("%v, %v", status, err)
	}
	who, err := ca.IdentityOf(leaf(t, status.Certificate.Certificate))
	if err != nil || who.Name != node || who.Role != ca.Worker {
		t.Errorf("the certificate is for %+v, %v", who, err)
	}
	worker := m.as(t, ca.Bundle{Chain: status.Certificate.Certificate, Key: key, Roots: root.Certificate})
	if again, err := issue(worker, ""); err != nil || again != node {
		t.Errorf("renewed for %q, %v", again, err)
	}
	if _, err := api.NewControlClient(m.control(t)).RemoveNode(t.Context(), &api.RemoveNodeRequest{NodeID: node, Force: true}); err != nil {
		t.Fatal(err)
	}
	if _, err := issue(worker, ""); !errkind.Is(err, errkind.NotAllowed) {
		t.Errorf("after the node was removed: %v", err)
	}
}

// testOldToken replaces the token for workers. The old one is refused, also if the caller asks for a state in which it was
// valid.
func testOldToken(t *testing.T, m running, old string) {
	t.Helper()
	control := api.NewControlClient(m.control(t))
	clusters, err := control.ListClusters(t.Context(), &api.ListClustersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	c := clusters.Clusters[0]
	if _, err := control.UpdateCluster(t.Context(), &api.UpdateClusterRequest{
		ClusterID: c.ID, ClusterVersion: &c.Meta.Version, Spec: &c.Spec, Rotation: &api.KeyRotation{WorkerJoinToken: true},
	}); err != nil {
		t.Fatal(err)
	}
	_, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	stranger := api.NewNodeCAClient(dial(t, m.ready.Remote, ca.FirstContact()))
	for _, read := range []string{"linearizable", "local", "at=0", fmt.Sprintf("at=%d", c.Meta.Version.Index)} {
		ctx := metadata.AppendToOutgoingContext(t.Context(), wire.Read, read)
		_, err := stranger.IssueNodeCertificate(ctx, &api.IssueNodeCertificateRequest{CSR: request, Token: old})
		if err := errkind.FromStatus(err); !errkind.Is(err, errkind.Invalid) || !strings.Contains(err.Error(), "token") {
			t.Errorf("%s: an old token: %v", read, err)
		}
	}
}

// A manager that was removed cannot use its certificate anymore, before and after its node is removed.
func TestRemovedManagerIsRefused(t *testing.T) {
	t.Parallel()
	managers := startThree(t, manager.Config{})
	leader := managers[0]
	members, err := holdfast.NewClusterClient(leader.control(t)).Members(t.Context(), &holdfast.MembersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	gone := members.Members[slices.IndexFunc(members.Members, func(m *holdfast.Member) bool { return m.NodeID == managers[2].ready.NodeID })]
	b, err := leader.Issue(gone.NodeID, ca.Manager)
	if err != nil {
		t.Fatal(err)
	}
	conn := leader.as(t, b)
	call := func() error {
		_, err := api.NewControlClient(conn).ListServices(t.Context(), &api.ListServicesRequest{})
		return errkind.FromStatus(err)
	}
	if err := call(); err != nil {
		t.Errorf("a member: %v", err)
	}
	if _, err := holdfast.NewClusterClient(leader.control(t)).RemoveMember(t.Context(), &holdfast.RemoveMemberRequest{RaftID: gone.RaftID}); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() bool { return errkind.Is(call(), errkind.NotAllowed) })
	if _, err := api.NewControlClient(leader.control(t)).RemoveNode(t.Context(), &api.RemoveNodeRequest{NodeID: gone.NodeID}); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() bool { // a call also fails without that error, at the moment when the leader closes the connection
		err := call()
		if err == nil {
			t.Fatal("a call has succeeded after its node was removed")
		}
		return errkind.Is(err, errkind.NotAllowed)
	})
}
