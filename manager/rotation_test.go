package manager_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/ca"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager"
	"holdfast/manager/backup"
	"holdfast/test/testcluster"
)

// rotate replaces the certificate authority through a manager.
func (g *group) rotate(through int) {
	g.t.Helper()
	g.change(through, nil, func(c *api.Cluster) { c.Spec.CAConfig.ForceRotate = c.RootCA.LastForcedRotation + 1 })
}

// conn returns a connection that retries, as users' clients do: each manager that is stopped may cause an election.
func (g *group) conn(through int) grpc.ClientConnInterface {
	g.t.Helper()
	c, err := client.New(client.Options{Endpoints: []string{"unix://" + g.running[through].Control}})
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() {
		if err := c.Close(); err != nil {
			g.t.Error(err)
		}
	})
	return c.Conn()
}

func (g *group) cluster(through int) *api.Cluster {
	g.t.Helper()
	r, err := api.NewControlClient(g.conn(through)).ListClusters(g.t.Context(), &api.ListClustersRequest{})
	if err != nil {
		g.t.Fatal(err)
	}
	return r.Clusters[0]
}

// waitRotated waits until the cluster has another root than old, and managers have certificates of it.
func (g *group) waitRotated(old []byte, which ...int) []byte {
	g.t.Helper()
	var root []byte
	eventually(g.t, func() bool {
		c := g.cluster(which[0])
		root = c.RootCA.CACert
		return c.RootCA.RootRotation == nil && string(root) != string(old)
	})
	for _, i := range which {
		g.waitForCertificate(i, root)
	}
	return root
}

// waitForCertificate waits until a manager has stored a certificate of a root, and trusts only that root.
func (g *group) waitForCertificate(i int, root []byte) {
	g.t.Helper()
	eventually(g.t, func() bool {
		data, err := os.ReadFile(filepath.Join(g.configs[i].StateDir, "certificate.pem"))
		if err != nil {
			g.t.Fatal(err)
		}
		b, err := ca.ParseBundle(data)
		if err != nil {
			g.t.Fatal(err)
		}
		d, err := ca.Describe(b.Chain)
		return err == nil && d.IssuedBy(root) && string(b.Roots) == string(root)
	})
}

func TestRotation(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	old := g.cluster(0)
	g.rotate(1)
	root := g.waitRotated(old.RootCA.CACert, 0, 1, 2)
	now := g.cluster(0)
	if tokens := now.RootCA.JoinTokens; tokens.Manager == old.RootCA.JoinTokens.Manager || ca.CheckRoot(tokens.Manager, root) != nil {
		t.Errorf("tokens %q", tokens)
	}
	for i := range g.running { // new connections
		g.stop(i)
	}
	g.start(0, 1, 2)
	g.rotate(2)
	g.waitRotated(root, 0, 1, 2)
}

// A manager that was off while the authority was replaced, twice, comes back, also if its certificate has expired since.
func TestReturnsAfterRotation(t *testing.T) {
	prereq.Long(t)
	for name, off := range map[string]time.Duration{"soon": 0, "late": 400 * day} {
		t.Run(name, func(t *testing.T) {
			g := newGroup(t)
			g.stop(2)
			root := g.cluster(0).RootCA.CACert
			for range 2 {
				g.rotate(0)
				root = g.waitRotated(root, 0, 1)
			}
			if off > 0 {
				g.stop(0)
				g.stop(1)
				for i, cfg := range g.configs {
					g.configs[i] = manager.WithClock(cfg, func() time.Time { return time.Now().Add(off) })
				}
				g.start(0, 1)
			}
			g.start(2)
			g.waitRotated(nil, 2)
		})
	}
}

// The cluster knows a manager's key from the moment at which it has joined.
func TestReturnsAfterRotationWithoutHavingRun(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	old := g.cluster(0).RootCA
	cfg := manager.Config{
		StateDir: t.TempDir(), Control: filepath.Join(t.TempDir(), "s"), Remote: testcluster.ReservePort(t),
		Join: g.configs[0].Remote, Token: old.JoinTokens.Manager, Logger: slog.New(slog.DiscardHandler),
	}
	if err := manager.Join(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}

	g.rotate(0)
	root := g.waitRotated(old.CACert, 0, 1, 2)

	g.configs, g.running = append(g.configs, cfg), append(g.running, nil)
	g.start(3)
	g.waitForCertificate(3, root)
}

