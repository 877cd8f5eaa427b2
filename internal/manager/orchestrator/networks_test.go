package orchestrator_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

func TestTasksWaitUntilTheEngineHasLostARemovedNetwork(t *testing.T) {
	for name, c := range map[string]struct{ name, subnet, first string }{
		"the same name":   {"n", "10.8.0.0/24", ""},
		"the same subnet": {"other", "10.9.0.0/25", ""},
		"neither":         {"other", "10.8.0.0/24", "1@a:app:1"},
	} {
		t.Run(name, func(t *testing.T) {
			withNetworks(t, "a", func(w *world) {
				n := w.network("n", "10.9.0.0/24")
				old := w.create("old", attachedTo(n))
				w.lingers = true
				w.remove(old)
				w.update(func(tx *store.Tx) error { _, err := rules.RemoveNetwork(tx, n); return err })
				web := w.create("web", attachedTo(w.network(c.name, c.subnet)))
				if w.want("while the old task stops", web, c.first); c.first == "" {
					w.wantWaiting(web, "1 node is still in a removed network")
				}
				w.lingers = false
				w.want("after that", web, "1@a:app:1")
			})
		})
	}
}

func TestPendingDelete(t *testing.T) {
	for name, c := range map[string]struct {
		then func(w *world, web string)
		want string
	}{
		"the update goes on":      {func(*world, string) {}, "pending"},
		"it is rolled back":       {(*world).rollBack, "kept"},
		"it is completed":         {func(w *world, _ string) { delete(w.exit, hangs) }, "gone"},
		"the service was removed": {(*world).remove, "gone"},
	} {
		t.Run(name, func(t *testing.T) {
			withNetworks(t, "a", func(w *world) {
				n := w.network("n", "10.9.0.0/24")
				web := w.create("web", stopFirst, attachedTo(n))
				w.edit(web, attachedTo(), image(hangs))
				w.update(func(tx *store.Tx) error {
					marked := store.Networks.Get(tx, n).Copy()
					marked.PendingDelete = true
					_, err := store.Networks.Update(tx, marked)
					return err
				})
				w.settle()
				c.then(w, web)
				w.wait(time.Minute)
				got := "gone"
				if now := store.Networks.Get(w.store.Root(), n); now != nil {
					got = map[bool]string{true: "pending", false: "kept"}[now.PendingDelete]
				}
				if got != c.want {
					w.t.Errorf("the network is %s, want %s", got, c.want)
				}
			})
		})
	}
}

func TestNodeThatIsGoneReleasesAddresses(t *testing.T) {
	service := func(o option) func(w *world, n string) {
		return func(w *world, n string) { w.create("web", attachedTo(n), o) }
	}
	for name, c := range map[string]struct {
		start func(w *world, network string)
		held  uint64 // in the end, beside the gateway
		back  int    // tasks that run when the node is back
	}{
		"replicated": {service(replicas(1)), 1, 1},
		"global":     {service(func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} }), 1, 1},
		"sticky":     {service(func(s *api.ServiceSpec) { s.Sticky = true }), 3, 1},
		"no restart": {service(func(s *api.ServiceSpec) { s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_NONE} }), 1, 0},
		"never":      {service(func(s *api.ServiceSpec) { s.NodeLoss = &api.NodeLoss{Wait: true} }), 3, 1},
		"docker run": {(*world).attachContainer, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withNetworks(t, "a", func(w *world) {
				n := w.network("n", "10.9.0.0/24")
				c.start(w, n)
				held := func() uint64 { return store.CountHeld(w.store.Root(), kinds.FieldHeld, kinds.HeldAddress(n, "")) - 1 }
				before := held()
				w.node("a", func(n *api.Node) {
					n.Status = api.NodeStatus{State: api.NodeStatus_DOWN, Since: store.Timestamp(time.Now())}
				})
				if w.wait(23 * time.Hour); held() != before {
					w.t.Errorf("after 23 hours, %d of %d addresses are held", held(), before)
				}
				if w.wait(2 * time.Hour); held() != c.held {
					w.t.Errorf("after 25 hours, %d addresses are held, want %d", held(), c.held)
				}
				w.node("a", func(n *api.Node) {
					n.Status = api.NodeStatus{State: api.NodeStatus_READY, Since: store.Timestamp(time.Now())}
				})
				w.wait(time.Minute)
				if got, err := store.Tasks.CountBy(w.store.Root(), store.ByField("state", "running")); got != c.back {
					w.t.Errorf("%d tasks run when the node is back, want %d; %v", got, c.back, err)
				}
			})
		})
	}
}

func (w *world) attachContainer(network string) {
	w.update(func(tx *store.Tx) error {
		t := &api.Task{NodeID: "a", DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING}, Spec: api.TaskSpec{
			Runtime:  &api.TaskSpec_Attachment{Attachment: &api.NetworkAttachmentSpec{ContainerID: "box"}},
			Networks: []*api.NetworkAttachmentConfig{{Target: network}},
		}}
		if err := allocator.New(tx).Attachment(t); err != nil {
			return err
		}
		_, err := store.Tasks.Create(tx, t)
		return err
	})
}

func TestTaskInAFullNetworkCausesNoWrites(t *testing.T) {
	withNetworks(t, "a", func(w *world) {
		n := w.network("n", "10.9.0.0/29")
		for i := range 3 {
			w.create(fmt.Sprint("filler", i), replicas(0), attachedTo(n))
		}
		w.wantWaiting(w.create("web", publishes("80:80"), attachedTo(n)), "network n has no free addresses")
		before := w.store.Root().Revision()
		if w.wait(time.Hour); w.store.Root().Revision() != before {
			w.t.Errorf("%d revisions in an idle hour", w.store.Root().Revision()-before)
		}
	})
}
