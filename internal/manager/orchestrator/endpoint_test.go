package orchestrator_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// hangs is an image whose containers never get healthy.
const hangs = "hangs:1"

type option = func(*api.ServiceSpec)

// withNetworks runs a test in a world with the default networks.
func withNetworks(t *testing.T, nodes string, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, strings.Fields(nodes)...)
		w.exit[hangs] = api.TaskState_STARTING
		w.update(rules.CreateDefaultNetworks)
		test(w)
	})
}

func (w *world) network(name, subnet string) (id string) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		n, err := rules.CreateNetwork(tx, &api.NetworkSpec{
			Annotations: api.Annotations{Name: name}, IPAM: &api.IPAMOptions{Configs: []*api.IPAMConfig{{Subnet: subnet}}},
		})
		id = n.GetID()
		return err
	})
	return id
}

// tryCreate creates a start-first service by the rules, which give it an endpoint.
func (w *world) tryCreate(name string, options ...option) (id string, err error) {
	spec := &api.ServiceSpec{
		Annotations: api.Annotations{Name: name}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		Task:   api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}},
		Update: &api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST},
	}
	for _, o := range options {
		o(spec)
	}
	_, err = w.store.Update(w.t.Context(), func(tx *store.Tx) error {
		s, err := rules.CreateService(tx, spec)
		id = s.GetID()
		return err
	})
	w.settle()
	return id, err
}

func (w *world) create(name string, options ...option) (id string) {
	w.t.Helper()
	id, err := w.tryCreate(name, options...)
	if err != nil {
		w.t.Fatal(err)
	}
	return id
}

func (w *world) edit(id string, options ...option) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		s := store.Services.Get(tx, id).Copy()
		for _, o := range options {
			o(&s.Spec)
		}
		_, err := rules.UpdateService(tx, id, &s.Meta.Version, &s.Spec)
		return err
	})
	w.settle()
}

func (w *world) rollBack(id string) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error {
		_, err := rules.RollbackService(tx, id, &store.Services.Get(tx, id).Meta.Version)
		return err
	})
	w.settle()
}

func (w *world) remove(id string) {
	w.t.Helper()
	w.update(func(tx *store.Tx) error { _, err := rules.RemoveService(tx, id); return err })
	w.settle()
}

// wait lets time pass, while the engines work.
func (w *world) wait(d time.Duration) {
	for range 10 {
		time.Sleep(d / 10)
		w.settle()
	}
}

func (w *world) get(id string) *api.Service { return store.Services.Get(w.store.Root(), id) }

func (w *world) wantStatus(id, text string) {
	w.t.Helper()
	if got := w.get(id).UpdateStatus.GetMessage(); !strings.Contains(got, text) {
		w.t.Errorf("the update says %q, want %q", got, text)
	}
}

// wantWaiting checks that a task of a service says why it has no node.
func (w *world) wantWaiting(id, text string) {
	w.t.Helper()
	says := ""
	for _, t := range w.tasks(id) {
		says += t.Status.Err
	}
	if !strings.Contains(says, text) {
		w.t.Errorf("the tasks say %q, want %q", says, text)
	}
}

func attachedTo(networks ...string) option {
	return func(s *api.ServiceSpec) {
		s.Task.Networks = nil
		for _, n := range networks {
			s.Task.Networks = append(s.Task.Networks, &api.NetworkAttachmentConfig{Target: n})
		}
	}
}

// publishes takes ports as PUBLISHED:TARGET. A third part, :1, publishes one on the host.
func publishes(ports ...string) option {
	return func(s *api.ServiceSpec) {
		s.Endpoint = &api.EndpointSpec{}
		for _, text := range ports {
			p := &api.PortConfig{}
			if _, err := fmt.Sscanf(text+":0", "%d:%d:%d", &p.PublishedPort, &p.TargetPort, &p.PublishMode); err != nil {
				panic(err)
			}
			s.Endpoint.Ports = append(s.Endpoint.Ports, p)
		}
	}
}

