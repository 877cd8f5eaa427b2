package rules_test

import (
	"slices"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// A new authority is made when somebody asks for one, and not when a client leaves the setting out.
func TestBeginRotation(t *testing.T) {
	w := newWorld(t)
	c := w.cluster()
	root, err := certificates.NewAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	w.must(func(tx *store.Tx) error {
		c = store.Clusters.Get(tx, c.ID).Copy()
		c.RootCA = root
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	next := []byte(nil)
	for _, step := range []struct {
		ask  uint64
		want bool
	}{{0, false}, {3, true}, {3, false}, {0, false}, {4, true}} {
		w.must(func(tx *store.Tx) error {
			old := store.Clusters.Get(tx, c.ID)
			spec := old.Spec.Copy()
			spec.CAConfig.ForceRotate = step.ask
			_, err := rules.UpdateCluster(tx, old.ID, &old.Meta.Version, spec, nil)
			return err
		})
		c = store.Clusters.Get(w.Root(), c.ID)
		began := c.RootCA.RootRotation != nil && string(c.RootCA.RootRotation.CACert) != string(next)
		if began != step.want {
			t.Errorf("asked for %d: began %v", step.ask, began)
		}
		next = c.RootCA.RootRotation.GetCACert()
	}
}

func TestOutdated(t *testing.T) {
	old, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	next, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	node := func(id string, role api.NodeRole, state api.NodeStatus_State, root *ca.Root) *api.Node {
		n := &api.Node{ID: id, Role: role, Status: api.NodeStatus{State: state}}
		if root != nil {
			b, err := root.NewBundle(ca.Identity{Name: id, Role: ca.Worker, Cluster: "c"}, ca.Life(time.Now(), time.Hour))
			if err != nil {
				t.Fatal(err)
			}
			n.Certificate.Certificate = b.Chain
		}
		return n
	}
	nodes := []*api.Node{
		node("manager", api.NodeRole_MANAGER, api.NodeStatus_READY, old),
		node("renewed manager", api.NodeRole_MANAGER, api.NodeStatus_READY, next),
		node("new manager", api.NodeRole_MANAGER, api.NodeStatus_READY, nil),
		node("manager that is off", api.NodeRole_MANAGER, api.NodeStatus_DOWN, old),
		node("worker", api.NodeRole_WORKER, api.NodeStatus_READY, old),
		node("worker that is off", api.NodeRole_WORKER, api.NodeStatus_DOWN, old),
		node("renewed worker", api.NodeRole_WORKER, api.NodeStatus_READY, next),
		node("removed manager", api.NodeRole_WORKER, api.NodeStatus_DOWN, nil),
	}
	for name, uses := range map[string]*ca.Root{"engine that has not stored it": old, "renewed engine": next} {
		n := node(name, api.NodeRole_WORKER, api.NodeStatus_READY, next)
		b, err := uses.NewBundle(ca.Identity{Name: name, Role: ca.Worker, Cluster: "c"}, ca.Life(time.Now(), time.Hour))
		n.Description = &api.NodeDescription{TLSInfo: &api.NodeTLSInfo{}}
		if err == nil {
			_, n.Description.TLSInfo.CertIssuerPublicKey, err = b.Issuer()
		}
		if nodes = append(nodes, n); err != nil {
			t.Fatal(err)
		}
	}
	c := &api.Cluster{}
	if got := certificates.Outdated(c, nodes); got != nil {
		t.Errorf("without a rotation: %v", got)
	}
	c.RootCA.RootRotation = &api.RootRotation{CACert: next.Certificate}
	for forced, want := range map[bool][]string{
		false: {"manager", "new manager", "worker", "worker that is off", "engine that has not stored it"},
		true:  {"manager", "new manager"},
	} {
		c.RootCA.RootRotation.Forced = forced
		var got []string
		for _, n := range certificates.Outdated(c, nodes) {
			got = append(got, n.ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("forced: %v, got %q, want %q", forced, got, want)
		}
	}
}

func TestOnFormerCertificate(t *testing.T) {
	next, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	keyID, errID := ca.KeyID(next.Certificate)
	issued, err := next.NewBundle(ca.Identity{Name: "m", Role: ca.Manager, Cluster: "c"}, ca.Life(time.Now(), time.Hour))
	if err != nil || errID != nil {
		t.Fatal(err, errID)
	}
	reports := map[string]string{"uses it": keyID, "has lost the reply": "former", "is down": "former", "is of an earlier release": ""}
	var nodes []*api.Node
	for id := range reports {
		n := &api.Node{ID: id, ManagerStatus: &api.ManagerStatus{}, Certificate: api.Certificate{Certificate: issued.Chain}}
		if nodes = append(nodes, n); id == "is down" {
			n.Status.State = api.NodeStatus_DOWN
		}
	}
	c := &api.Cluster{RootCA: api.RootCA{RootRotation: &api.RootRotation{CACert: next.Certificate}}}
	got := certificates.OnFormerCertificate(c, nodes, func(id string) string { return reports[id] })
	if len(got) != 1 || got[0].ID != "has lost the reply" {
		t.Errorf("got %v", got)
	}
}
