package dispatcher_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// A container that is not a task gets into an attachable network, and out of it again.
func TestAttachNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		for name, attachable := range map[string]bool{"open": true, "closed": false} {
			f.update(func(tx *store.Tx) error {
				_, err := store.Networks.Create(tx, &api.Network{ID: "n-" + name, Spec: api.NetworkSpec{
					Annotations: api.Annotations{Name: name}, Attachable: attachable,
				}})
				return err
			})
		}
		w := f.join("n1")
		w.begin()
		go w.beat()
		assignments := w.assignments()
		w.apply(assignments)
		c := api.NewResourceAllocatorClient(f.conn)
		attach := func(network, address string) (*api.AttachNetworkResponse, error) {
			r := &api.AttachNetworkRequest{ContainerID: "box", Config: &api.NetworkAttachmentConfig{Target: network}}
			if address != "" {
				r.Config.Addresses = []string{address}
			}
			return c.AttachNetwork(w.ctx, r)
		}
		if _, err := attach("closed", ""); status.Code(err) != codes.PermissionDenied {
			t.Errorf("a network that is not attachable: %v", err)
		}
		r, err := attach("open", "10.0.0.9")
		if err != nil {
			t.Fatal(err)
		}
		w.apply(assignments)
		w.want("attached", map[string]string{"task " + r.AttachmentID: "RUNNING"})
		if task := f.task(r.AttachmentID); task.Networks[0].Addresses[0] != "10.0.0.9/24" || len(f.node("n1").Attachments) != 1 {
			t.Errorf("the task is %v, and the node %v", task, f.node("n1"))
		}
		if _, err := attach("open", "10.0.0.9"); status.Code(err) != codes.FailedPrecondition {
			t.Errorf("an address that is in use: %v", err)
		}
		other := f.join("n2")
		if _, err := c.DetachNetwork(other.ctx, &api.DetachNetworkRequest{AttachmentID: r.AttachmentID}); status.Code(err) != codes.PermissionDenied {
			t.Errorf("the attachment of another node: %v", err)
		}
		if _, err := c.DetachNetwork(w.ctx, &api.DetachNetworkRequest{AttachmentID: r.AttachmentID}); err != nil {
			t.Error(err)
		}
		w.apply(assignments)
		w.want("detached", map[string]string{})
	})
}

// An engine does not wait for its own address before it attaches a container, so the session must have brought that.
func TestTaskDoesNotOvertakeTheAddressOfItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		w := f.join("n1")
		session := w.begin()
		go w.beat()
		assignments := w.assignments()
		w.apply(assignments)
		var addressAt atomic.Pointer[time.Time]
		go func() {
			for m, err := session.Recv(); err == nil; m, err = session.Recv() {
				if len(m.Node.Attachments) > 0 {
					addressAt.CompareAndSwap(nil, new(time.Now()))
				}
			}
		}()
		time.Sleep(time.Second)
		f.update(func(tx *store.Tx) error { // it wakes only the assignments
			if _, err := store.Networks.Create(tx, &api.Network{ID: "n", Spec: api.NetworkSpec{Attachable: true}}); err != nil {
				return err
			}
			_, err := store.Tasks.Create(tx, &api.Task{NodeID: "n1"})
			return err
		})
		time.Sleep(50 * time.Millisecond)
		request := &api.AttachNetworkRequest{ContainerID: "box", Config: &api.NetworkAttachmentConfig{Target: "n"}}
		if _, err := api.NewResourceAllocatorClient(f.conn).AttachNetwork(w.ctx, request); err != nil {
			t.Fatal(err)
		}
		w.apply(assignments)
		if at := addressAt.Load(); at == nil || time.Since(*at) < 100*time.Millisecond {
			t.Errorf("the task has come at %v, and the address at %v", time.Now(), at)
		}
	})
}

func TestEnginesGetTheDataPathPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.update(func(tx *store.Tx) error {
			c := store.Clusters.Get(tx, cluster).Copy()
			c.VXLANUDPPort = 7789
			_, err := store.Clusters.Update(tx, c)
			return err
		})
		w := f.join("n1")
		if w.begin(); w.session.Node.VXLANUDPPort != 7789 {
			t.Errorf("the engine gets the port %d", w.session.Node.VXLANUDPPort)
		}
	})
}