func stopFirst(s *api.ServiceSpec) { s.Update.Order = api.UpdateConfig_STOP_FIRST }

func TestOnlyOtherIngressPortsRenewAVirtualIP(t *testing.T) {
	for name, c := range map[string]struct {
		change option
		renews bool
	}{
		"another port":   {publishes("80:80", "81:81", "82:82"), true},
		"another target": {publishes("80:8080", "81:81"), true},
		"another order":  {publishes("81:81", "80:80"), true},
		"a host port":    {publishes("80:80", "81:81", "82:82:1"), false},
		"a port's name":  {func(s *api.ServiceSpec) { s.Endpoint.Ports[0].Name = "http" }, false},
		"another image":  {image("app:2"), false},
	} {
		t.Run(name, func(t *testing.T) {
			withNetworks(t, "a", func(w *world) {
				web := w.create("web", publishes("80:80", "81:81"), attachedTo(w.network("n", "10.9.0.0/24")))
				before := w.get(web).Endpoint.VirtualIPs
				w.edit(web, c.change)
				if now := w.get(web).Endpoint.VirtualIPs; now[0].Equal(before[0]) == c.renews || !now[1].Equal(before[1]) {
					w.t.Errorf("%v became %v", before, now)
				}
			})
		})
	}
}

func TestStartFirstHoldsForAChangeOfPorts(t *testing.T) {
	withNetworks(t, "a", func(w *world) {
		web := w.create("web")
		w.exit["app:1"] = api.TaskState_STARTING
		old := w.tasks(web)[0].ID
		w.edit(web, publishes("80:80"))
		if got := store.Tasks.Get(w.store.Root(), old); got.DesiredState != api.TaskState_RUNNING || len(w.tasks(web)) != 2 {
			w.t.Errorf("before its successor runs, the old task is to be %v; there are %d tasks", got.DesiredState, len(w.tasks(web)))
		}
	})
}

func TestRollbackGetsTheSameEndpoint(t *testing.T) {
	for order, set := range map[string]option{"old tasks run": func(*api.ServiceSpec) {}, "old tasks have ended": stopFirst} {
		for name, change := range map[string]option{
			"no network": attachedTo(), "no ports": publishes(), "a fixed port": publishes("8080:80"), "another target": publishes("0:81"),
		} {
			t.Run(order+"/"+name, func(t *testing.T) {
				withNetworks(t, "a", func(w *world) {
					first := w.create("first", publishes("0:80"), replicas(0))
					web := w.create("web", set, publishes("0:80"), attachedTo(w.network("n", "10.9.0.0/24")))
					w.remove(first) // now the lowest free port is another one
					before := w.get(web).Endpoint
					w.edit(web, change, image(hangs))
					if w.rollBack(web); !w.get(web).Endpoint.Equal(before) {
						w.t.Errorf("got  %v\nwant %v", w.get(web).Endpoint, before)
					}
				})
			})
		}
	}
}

// A service gives up a virtual IP and a port, in different ways. Nobody gets them until its task has ended.
func TestEndpointOfALiveTaskIsNotGivenOut(t *testing.T) {
	for name, giveUp := range map[string]func(w *world, web string){
		"updated": func(w *world, web string) { w.edit(web, attachedTo(), publishes()) },
		"removed": (*world).remove,
		"assigned by another scheduler": func(w *world, web string) {
			w.update(func(tx *store.Tx) error {
				old := w.tasks(web)[0].Copy()
				old.AssignedAt = nil
				_, err := store.Tasks.Update(tx, old)
				return err
			})
			w.settle()
			w.remove(web)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withNetworks(t, "a", func(w *world) {
				n := w.network("n", "10.9.0.0/29") // for a gateway, a virtual IP, a task, a node, and two more
				web := w.create("web", attachedTo(n), publishes("0:80"))
				w.lingers = true
				giveUp(w, web)
				for _, other := range []string{"one", "two"} {
					if s := w.get(w.create(other, replicas(0), attachedTo(n), publishes("0:80"))); s.Endpoint.Ports[0].PublishedPort == 30000 {
						w.t.Errorf("%s gets the port", other)
					}
				}
				if id, err := w.tryCreate("three", replicas(0), attachedTo(n)); !errkind.Is(err, errkind.Limit) {
					w.t.Fatalf("in the full network, a service gets %v, %v", w.get(id).GetEndpoint(), err)
				}
				w.lingers = false
				w.wait(time.Minute) // an update keeps its first old task for a while
				got := w.get(w.create("three", replicas(0), attachedTo(n), publishes("0:80"))).Endpoint
				if got.Ports[0].PublishedPort != 30000 || got.VirtualIPs[1].Addr != "10.9.0.2/29" {
					w.t.Errorf("after the task has ended, a service gets %v", got)
				}
			})
		})
	}
}

