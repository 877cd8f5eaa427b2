package rules_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// removeNode removes a node in a transaction.
func (w *world) removeNode(id string, force bool) error {
	return w.try(func(tx *store.Tx) error { _, err := rules.RemoveNode(tx, id, force); return err })
}

// The node of a manager cannot be removed while the manager is a member. It can be removed right after that, although
// its status is still READY.
func TestRemoveNodeOfManager(t *testing.T) {
	w := newWorld(t)
	m := w.manager("m1")
	peer := holdfast.Peer{RaftID: 1, NodeID: m.ID}
	w.loop.ChangePeer(t, state.AddVoter, peer)
	for _, force := range []bool{false, true} {
		want(t, w.removeNode(m.ID, force), errkind.Refused, "")
	}
	w.loop.ChangePeer(t, state.RemovePeer, peer)
	if err := w.removeNode(m.ID, false); err != nil {
		t.Error(err)
	}
}

// The certificate of a removed node is blocked until it expires, and then removed from the list.
func TestRemoveNodeBlocksCertificate(t *testing.T) {
	w := newWorld(t)
	id := w.cluster().ID
	now := time.Now()
	worker := func(certificate []byte) (n *api.Node) {
		w.must(func(tx *store.Tx) (err error) {
			n, err = store.Nodes.Create(tx, &api.Node{Certificate: api.Certificate{Certificate: certificate}})
			return err
		})
		return n
	}
	late := now.Add(time.Hour)
	old, valid := worker(certificateUntil(t, now.Add(-time.Hour))), worker(certificateUntil(t, late))
	for _, n := range []*api.Node{old, valid, worker(nil), worker([]byte("no certificate"))} {
		if err := w.removeNode(n.ID, false); err != nil {
			t.Fatal(err)
		}
	}
	blocked := store.Clusters.Get(w.Root(), id).BlacklistedCertificates
	if len(blocked) != 1 || blocked[valid.ID].GetExpiry().GetSeconds() != late.Unix() {
		t.Errorf("blocked: %v", blocked)
	}
}

func certificateUntil(t *testing.T, end time.Time) []byte {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: end}
	data, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: data})
}

func TestRemoveNodeOrphansTasks(t *testing.T) {
	w := newWorld(t)
	s := w.service(serviceSpec("web"))
	var node *api.Node
	states := []api.TaskState{api.TaskState_NEW, api.TaskState_RUNNING, api.TaskState_COMPLETE, api.TaskState_FAILED}
	tasks := make([]*api.Task, len(states))
	w.must(func(tx *store.Tx) (err error) {
		node, err = rules.CreateNode(tx, &api.Node{Status: api.NodeStatus{State: api.NodeStatus_READY}})
		if err != nil {
			return err
		}
		for i, state := range states {
			tasks[i], err = rules.CreateTask(tx, &api.Task{
				Spec: s.Spec.Task, ServiceID: s.ID, NodeID: node.ID, Status: api.TaskStatus{State: state},
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
	want(t, w.removeNode(node.ID, false), errkind.Refused, "")
	if err := w.removeNode(node.ID, true); err != nil {
		t.Fatal(err)
	}
	tx := w.Root()
	for i, state := range states {
		got := store.Tasks.Get(tx, tasks[i].ID)
		wanted := state
		if state < api.TaskState_COMPLETE {
			wanted = api.TaskState_ORPHANED
			if !got.EndedAt.Equal(got.Meta.UpdatedAt) {
				t.Errorf("task %d has ended at %v", i, got.EndedAt)
			}
			if got.Meta.Version.Index != tx.Revision() {
				t.Errorf("task %d was orphaned at revision %d, not %d", i, got.Meta.Version.Index, tx.Revision())
			}
		}
		if got.Status.State != wanted {
			t.Errorf("a task that was %v is %v", state, got.Status.State)
		}
	}
}
