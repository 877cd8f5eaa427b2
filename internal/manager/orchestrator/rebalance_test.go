package orchestrator_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/orchestrator"
	"holdfast/manager/state/store"
)

// rebalance asks for it as a user does, and returns what would move, as SLOT:FROM>TO, or why nothing does.
func (w *world) rebalance(dryRun bool, ids ...string) string {
	w.t.Helper()
	r, err := (&orchestrator.Server{Store: w.store}).Rebalance(w.t.Context(), &holdfast.RebalanceRequest{ServiceIDs: ids, DryRun: dryRun})
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, s := range r.Services {
		for _, m := range s.Moves {
			all = append(all, fmt.Sprintf("%d:%s>%s", m.Slot, m.FromNodeID, m.ToNodeID))
		}
		if s.Reason != "" {
			all = append(all, s.Reason)
		}
	}
	return strings.Join(all, " ")
}

// A node comes, and gets its part of the tasks, one at a time. The others run on.
func TestRebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.service("web", func(s *api.ServiceSpec) {
			replicas(6)(s)
			s.Update = &api.UpdateConfig{Order: api.UpdateConfig_START_FIRST}
		})
		w.settle()
		w.node("c", func(*api.Node) {})
		w.settle()
		const want = "5:a>c 6:b>c"
		if got := w.rebalance(true, "web"); got != want {
			t.Errorf("a dry run says %s, want %s", got, want)
		}
		if w.want("after the dry run", "web", "1@a:app:1 2@b:app:1 3@a:app:1 4@b:app:1 5@a:app:1 6@b:app:1"); store.Services.Get(w.store.Root(), "web").Rebalancing {
			t.Error("a dry run begins to move tasks")
		}
		if got := w.rebalance(false, "web"); got != want {
			t.Errorf("it says %s, want %s", got, want)
		}
		if least := w.least("web"); least != 6 {
			t.Errorf("%d tasks ran at times", least)
		}
		w.want("rebalanced", "web", "1@a:app:1 2@b:app:1 3@a:app:1 4@b:app:1 5@c:app:1 6@c:app:1")
		if store.Services.Get(w.store.Root(), "web").Rebalancing {
			t.Error("it is never over")
		}
		if got := w.rebalance(false, "web"); got != "its tasks are spread evenly" {
			t.Errorf("after that: %s", got)
		}
	})
}

// What moves, or why nothing does.
func TestMoves(t *testing.T) {
	port := &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80, PublishedPort: 80, PublishMode: api.PortConfig_HOST}}}
	for name, c := range map[string]struct {
		change func(*api.ServiceSpec)
		later  func(*world)
		want   string
	}{
		"a difference of one": {replicas(1), nil, "its tasks are spread evenly"},
		"a global service": {
			func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} }, nil,
			"only the tasks of replicated services",
		},
		"the new node is drained": {
			replicas(2), func(w *world) { w.node("b", availability(api.NodeSpec_DRAIN)) },
			"across the eligible nodes: 1 node is drained",
		},
		"a port is taken there": {
			func(s *api.ServiceSpec) { s.Endpoint = port }, func(w *world) {
				w.service("other", func(s *api.ServiceSpec) {
					s.Endpoint = port
					s.Task.Placement = &api.Placement{Constraints: []string{"node.id==b"}}
				})
				w.service("more", func(s *api.ServiceSpec) {
					replicas(3)(s)
					s.Task.Placement = &api.Placement{Constraints: []string{"node.id==a"}}
				})
				w.settle()
			}, "1 node is without a free host port",
		},
		"by label": {
			func(s *api.ServiceSpec) {
				replicas(2)(s)
				s.Task.Placement = &api.Placement{Preferences: []*api.PlacementPreference{{
					Preference: &api.PlacementPreference_Spread{Spread: &api.SpreadOver{SpreadDescriptor: "node.labels.zone"}},
				}}}
			}, func(w *world) {
				w.node("c", func(n *api.Node) { n.Spec.Annotations.Labels = map[string]string{"zone": "x"} })
			}, "2:a>c",
		},
		"an update that goes on": {
			replicas(2), func(w *world) { w.change("web", image("app:2")); synctest.Wait() },
			"waiting for the update to complete",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, "a")
				w.service("web", c.change)
				w.settle()
				if w.node("b", func(*api.Node) {}); c.later != nil {
					c.later(w)
				}
				if got := w.rebalance(true, "web"); !strings.Contains(got, c.want) {
					t.Errorf("it says %s, want %s", got, c.want)
				}
			})
		})
	}
}

// Many small services are evened out, too, also if all of them are asked to at the same time.
func TestRebalanceServices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		var names []string
		for i := range 9 {
			names = append(names, fmt.Sprint("s", i))
			w.service(names[i], replicas(1))
		}
		w.settle()
		w.node("b", func(*api.Node) {})
		w.node("c", func(*api.Node) {})
		if moves := strings.Count(w.rebalance(false, names...), ">"); moves != 6 {
			t.Errorf("%d tasks are to move, want 6", moves)
		}
		w.settle()
		on, made := map[string]int{}, 0
		for _, name := range names {
			on[strings.Split(w.running(name), ":")[0]]++
			made += len(w.tasks(name))
		}
		if on["1@a"] != 3 || on["1@b"] != 3 || on["1@c"] != 3 || made != 15 {
			t.Errorf("the services run on %v, after %d tasks", on, made)
		}
	})
}

// If the successor fails, or takes too long, the task stays where it is, and that is not tried again until somebody asks for it.
func TestFailedMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.service("web", func(s *api.ServiceSpec) {
			replicas(4)(s)
			s.Rebalance = true
		})
		w.settle()
		w.rejects["b"] = true
		w.node("b", func(*api.Node) {})
		w.pass(30 * time.Second)
		if n := len(w.tasks("web")); n != 4 {
			t.Errorf("after 30 seconds there were %d tasks: it did not wait until the node is settled", n)
		}
		w.pass(10 * time.Minute)
		const before = "1@a:app:1 2@a:app:1 3@a:app:1 4@a:app:1"
		if got := w.running("web"); got != before || len(w.tasks("web")) != 5 {
			t.Errorf("%s runs after %d tasks", got, len(w.tasks("web")))
		}
		if w.rebalance(false, "web"); w.running("web") != before {
			t.Errorf("asked to try again: %s", w.running("web"))
		}
		w.pass(10 * time.Minute)
		if n := len(w.tasks("web")); n != 6 || store.Services.Get(w.store.Root(), "web").Rebalancing {
			t.Errorf("after another attempt, there are %d tasks", n)
		}
		w.rejects["b"] = false
		w.rebalance(false, "web")
		w.pass(time.Minute)
		if got := w.running("web"); strings.Count(got, "@b") != 2 {
			t.Errorf("after the node has the image: %s", got)
		}
	})
}
