package orchestrator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

type specChange = func(*api.ServiceSpec)

func all(changes ...specChange) specChange {
	return func(s *api.ServiceSpec) {
		for _, change := range changes {
			change(s)
		}
	}
}

func mounting(m api.Mount) specChange {
	m.Target = "/" + m.Type.String()
	return func(s *api.ServiceSpec) { s.Task.GetContainer().Mounts = []*api.Mount{m.Copy()} }
}

func writing(volume string) specChange {
	return mounting(api.Mount{Type: api.Mount_VOLUME, Source: volume})
}

func reading(volume string) specChange {
	return mounting(api.Mount{Type: api.Mount_VOLUME, Source: volume, Readonly: true})
}

func pinnedTo(node string) specChange {
	return func(s *api.ServiceSpec) { s.Task.Placement = &api.Placement{Constraints: []string{"node.id==" + node}} }
}

func labelled(key, value string) specChange {
	return func(s *api.ServiceSpec) { s.Annotations.Labels = map[string]string{key: value} }
}

func (w *world) state(node string, state api.NodeStatus_State) {
	w.node(node, func(n *api.Node) { n.Status.State, n.Status.Since = state, store.Timestamp(time.Now()) })
	w.pass(10 * time.Minute)
}

func (w *world) removeNode(id string) {
	w.update(func(tx *store.Tx) error { _, err := rules.RemoveNode(tx, id, true); return err })
	w.pass(time.Minute)
}

func (w *world) removeService(name string) {
	w.update(func(tx *store.Tx) error { _, err := rules.RemoveService(tx, name); return err })
	w.settle()
}

// wantNodes checks where the slots of a service run, as far as the managers know, such as "1@a 2@b".
func (w *world) wantNodes(service, want string) {
	w.t.Helper()
	w.pass(time.Minute)
	var got []string
	for _, t := range w.tasks(service) {
		if task.Wanted(t) && task.Up(t, store.Nodes.Get(w.store.Root(), t.NodeID)) {
			got = append(got, fmt.Sprintf("%d@%s", t.Slot, t.NodeID))
		}
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		w.t.Errorf("%s runs at %q, want %q", service, got, want)
	}
}

// wantReason checks that a task of a service that has not ended says something.
func (w *world) wantReason(service, words string) {
	w.t.Helper()
	var said []string
	for _, t := range w.tasks(service) {
		if task.Live(t) {
			said = append(said, t.Status.Err)
		}
	}
	if !strings.Contains(strings.Join(said, "\n"), words) {
		w.t.Errorf("the tasks of %s say %q, want %q", service, said, words)
	}
}

func (w *world) choose(r holdfast.ChooseHomeRequest) error {
	_, err := (&orchestrator.Server{Store: w.store}).ChooseHome(w.t.Context(), &r)
	return err
}

func (w *world) mustChoose(r holdfast.ChooseHomeRequest) {
	w.t.Helper()
	r.LeaveData = true
	if err := w.choose(r); err != nil {
		w.t.Fatal(err)
	}
}

// troubles are the events that must not part a slot from its data on node a, with what its task then says.
func troubles() map[string]func(*world) string {
	drain := func(d *api.Drain) func(*world) string {
		return func(w *world) string {
			w.node("a", func(n *api.Node) { n.Spec.Availability, n.Spec.Drain = api.NodeSpec_DRAIN, d })
			return "its data is on node a, which is drained"
		}
	}
	return map[string]func(*world) string{
		"an outage": func(w *world) string {
			w.state("a", api.NodeStatus_DOWN)
			return "its data is on node a, which is down"
		},
		"docker's drain": drain(&api.Drain{Evict: true}),
		"ctl's drain":    drain(&api.Drain{StopBoundTasks: true}),
		"a removal": func(w *world) string {
			w.removeNode("a")
			return "its data is on node a, which is no longer in the cluster"
		},
		"a new node with the hostname": func(w *world) string {
			w.removeNode("a")
			w.node("z", func(n *api.Node) { n.Description.Hostname, n.Spec.Availability = "a", api.NodeSpec_ACTIVE })
			w.service("ballast", all(replicas(3), pinnedTo("z")))
			return "which is no longer in the cluster"
		},
	}
}

func TestSlotWaitsUntilAUserAccepts(t *testing.T) {
	for name, trouble := range troubles() {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, plain, func(w *world) {
				why := trouble(w)
				w.pass(48 * time.Hour)
				w.wantNodes("web", "")
				w.wantReason("web", why)

				if err := w.choose(holdfast.ChooseHomeRequest{ServiceID: "web"}); !errkind.Is(err, errkind.Refused) {
					t.Errorf("without leave_data: %v", err)
				}
				w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "web", DryRun: true})
				w.wantNodes("web", "")
				w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "web"})
				w.wantNodes("web", "1@b")
			})
		})
	}
}

