package rules_test

import (
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// manager creates the node of a manager, in the same way as the managers do.
func (w *world) manager(hostname string) *api.Node {
	w.t.Helper()
	var n *api.Node
	w.must(func(tx *store.Tx) (err error) {
		n, err = store.Nodes.Create(tx, &api.Node{
			Role: api.NodeRole_MANAGER, Spec: api.NodeSpec{DesiredRole: api.NodeRole_MANAGER},
			Description:   &api.NodeDescription{Hostname: hostname},
			ManagerStatus: &api.ManagerStatus{RaftID: 1},
			Status:        api.NodeStatus{State: api.NodeStatus_READY},
		})
		return err
	})
	return n
}

func (w *world) cluster() *api.Cluster {
	w.t.Helper()
	var c *api.Cluster
	w.must(func(tx *store.Tx) (err error) {
		c, err = store.Clusters.Create(tx, &api.Cluster{
			Spec: api.ClusterSpec{Annotations: named("default")},
			RootCA: api.RootCA{
				CAKey:        []byte("canary-ca-key"),
				RootRotation: &api.RootRotation{CAKey: []byte("canary-rotation-key")},
				JoinTokens:   api.JoinTokens{Worker: "SWMTKN-1-d-w", Manager: "SWMTKN-1-d-m"},
			},
			UnlockKeys:           []*api.EncryptionKey{{Key: []byte("canary-unlock-key")}},
			NetworkBootstrapKeys: []*api.EncryptionKey{{Key: []byte("canary-network-key")}},
		})
		return err
	})
	return c
}

func TestNodeRules(t *testing.T) {
	w := newWorld(t)
	m := w.manager("m1")
	update := func(n *api.Node, change func(*api.NodeSpec)) error {
		spec := n.Spec.Copy()
		change(spec)
		return w.try(func(tx *store.Tx) error {
			_, err := rules.UpdateNode(tx, n.ID, &n.Meta.Version, spec)
			return err
		})
	}
	err := update(m, func(s *api.NodeSpec) { s.DesiredRole = api.NodeRole_WORKER })
	want(t, err, errkind.Refused, "spec.desired_role")
	if !strings.Contains(errkind.Hint(err), "ctl member rm m1") {
		t.Errorf("hint %q", errkind.Hint(err))
	}
	want(t, update(m, func(s *api.NodeSpec) { s.Availability = 9 }), errkind.Invalid, "spec.availability")
	want(t, update(m, func(s *api.NodeSpec) { s.Membership = 9 }), errkind.Invalid, "spec.membership")
	want(t, update(m, func(s *api.NodeSpec) {
		s.Annotations.Labels = map[string]string{"": ""}
	}), errkind.Invalid, "spec.annotations.labels")
	if err := update(m, func(s *api.NodeSpec) { s.Availability = api.NodeSpec_DRAIN }); err != nil {
		t.Error(err)
	}
	for _, n := range []*api.Node{
		{Role: api.NodeRole_MANAGER},
		{Spec: api.NodeSpec{DesiredRole: api.NodeRole_MANAGER}},
		{ManagerStatus: &api.ManagerStatus{}},
	} {
		want(t, w.try(func(tx *store.Tx) error { _, err := rules.CreateNode(tx, n); return err }), errkind.Refused, "")
	}
}

func TestClusterRules(t *testing.T) {
	w := newWorld(t)
	c := w.cluster()
	update := func(r *api.KeyRotation, change func(*api.ClusterSpec)) (out *api.Cluster, err error) {
		spec := c.Spec.Copy()
		change(spec)
		err = w.try(func(tx *store.Tx) (err error) {
			out, err = rules.UpdateCluster(tx, c.ID, &c.Meta.Version, spec, r)
			return err
		})
		return out, err
	}
	for _, r := range []struct {
		field  string
		kind   errkind.Kind
		change func(*api.ClusterSpec)
	}{
		{"spec.annotations.name", errkind.Invalid, func(s *api.ClusterSpec) { s.Annotations.Name = "x" }},
		{"spec.annotations.labels", errkind.Invalid, func(s *api.ClusterSpec) {
			s.Annotations.Labels = map[string]string{"": ""}
		}},
		{"spec.dispatcher.heartbeat_period", errkind.Invalid, func(s *api.ClusterSpec) {
			s.Dispatcher.HeartbeatPeriod = nanos(-1)
		}},
		{"spec.ca_config.node_cert_expiry", errkind.Invalid, func(s *api.ClusterSpec) {
			s.CAConfig.NodeCertExpiry = &types.Duration{Seconds: 3599}
		}},
		{"spec.ca_config.external_cas[0].url", errkind.Invalid, func(s *api.ClusterSpec) {
			s.CAConfig.ExternalCAs = []*api.ExternalCA{{URL: "http://x"}}
		}},
		{"spec.ca_config", errkind.Refused, func(s *api.ClusterSpec) { s.CAConfig.SigningCAKey = []byte("x") }},
		{"spec.raft.snapshot_interval", errkind.Invalid, func(s *api.ClusterSpec) { s.Raft.SnapshotInterval = 10_000_001 }},
		{"spec.raft.log_entries_for_slow_followers", errkind.Invalid, func(s *api.ClusterSpec) {
			s.Raft.LogEntriesForSlowFollowers = 10_000_001
		}},
		{"spec.raft.election_tick", errkind.Invalid, func(s *api.ClusterSpec) {
			s.Raft.HeartbeatTick, s.Raft.ElectionTick = 3, 3
		}},
		{"spec.acceptance_policy.policies[0].secret.alg", errkind.Invalid, func(s *api.ClusterSpec) {
			s.AcceptancePolicy.Policies = []*api.AcceptancePolicy_RoleAdmissionPolicy{{
				Secret: &api.AcceptancePolicy_RoleAdmissionPolicy_Secret{Alg: "plain"},
			}}
		}},
	} {
		_, err := update(nil, r.change)
		want(t, err, r.kind, r.field)
	}
	_, err := update(&api.KeyRotation{ManagerUnlockKey: true}, func(*api.ClusterSpec) {})
	want(t, err, errkind.Refused, "rotation.manager_unlock_key")

	out, err := update(&api.KeyRotation{WorkerJoinToken: true}, func(s *api.ClusterSpec) {
		s.CAConfig.NodeCertExpiry = &types.Duration{Seconds: 3600}
	})
	if err != nil {
		t.Fatal(err)
	}
	tokens := out.RootCA.JoinTokens
	if tokens.Manager != "SWMTKN-1-d-m" || tokens.Worker == "SWMTKN-1-d-w" ||
		!strings.HasPrefix(tokens.Worker, "SWMTKN-1-d-") || len(tokens.Worker) != len("SWMTKN-1-d-")+25 {
		t.Errorf("tokens %v", tokens)
	}
	if store.Clusters.Get(w.Root(), c.ID).RootCA.CAKey == nil {
		t.Error("the CA key was removed")
	}
}

func TestHistoryRules(t *testing.T) {
	w := newWorld(t)
	c := w.cluster()
	for name, r := range map[string]struct {
		history      api.HistoryConfig
		field, limit string // of the error; empty if there is none
	}{
		"the defaults":       {},
		"the least":          {history: api.HistoryConfig{Revisions: 1, Bytes: 1, Age: nanos(1)}},
		"the most":           {history: api.HistoryConfig{Revisions: 100_000, Bytes: 256 << 20, Age: nanos(0)}},
		"too many revisions": {api.HistoryConfig{Revisions: 100_001}, "spec.history.revisions", "100000"},
		"far too many":       {api.HistoryConfig{Revisions: 1<<64 - 1}, "spec.history.revisions", "100000"},
		"too many bytes":     {api.HistoryConfig{Bytes: 256<<20 + 1}, "spec.history.bytes", "256 MiB"},
		"negative age":       {api.HistoryConfig{Age: nanos(-1)}, "spec.history.age", "negative"},
		"no age":             {api.HistoryConfig{Age: &types.Duration{Nanos: 1e9}}, "spec.history.age", "not a duration"},
	} {
		t.Run(name, func(t *testing.T) {
			err := w.try(func(tx *store.Tx) error {
				now := store.Clusters.Get(tx, c.ID)
				spec := now.Spec.Copy()
				spec.History = r.history
				_, err := rules.UpdateCluster(tx, c.ID, &now.Meta.Version, spec, nil)
				return err
			})
			if r.field == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			want(t, err, errkind.Invalid, r.field)
			if !strings.Contains(err.Error(), r.limit) {
				t.Errorf("error %v does not contain %q", err, r.limit)
			}
		})
	}
}

func TestRedact(t *testing.T) {
	w := newWorld(t)
	c := w.cluster()
	before, secret := c.Copy(), w.secrets[0].Copy()
	for _, o := range []interface{ Marshal() ([]byte, error) }{
		query.Redact(c), query.Redact(w.secrets[0]),
	} {
		b, err := o.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(string(b), "canary") || strings.Contains(string(b), "data of") {
			t.Errorf("%T still contains a secret: %q", o, b)
		}
	}
	if !c.Equal(before) || !w.secrets[0].Equal(secret) {
		t.Error("the stored object changed")
	}
	if query.Redact((*api.Secret)(nil)) != nil || query.Redact[state.Object](nil) != nil {
		t.Error("nil was not returned as nil")
	}
}

// The default spec must pass the checks of an update, or no update of a new cluster would pass.
func TestDefaultClusterSpec(t *testing.T) {
	w := newWorld(t)
	var c *api.Cluster
	w.must(func(tx *store.Tx) (err error) {
		c, err = store.Clusters.Create(tx, &api.Cluster{Spec: rules.DefaultClusterSpec()})
		return err
	})
	if err := w.try(func(tx *store.Tx) error {
		_, err := rules.UpdateCluster(tx, c.ID, &c.Meta.Version, &c.Spec, nil)
		return err
	}); err != nil {
		t.Error(err)
	}
}

func TestCheckAddressPools(t *testing.T) {
	for _, c := range []struct {
		pool string
		size uint32
		ok   bool
	}{
		{"10.0.0.0/8", 24, true},
		{"10.0.0.0/8", 0, true},
		{"10.0.0.0/24", 24, true},
		{"10.0.0.0/24", 29, true},
		{"10.0.0.0/24", 30, false},
		{"10.0.0.0/24", 23, false},
		{"10.0.0.0", 24, false},
		{"fd00::/64", 80, false},
	} {
		err := rules.CheckAddressPools(&api.Cluster{DefaultAddressPool: []string{c.pool}, SubnetSize: c.size})
		if (err == nil) != c.ok {
			t.Errorf("%s with subnets of /%d: %v", c.pool, c.size, err)
		}
	}
}
