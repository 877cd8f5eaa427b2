package orchestrator_test

import (
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/orchestrator"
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

func TestSlotsWithDataAreNeverSpread(t *testing.T) {
	ownVolumes := func(s *api.ServiceSpec) { s.Task.GetContainer().Mounts[0].Source = "data-{{.Task.Slot}}" }
	requests := map[string]func(*world){
		"force": func(w *world) { w.deployWeb(func(s *api.ServiceSpec) { s.Task.ForceUpdate++ }) },
		"rebalance": func(w *world) {
			request := &holdfast.RebalanceRequest{ServiceIDs: []string{"web"}}
			if _, err := (&orchestrator.Server{Store: w.store}).Rebalance(w.t.Context(), request); err != nil {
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
					w.want("afterwards", "web", "1@a:app:1 2@a:app:1")
				})
			})
		}
	}
}

func TestWaitingForADrainedHomeIsNoLackOfProgress(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.node("a", availability(api.NodeSpec_DRAIN))
		w.deployWeb(image("app:2"), func(s *api.ServiceSpec) { s.Update.ProgressDeadline = types.DurationProto(time.Minute) })
		w.pass(10 * time.Minute)
		w.node("a", availability(api.NodeSpec_ACTIVE))
		w.pass(time.Minute)
		w.wantImages("once the node is back", "app:2", api.UpdateStatus_COMPLETED)
	})
}