// A crash loop on the old data says nothing about the new data.
func TestMovedSlotHasNoDelayAndAllItsAttempts(t *testing.T) {
	const delay = time.Hour
	policy := func(s *api.ServiceSpec) {
		s.Task.Restart = &api.RestartPolicy{Condition: api.RestartPolicy_ANY, MaxAttempts: 1, Delay: types.DurationProto(delay)}
	}
	withVolume(t, 1, policy, func(w *world) {
		w.crash("web", 1)
		w.wantNodes("web", "")
		w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "web", Node: "b"})
		w.wantNodes("web", "1@b")

		w.crash("web", 1)
		w.wantNodes("web", "")
		w.pass(delay)
		w.wantNodes("web", "1@b")

		w.crash("web", 1)
		w.pass(2 * delay)
		w.wantNodes("web", "")
	})
}

func TestCachesFailOver(t *testing.T) {
	onVolume := &api.Mount_VolumeOptions{Labels: map[string]string{"holdfast.sticky": "false"}}
	nfs := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Options: map[string]string{"type": "nfs"}}}
	for name, cache := range map[string]specChange{
		"sticky=false":  labelled("holdfast.sticky", "false"),
		"cache-volumes": labelled("holdfast.cache-volumes", "true"),
		"on the container": func(s *api.ServiceSpec) {
			s.Task.GetContainer().Labels = map[string]string{"holdfast.cache-volumes": "1"}
		},
		"on the volume":     mounting(api.Mount{Type: api.Mount_VOLUME, Source: "data", VolumeOptions: onVolume}),
		"NFS":               mounting(api.Mount{Type: api.Mount_VOLUME, Source: "data", VolumeOptions: nfs}),
		"anonymous":         writing(""),
		"one for each task": writing("data-{{.Task.ID}}"),
		"a bind mount":      mounting(api.Mount{Type: api.Mount_BIND, Source: "/srv"}),
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, cache, func(w *world) {
				w.state("a", api.NodeStatus_DOWN)
				w.wantNodes("web", "1@b")
			})
		})
	}
}

func TestLabelEndsAWait(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.state("a", api.NodeStatus_DOWN)
		w.change("web", labelled("holdfast.sticky", "false"))
		w.wantNodes("web", "1@b")
	})
}

func TestEphemeralNodeIsNoHome(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.node("b", func(n *api.Node) { n.Spec.Annotations.Labels = map[string]string{"holdfast.ephemeral": "true"} })
		w.service("db", writing("other"))
		w.wantNodes("db", "1@b")
		w.removeNode("b")
		w.wantNodes("db", "1@a")
	})
}

// docker stack deploy creates its services in any order.
func TestPinnedWriterDoesNotPartFromItsStack(t *testing.T) {
	inStack := labelled(store.StackLabel, "shop")
	withVolume(t, 1, inStack, func(w *world) {
		w.service("db", all(writing("data"), pinnedTo("b"), inStack, func(s *api.ServiceSpec) { s.Task.GetContainer().Image = "db:1" }))
		w.wantNodes("db", "")
		w.wantReason("db", "its data is on node a")

		w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "db", Node: "b"})
		w.wantNodes("db", "1@b")
		w.wantNodes("web", "1@b")
	})
}

func TestReaderFollowsALaterWriter(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.service("backup", reading("orders"))
		w.wantNodes("backup", "1@b")
		w.service("db", all(writing("orders"), pinnedTo("a")))
		w.wantNodes("db", "1@a")
		w.crash("backup", 1)
		w.wantNodes("backup", "1@a")
	})
}

func TestRecreatedSlotsFindTheirOwnDisks(t *testing.T) {
	for _, volume := range []string{"log", "log-{{.Task.Slot}}"} {
		withVolume(t, 1, plain, func(w *world) {
			w.node("c", func(*api.Node) {})
			w.service("kafka", all(writing(volume), replicas(3)))
			w.wantNodes("kafka", "1@b 2@c 3@a")
			w.removeService("kafka")

			w.node("0", func(*api.Node) {})
			w.state("c", api.NodeStatus_DOWN)
			w.service("kafka", all(writing(volume), replicas(4)))
			w.wantNodes("kafka", "1@b 3@a 4@0")
		})
	}
}