// A rotation can end before a manager has received the certificate that was issued to it. That manager must not need the others to get
// one: after a restart they are locked, and wait for a manager whose certificate they accept.
func TestLostCertificateOfRotation(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	file := filepath.Join(g.configs[0].StateDir, "certificate.pem")
	before, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	old := g.cluster(0).RootCA.CACert
	g.rotate(0)
	root := g.waitRotated(old, 0, 1, 2)
	g.change(0, nil, func(c *api.Cluster) { c.Spec.Raft.SnapshotInterval++ }) // its log now says that the end is committed
	for i := range g.running {
		g.stop(i)
	}
	if err := os.WriteFile(file, before, 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := g.configs[0]
	cfg.Control, cfg.Remote, cfg.Logger = filepath.Join(t.TempDir(), "s"), "127.0.0.1:0", slog.New(slog.DiscardHandler)
	alone, err := manager.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		if err := alone.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	g.waitForCertificate(0, root)
}

// The old authority stays until all workers have certificates of the new one.
func TestRotationWaitsForWorkers(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	c := g.cluster(0)
	key, request, err := ca.NewRequest()
	if err != nil {
		t.Fatal(err)
	}
	stranger := func(through int) api.NodeCAClient {
		return api.NewNodeCAClient(dial(t, g.running[through].Remote, ca.FirstContact()))
	}
	issued, err := stranger(0).IssueNodeCertificate(t.Context(), &api.IssueNodeCertificateRequest{CSR: request, Token: c.RootCA.JoinTokens.Worker})
	if err != nil {
		t.Fatal(err)
	}
	status := func(through int) *api.NodeCertificateStatusResponse {
		r, err := stranger(through).NodeCertificateStatus(t.Context(), &api.NodeCertificateStatusRequest{NodeID: issued.NodeID})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	g.rotate(0)
	eventually(t, func() bool { return status(0).Status.State == api.IssuanceStatus_ROTATE })
	g.stop(0) // another leader continues
	if g.cluster(1).RootCA.RootRotation == nil {
		t.Fatal("the authority was replaced before the worker had a certificate of it")
	}
	keys := ca.NewKeychain(time.Now)
	if err := keys.Replace(ca.Bundle{Chain: status(1).Certificate.Certificate, Key: key, Roots: c.RootCA.CACert}); err != nil {
		t.Fatal(err)
	}
	worker := api.NewNodeCAClient(dial(t, g.running[1].Remote, keys.Client()))
	if _, err := worker.IssueNodeCertificate(t.Context(), &api.IssueNodeCertificateRequest{CSR: request}); err != nil {
		t.Fatal(err)
	}
	g.waitRotated(c.RootCA.CACert, 1, 2)
}

// Certificates stay as long as they are, however often the authority is replaced. A manager that has missed all of that is one of a quorum.
func TestQuorumAfterRotations(t *testing.T) {
	prereq.Long(t)
	g := newGroup(t)
	g.stop(2)
	root := g.cluster(0).RootCA.CACert
	for range 3 {
		g.rotate(0)
		root = g.waitRotated(root, 0, 1)
		b := must(ca.ParseBundle(must(os.ReadFile(filepath.Join(g.configs[0].StateDir, "certificate.pem")))))
		if n := bytes.Count(b.Chain, []byte("BEGIN")); n != 2 {
			t.Errorf("the chain has %d certificates", n)
		}
	}
	g.stop(0)
	g.start(2)
	g.waitRotated(nil, 2)
}

// The end of a rotation makes the scheduled backup due.
func TestBackupAfterRotation(t *testing.T) {
	t.Parallel()
	backups := &backup.Schedule{Dir: t.TempDir(), To: []age.Recipient{must(age.GenerateX25519Identity()).Recipient()}, Every: day, Keep: 5}
	m := start(t, filepath.Join(t.TempDir(), "m"), manager.Config{Backups: backups})
	eventually(t, func() bool { return !backups.Last().IsZero() })
	changeCluster(t, m.control(t), nil, func(s *api.ClusterSpec) { s.CAConfig.ForceRotate = 1 })
	eventually(t, func() bool {
		at := m.Cluster().RootCA.RotatedAt
		return at != nil && backups.Last().Unix() > at.Seconds
	})
}
