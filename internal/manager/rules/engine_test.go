package rules_test

import (
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// storeNode creates a node without the checks for a user's request.
func (w *world) storeNode(n *api.Node) (stored *api.Node) {
	w.must(func(tx *store.Tx) (err error) {
		stored, err = store.Nodes.Create(tx, n)
		return err
	})
	return stored
}

// swarmsFirstNode returns the node that has run docker swarm init, for which SwarmKit stores no certificate.
func swarmsFirstNode() *api.Node {
	return &api.Node{
		ID: "first", Role: api.NodeRole_MANAGER, ManagerEngine: &api.ManagerEngine{RaftID: 1, Addr: "192.0.2.1:2377"},
		Description: &api.NodeDescription{TLSInfo: &api.NodeTLSInfo{CertIssuerPublicKey: []byte("the former root")}},
	}
}

func TestRotationWaitsForEngineWithoutStoredCertificate(t *testing.T) {
	for forced, want := range map[bool]int{false: 1, true: 0} {
		c := &api.Cluster{RootCA: api.RootCA{RootRotation: &api.RootRotation{Forced: forced}}}
		if got := certificates.Outdated(c, []*api.Node{swarmsFirstNode(), {ID: "never connected"}}); len(got) != want {
			t.Errorf("forced %v: the rotation waits for %v", forced, got)
		}
	}
}

// Without its node, the engine's certificate would pass for that of a managerd.
func TestRemovalBlocksCertificateThatIsNotStored(t *testing.T) {
	w := newWorld(t)
	c, n := w.cluster(), w.storeNode(swarmsFirstNode())
	w.must(func(tx *store.Tx) error {
		_, err := rules.RemoveNode(tx, n.ID, false)
		return err
	})
	owner := ca.Identity{Name: n.ID, Role: ca.Manager, Cluster: c.ID}
	if err := certificates.CheckOwner(w.Root(), owner); !errkind.Is(err, errkind.NotAllowed) {
		t.Errorf("the certificate of the removed node gets %v", err)
	}
}

func TestMoveEngine(t *testing.T) {
	for addr, want := range map[string]string{
		"192.0.2.2": "192.0.2.2:2377", "192.0.2.2:4000": "192.0.2.2:4000", "2001:db8::1": "[2001:db8::1]:2377", "m1.example": "m1.example:2377",
		"": "", ":4000": "", "0.0.0.0": "", "192.0.2": "", "192.0.2.2:0": "", "192.0.2.2:70000": "", "a b": "", "unix:///run/x": "",
	} {
		w := newWorld(t)
		n := w.storeNode(swarmsFirstNode())
		err := w.try(func(tx *store.Tx) (err error) {
			n, err = rules.MoveEngine(tx, n.ID, addr)
			return err
		})
		if got := n.GetManagerEngine().GetAddr(); got != want || errkind.Is(err, errkind.Invalid) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", addr, got, err, want)
		}
	}
}

func TestOnlyADrainEndsTheWaitForANode(t *testing.T) {
	for availability, want := range map[api.NodeSpec_Availability]api.NodeStatus_State{
		api.NodeSpec_PAUSE: api.NodeStatus_UNKNOWN, api.NodeSpec_DRAIN: api.NodeStatus_DOWN,
	} {
		w := newWorld(t)
		n := w.storeNode(&api.Node{Status: api.NodeStatus{State: api.NodeStatus_UNKNOWN, Awaited: true}})
		w.must(func(tx *store.Tx) (err error) {
			n, err = rules.UpdateNode(tx, n.ID, &n.Meta.Version, &api.NodeSpec{Availability: availability})
			return err
		})
		if waits := want == api.NodeStatus_UNKNOWN; n.Status.State != want || n.Status.Awaited != waits {
			t.Errorf("%v: the status is %v", availability, &n.Status)
		}
	}
}