// A broker that goes on without its disk must not start on that of another one.
func TestAcceptedSlotKeepsAwayFromTheOthers(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.deployWeb(replicas(2))
		w.removeNode("b")
		w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "web"})
		w.wantNodes("web", "1@a")
		w.wantReason("web", "holding the volume data of another slot")
		w.node("c", func(*api.Node) {})
		w.wantNodes("web", "1@a 2@c")
	})
}

func TestOthersFollowAndGoBack(t *testing.T) {
	withVolume(t, 1, pinnedTo("a"), func(w *world) {
		w.service("backup", reading("data"))
		w.service("stopped", writing("data"))
		w.wantNodes("stopped", "1@a")
		w.change("stopped", replicas(0))
		w.settle()

		move := holdfast.ChooseHomeRequest{ServiceID: "web", Node: "b", LeaveData: true}
		if err := w.choose(move); !errkind.Is(err, errkind.Refused) {
			t.Errorf("a move against the constraint: %v", err)
		}
		move.RemoveConstraints, move.AddConstraints = []string{"node.id == a"}, []string{"node.id!=c"}
		w.mustChoose(move)
		w.change("stopped", replicas(1))
		w.service("later", reading("data"))
		for _, service := range []string{"web", "backup", "stopped", "later"} {
			w.wantNodes(service, "1@b")
		}

		if err := w.choose(holdfast.ChooseHomeRequest{ServiceID: "web", Node: "a", LeaveData: true}); !errkind.Is(err, errkind.Refused) {
			t.Errorf("an earlier copy is accepted: %v", err)
		}
		w.mustChoose(holdfast.ChooseHomeRequest{ServiceID: "web", GoBack: true})
		for _, service := range []string{"web", "backup", "stopped", "later"} {
			w.wantNodes(service, "1@a")
		}
	})
}

func TestUpdateMustNotExcludeAHome(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		try := func(change specChange) error {
			_, err := w.store.Update(w.t.Context(), func(tx *store.Tx) error {
				s := store.Services.Get(tx, "web").Copy()
				change(&s.Spec)
				_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, &s.Spec)
				return err
			})
			return err
		}
		if err := try(pinnedTo("b")); !errkind.Is(err, errkind.Refused) || !strings.Contains(errkind.Hint(err), "service move --to") {
			t.Errorf("got %v", err)
		}

		w.deployWeb(image("app:2"), func(s *api.ServiceSpec) {
			s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 3e9}}
		})
		w.service("ballast", all(pinnedTo("a"), func(s *api.ServiceSpec) {
			s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 1e9}}
		}))
		w.settle()
		w.deployWeb(image("app:3"), func(s *api.ServiceSpec) { s.Task.Resources.Reservations.NanoCPUs = 4e9 })
		w.want("without room at home", "web", "1@a:app:2")

		w.removeNode("a")
		if err := try(pinnedTo("b")); err != nil {
			t.Errorf("after the home was removed: %v", err)
		}
	})
}

func TestWaitingSlotHoldsUpNoOther(t *testing.T) {
	troubles := troubles()
	troubles["a pause"] = func(w *world) string { w.node("a", availability(api.NodeSpec_PAUSE)); return "" }
	for name, trouble := range troubles {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, plain, func(w *world) {
				w.node("c", func(*api.Node) {})
				w.deployWeb(replicas(3))
				trouble(w)
				w.deployWeb(image("app:2"))
				if got := w.running("web"); !strings.HasSuffix(got, "2@b:app:2 3@c:app:2") || w.status("web").State != api.UpdateStatus_UPDATING {
					t.Errorf("%s; %v", got, w.status("web"))
				}
			})
		})
	}
}

func TestNewNodeInheritsWhatItHas(t *testing.T) {
	withVolume(t, 1, plain, func(w *world) {
		w.service("db", all(writing("orders"), func(s *api.ServiceSpec) {
			s.Task.Placement = &api.Placement{Constraints: []string{"node.id!=b"}}
		}))
		w.service("gone", all(writing("archive"), pinnedTo("a")))
		w.wantNodes("db", "1@a")
		w.removeService("gone")
		w.node("c", func(*api.Node) {})
		pass := func(r holdfast.PassHomesRequest) error {
			r.FromNodeID = "a"
			_, err := (&orchestrator.Server{Store: w.store}).PassHomes(w.t.Context(), &r)
			return err
		}

		copied := holdfast.PassHomesRequest{ToNodeID: "c", Volumes: []string{"orders", "archive"}}
		if err := pass(copied); !errkind.Is(err, errkind.Refused) {
			t.Errorf("while the task still writes: %v", err)
		}
		w.state("a", api.NodeStatus_DOWN)
		if err := pass(copied); err != nil {
			t.Fatal(err)
		}
		w.service("gone", writing("archive"))
		w.wantNodes("db", "1@c")
		w.wantNodes("gone", "1@c")
		w.wantNodes("web", "")

		if err := pass(holdfast.PassHomesRequest{Volumes: []string{"data"}}); !errkind.Is(err, errkind.Refused) {
			t.Errorf("a volume that is in use is forgotten: %v", err)
		}
		if err := pass(holdfast.PassHomesRequest{All: true}); err != nil {
			t.Fatal(err)
		}
		w.wantNodes("web", "1@b")
	})
}