func TestChosenPortWaitsForItsLastUser(t *testing.T) {
	for name, release := range map[string]func(w *world, old string){
		"it is told to stop": (*world).remove,
		"its node is down":   func(w *world, _ string) { w.node("a", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN }) },
	} {
		t.Run(name, func(t *testing.T) {
			withNetworks(t, "a", func(w *world) {
				old := w.create("old", publishes("80:80"))
				w.node("b", func(*api.Node) {})
				w.edit(old, publishes(), image(hangs))
				web := w.create("web", publishes("80:80"))
				w.wantWaiting(web, "a task of service old still publishes port 80/tcp")
				w.lingers = true
				release(w, old)
				if w.settle(); w.running(web) == "" {
					w.t.Errorf("it still waits: %v", w.tasks(web))
				}
			})
		})
	}
}

func TestHostPortMakesAnUpdateStopFirst(t *testing.T) {
	global := func(s *api.ServiceSpec) { s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}} }
	sticky := func(s *api.ServiceSpec) { s.Sticky = true }
	tooLarge := func(s *api.ServiceSpec) {
		s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 9e9}}
	}
	same := func(*api.ServiceSpec) {}
	const stopped = "update completed; old tasks were stopped first, because their host port was not free on any other node"
	for name, c := range map[string]struct {
		nodes         string
		first, change option
		runs, says    string
	}{
		"no other node":   {"a", same, same, "1@a:app:2", stopped},
		"global":          {"a b", global, same, "0@a:app:2 0@b:app:2", stopped},
		"with a home":     {"a b", sticky, same, "1@a:app:2", stopped},
		"another node":    {"a b", same, same, "1@b:app:2", "update completed"},
		"it does not fit": {"a", same, tooLarge, "1@a:app:1", "update in progress"},
	} {
		t.Run(name, func(t *testing.T) {
			withNetworks(t, c.nodes, func(w *world) {
				web := w.create("web", publishes("80:80:1"), c.first)
				w.edit(web, image("app:2"), c.change)
				w.wait(time.Minute)
				if w.want("after the update", web, c.runs); w.get(web).UpdateStatus.Message != c.says {
					w.t.Errorf("the update says %q, want %q", w.get(web).UpdateStatus.Message, c.says)
				}
			})
		})
	}
}

func TestEndpointModesDoNotOverlap(t *testing.T) {
	mode := func(m api.EndpointSpec_ResolutionMode) option {
		return func(s *api.ServiceSpec) { s.Endpoint = &api.EndpointSpec{Mode: m} }
	}
	withNetworks(t, "a", func(w *world) {
		web := w.create("web", replicas(2), mode(api.EndpointSpec_DNSRR), attachedTo(w.network("n", "10.9.0.0/24")))
		w.lingers = true
		w.edit(web, mode(api.EndpointSpec_VIP), image("app:2"), replicas(3))
		w.want("while the old tasks stop", web, "1@a:app:1 2@a:app:1")
		w.wantStatus(web, "all old tasks were stopped first")
		w.lingers = false
		w.want("after that", web, "1@a:app:2 2@a:app:2 3@a:app:2")
	})
}
