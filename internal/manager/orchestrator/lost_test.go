package orchestrator_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// A node of three is down for a while. Its task may run on meanwhile, or end with the machine.
func TestNodeLoss(t *testing.T) {
	const before, moved = "1@a:app:1", "1@a:app:1 1@b:app:1" // the managers cannot know that the task on a node that is down has ended
	for _, c := range []struct {
		name    string
		loss    *api.NodeLoss
		early   string // after 20 seconds
		late    string // after 5 minutes
		back    string // when the node is back
		restart string // when the node is back, but its task has ended
	}{
		{"at once", nil, moved, moved, "1@b:app:1", "1@b:app:1"},
		{"after a minute", &api.NodeLoss{Delay: types.DurationProto(time.Minute)}, before, moved, "1@b:app:1", "1@b:app:1"},
		{"never", &api.NodeLoss{Wait: true}, before, before, before, before},
	} {
		for _, ends := range []bool{false, true} {
			t.Run(c.name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := newWorld(t, "a")
					w.service("web", func(s *api.ServiceSpec) { s.NodeLoss = c.loss })
					w.want("created", "web", before)
					for _, id := range []string{"b", "c"} {
						w.node(id, func(*api.Node) {})
					}
					w.node("a", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
					w.pass(20 * time.Second)
					w.want("after a while", "web", c.early)
					w.pass(5 * time.Minute)
					w.want("later", "web", c.late)
					w.node("a", func(n *api.Node) { n.Status.State = api.NodeStatus_READY })
					synctest.Wait()
					if ends {
						c.back = c.restart
						w.end("web", "a")
					}
					w.pass(time.Minute)
					w.want("when the node is back", "web", c.back)
				})
			})
		}
	}
}

// end lets the containers of a service fail that are on a node, or have an image.
func (w *world) end(service, which string) {
	w.t.Helper()
	for _, t := range w.tasks(service) {
		if t.NodeID != which && t.Spec.GetContainer().Image != which || t.Status.State != api.TaskState_RUNNING {
			continue
		}
		w.update(func(tx *store.Tx) error {
			now := store.Tasks.Get(tx, t.ID).Copy()
			now.Status.State, now.EndedAt = api.TaskState_FAILED, store.Timestamp(tx.Now())
			_, err := store.Tasks.Update(tx, now)
			return err
		})
	}
}

// If most nodes are down at once, the managers are more likely to be cut off than the nodes to have failed. Their tasks get more time.
func TestMostNodesAreLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b", "c")
		w.service("web", replicas(3))
		w.settle()
		for _, id := range []string{"a", "b"} {
			w.node(id, func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
			w.settle() // the first one may get a successor that is only prepared
		}
		w.pass(30 * time.Second)
		w.want("after half a minute", "web", "1@a:app:1 2@b:app:1 3@c:app:1")
		w.pass(time.Minute)
		w.want("later", "web", "1@a:app:1 1@c:app:1 2@b:app:1 2@c:app:1 3@c:app:1") // a and b have not reported an end
	})
}

// A service of which only one task may run at a time does not start another one, whatever happens to it.
func TestAtMostOne(t *testing.T) {
	for name, change := range map[string]func(w *world){
		"updated": func(w *world) { w.service("db", image("app:2")) },
		"drained": func(w *world) { w.node("a", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN }) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("db", func(s *api.ServiceSpec) { s.NodeLoss = &api.NodeLoss{Wait: true} })
				w.settle()
				w.node("b", func(*api.Node) {})
				w.node("a", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
				change(w)
				time.Sleep(26 * time.Hour)
				w.want("while the node is down", "db", "1@a:app:1")
				if s := w.status("db"); name == "updated" && !strings.HasPrefix(s.GetMessage(), "update held up: waiting for node a, which is down") {
					t.Errorf("while the node is down, the update is %v", s)
				}
				w.update(func(tx *store.Tx) error { _, err := rules.RemoveNode(tx, "a", true); return err })
				w.pass(time.Minute)
				want := "1@b:app:1"
				if name == "updated" {
					want = "1@b:app:2"
				}
				w.want("after the node was removed", "db", want)
				if s := w.status("db"); name == "updated" && s.GetState() != api.UpdateStatus_COMPLETED {
					t.Errorf("after the node was removed, the update is %v", s)
				}
			})
		})
	}
}