// The data moves from a to b, and a joins again as c. Its volume is still the earlier copy.
func TestEarlierCopyOutlastsTheIDOfItsNode(t *testing.T) {
	for _, isReplaced := range []bool{false, true} {
		withVolume(t, 1, plain, func(w *world) {
			server := &orchestrator.Server{Store: w.store}
			pass := func(from, to string) (moves int) {
				r := &holdfast.PassHomesRequest{FromNodeID: from, ToNodeID: to, Volumes: []string{"data"}}
				reply, err := server.PassHomes(w.t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				return len(reply.Moves)
			}

			w.state("a", api.NodeStatus_DOWN)
			if moves := pass("a", "b"); moves != 1 {
				t.Fatalf("%d slots have moved", moves)
			}
			w.wantNodes("web", "1@b")

			hostname := store.Nodes.Get(w.store.Root(), "a").Description.Hostname
			w.node("c", func(n *api.Node) { n.Description.Hostname = hostname })
			if isReplaced {
				pass("a", "c")
			}
			if copies.Get(w.store.Root(), "c", "data").GetEarlier() != isReplaced {
				t.Errorf("after a replacement (%t), the mark is on the wrong node", isReplaced)
			}

			w.state("b", api.NodeStatus_DOWN)
			if pass("b", "c") > 0 {
				t.Error("the slot has moved to the earlier copy")
			}
		})
	}
}

func TestOnlyWriterStopsFirst(t *testing.T) {
	for name, c := range map[string]struct {
		replicas uint64
		spec     specChange
		want     string
	}{
		"one writer":        {1, plain, "1@a:app:1"},
		"a cache":           {1, all(pinnedTo("a"), labelled("holdfast.sticky", "false")), "1@a:app:1"},
		"one for each slot": {2, writing("data-{{.Task.Slot}}"), "1@a:app:1 2@a:app:1"},
		"a reader":          {1, reading("data"), "1@a:app:1 1@a:app:2"},
		"it is allowed":     {1, labelled("holdfast.share-volumes", "true"), "1@a:app:1 1@a:app:2"},
		"two write there":   {2, plain, "1@a:app:1 1@a:app:2 2@a:app:1 2@a:app:2"},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, c.replicas, c.spec, func(w *world) {
				w.lingers = true
				w.deployWeb(image("app:2"), func(s *api.ServiceSpec) { s.Update.Order = api.UpdateConfig_START_FIRST })
				w.pass(time.Hour)
				w.want("while the old tasks stop", "web", c.want)
			})
		})
	}
}

func TestOneOffHoldsItsMounts(t *testing.T) {
	nfs := &api.Mount_VolumeOptions{DriverConfig: &api.Driver{Options: map[string]string{"type": "nfs"}}}
	for name, c := range map[string]struct {
		mount specChange
		node  string
	}{
		"a local volume": {writing("data"), "a"},
		"a bind mount":   {mounting(api.Mount{Type: api.Mount_BIND, Source: "/srv"}), "a"},
		"NFS":            {mounting(api.Mount{Type: api.Mount_VOLUME, Source: "data", VolumeOptions: nfs}), "b"},
	} {
		t.Run(name, func(t *testing.T) {
			withVolume(t, 1, all(c.mount, pinnedTo("a")), func(w *world) {
				w.job("repair", all(c.mount, pinnedTo(c.node), labelled("holdfast.one-off", "web")))
				w.wantNodes("repair", "")
				w.wantReason("repair", "the task web.1")

				w.crash("web", 1) // its successor is assigned at once, and waits for the restart delay
				w.wantNodes("repair", "1@"+c.node)
				w.service("other", all(c.mount, pinnedTo("a"), labelled("holdfast.share-volumes", "true")))
				for _, service := range []string{"web", "other"} {
					w.wantNodes(service, "")
					w.wantReason(service, "the one-off command repair holds")
				}

				w.removeService("repair")
				w.wantNodes("web", "1@a")
				w.wantNodes("other", "1@a")
			})
		})
	}
}
