package controllers_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/task"
	"holdfast/manager/controllers"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// withVolume runs a test with tasks of web that have a volume on node a. Node b is empty.
func withVolume(t *testing.T, n uint64, spec func(*api.ServiceSpec), test func(*world)) {
	inWorld(t, func(s *api.ServiceSpec) {
		s.GetReplicated().Replicas = n
		s.Task.GetContainer().Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: "data", Target: "/data"}}
		spec(s)
	}, func(w *world) {
		w.node("b", func(*api.Node) {})
		test(w)
	})
}

func sticky(s *api.ServiceSpec) { s.Sticky = true }

func (w *world) explain() string {
	tasks := w.tasks("web")
	task.Sort(tasks)
	return strings.Join(progress.Explain(w.web(), tasks, nil), "; ")
}

func TestSlotLeavesANodeWhereItKeepsFailing(t *testing.T) {
	for name, c := range map[string]struct {
		spec func(*api.ServiceSpec)
		want string
	}{"a volume": {plain, "1@b:app:1"}, "sticky": {sticky, ""}} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, c.spec, func(w *world) {
				w.rejects["a"] = true
				w.crash("web", 1)
				w.pass(10 * time.Minute)
				w.want("after many failures", "web", c.want)
				if left := strings.Contains(w.explain(), "task 1 has left the volume data on node a"); left != (c.want != "") {
					t.Errorf("why: %s", w.explain())
				}
			})
		})
	}
}

// The new version would work on an empty volume.
func TestFailingUpdateNeverLeavesItsData(t *testing.T) {
	for name, c := range map[string]struct {
		runs string
		fail func(*world)
	}{
		"paused": {"1@a:app:1", func(w *world) { w.rejects["a"] = true; w.deployWeb(image("app:2")) }},
		"continue": {"1@a:app:1", func(w *world) {
			w.rejects["a"] = true
			w.deployWeb(image("app:2"), func(s *api.ServiceSpec) { s.Update.FailureAction = api.UpdateConfig_CONTINUE })
		}},
		"after the monitor period": {"", func(w *world) {
			w.change("web", image("app:2"))
			w.pass(20 * time.Second)
			w.rejects["a"] = true
			w.crash("web", 1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, plain, func(w *world) {
				c.fail(w)
				w.pass(10 * time.Minute)
				w.want("after many failures", "web", c.runs)
			})
		})
	}
}

func TestHomeMovesOnlyWithAStableTask(t *testing.T) {
	for ran, want := range map[time.Duration]string{20 * time.Second: "1@a:app:2", 2 * time.Minute: "1@b:app:2"} {
		t.Run(ran.String(), func(t *testing.T) {
			withVolume(t, 1, plain, func(w *world) {
				w.node("a", availability(api.NodeSpec_DRAIN))
				w.pass(ran)
				w.node("a", availability(api.NodeSpec_ACTIVE))
				w.deployWeb(image("app:2"))
				w.want("after an update", "web", want)
			})
		})
	}
}

func TestStartFirstPushesNoSlotFromItsHome(t *testing.T) {
	for name, limit := range map[string]func(*api.ServiceSpec){
		"tasks per node": func(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{MaxReplicas: 1} },
		"resources": func(s *api.ServiceSpec) {
			s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 3e9}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, limit, func(w *world) {
				w.deployWeb(image("app:2"), func(s *api.ServiceSpec) { s.Update.Order = api.UpdateConfig_START_FIRST })
				w.want("after the update", "web", "1@a:app:2")
				if message := w.web().UpdateStatus.Message; !strings.Contains(message, "update completed; old tasks were stopped first") {
					t.Errorf("the message is %q", message)
				}
			})
		})
	}
}

func TestSlotsThatShareAVolumeAreSpreadOnRequest(t *testing.T) {
	ownVolumes := func(s *api.ServiceSpec) { s.Task.GetContainer().Mounts[0].Source = "data-{{.Task.Slot}}" }
	requests := map[string]func(*world){
		"force": func(w *world) { w.deployWeb(func(s *api.ServiceSpec) { s.Task.ForceUpdate++ }) },
		"rebalance": func(w *world) {
			request := &holdfast.RebalanceRequest{ServiceIDs: []string{"web"}}
			if _, err := (&controllers.Server{Store: w.store}).Rebalance(w.t.Context(), request); err != nil {
				w.t.Fatal(err)
			}
		},
		"automatic": func(w *world) { w.deployWeb(func(s *api.ServiceSpec) { s.Rebalance = true }) },
	}
	for kind, spec := range map[string]func(*api.ServiceSpec){"shared": plain, "sticky": sticky, "own volumes": ownVolumes} {
		for name, request := range requests {
			t.Run(kind+"/"+name, func(t *testing.T) {
				withVolume(t, 2, spec, func(w *world) {
					request(w)
					w.pass(5 * time.Minute)
					want := "1@a:app:1 2@a:app:1"
					if kind == "shared" && name != "automatic" {
						want = "1@a:app:1 2@b:app:1"
					}
					w.want("afterwards", "web", want)
				})
			})
		}
	}
}

func TestHomePassesToTheSameMachine(t *testing.T) {
	named := func(n *api.Node) { n.Description.Hostname = "a" }
	fallSilent := func(w *world) {
		w.node("a", func(n *api.Node) { n.Status.State, n.Status.Since = api.NodeStatus_DOWN, store.Timestamp(time.Now()) })
		w.pass(time.Minute)
	}
	remove := func(w *world) {
		w.update(func(tx *store.Tx) error {
			_, err := rules.RemoveNode(tx, "a", true)
			return err
		})
	}
	for name, c := range map[string]struct {
		happen func(*world)
		want   []string // the nodes where the slot is to run
	}{
		"it joins again":          {func(w *world) { fallSilent(w); w.node("z", named) }, []string{"z"}},
		"before it is missed":     {func(w *world) { w.node("z", named); w.pass(10 * time.Second); fallSilent(w) }, []string{"z"}},
		"it was removed":          {func(w *world) { w.node("z", named); remove(w) }, []string{"z"}},
		"a clone was there":       {func(w *world) { w.node("z", named); w.pass(time.Hour); fallSilent(w) }, []string{"a"}},
		"two nodes have the name": {func(w *world) { w.node("y", named); w.node("z", named); fallSilent(w) }, []string{"a"}},
		"it was scaled to 0": {func(w *world) {
			w.deployWeb(replicas(0))
			remove(w)
			w.node("z", named)
			w.deployWeb(replicas(1))
		}, []string{"z"}},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, sticky, func(w *world) {
				c.happen(w)
				w.pass(time.Minute)
				var nodes []string
				for _, one := range w.tasks("web") {
					if task.Live(one) {
						nodes = append(nodes, one.NodeID)
					}
				}
				if !slices.Equal(nodes, c.want) || strings.Contains(w.explain(), "has left") {
					t.Errorf("it is to run on %v, want %v; why: %s", nodes, c.want, w.explain())
				}
			})
		})
	}
}

func TestWaitingForADrainedHomeIsNoLackOfProgress(t *testing.T) {
	withVolume(t, 1, sticky, func(w *world) {
		w.node("a", availability(api.NodeSpec_DRAIN))
		w.deployWeb(image("app:2"), func(s *api.ServiceSpec) { s.Update.ProgressDeadline = types.DurationProto(time.Minute) })
		w.pass(10 * time.Minute)
		w.node("a", availability(api.NodeSpec_ACTIVE))
		w.pass(time.Minute)
		w.wantImages("once the node is back", "app:2", api.UpdateStatus_COMPLETED)
	})
}
