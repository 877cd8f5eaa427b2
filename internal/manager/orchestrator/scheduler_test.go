package orchestrator_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

func TestRoleConstraint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.node("manager", func(n *api.Node) {
			n.Role, n.ManagerStatus = api.NodeRole_MANAGER, &api.ManagerStatus{Addr: "10.0.0.1:2377"}
		})
		for id, addr := range map[string]string{"beside": "10.0.0.1", "far": "10.0.0.2", "marked": "10.0.0.3", "unmarked": "127.0.0.1"} {
			w.node(id, func(n *api.Node) {
				n.Status.Addr = addr
				n.Spec.Annotations.Labels = map[string]string{"role": map[string]string{"marked": "manager", "unmarked": "worker"}[id]}
			})
		}
		for role, want := range map[string]string{"manager": "0@beside:app:1 0@marked:app:1", "worker": "0@far:app:1 0@unmarked:app:1"} {
			w.service(role, func(s *api.ServiceSpec) {
				s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
				s.Task.Placement = &api.Placement{Constraints: []string{"node.role == " + role}}
			})
			w.want("on nodes that are "+role+"s", role, want)
		}
	})
}

// Preferences even out the tasks between the values of a label, and within each of them between those of the next.
func TestSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		for id, labels := range map[string]map[string]string{
			"a1": {"zone": "a", "rack": "1"}, "a2": {"zone": "a", "rack": "1"}, "a3": {"zone": "a", "rack": "2"}, "b": {"zone": "b"}, "none": nil,
		} {
			w.node(id, func(n *api.Node) { n.Spec.Annotations.Labels = labels })
		}
		count := func(labels ...string) (counts [5]int) {
			t.Helper()
			name := strings.Join(append(labels, "web"), "-")
			w.service(name, func(s *api.ServiceSpec) {
				s.GetReplicated().Replicas = 12
				s.Task.Placement = &api.Placement{}
				for _, l := range labels {
					s.Task.Placement.Preferences = append(s.Task.Placement.Preferences, &api.PlacementPreference{
						Preference: &api.PlacementPreference_Spread{Spread: &api.SpreadOver{SpreadDescriptor: "node.labels." + l}},
					})
				}
			})
			w.settle()
			for i, id := range []string{"a1", "a2", "a3", "b", "none"} {
				counts[i] = strings.Count(w.running(name), "@"+id+":")
			}
			return counts
		}
		if got, want := count("zone"), [5]int{2, 1, 1, 4, 4}; got[0]+got[1]+got[2] != 4 || got[3] != want[3] || got[4] != want[4] {
			t.Errorf("over zones: %v, want %v", got, want)
		}
		if got := count("zone", "rack"); got != [5]int{1, 1, 2, 4, 4} {
			t.Errorf("over zones and racks: %v", got)
		}
	})
}

// A task that no node can have says why.
func TestWaitingTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		reason := func(service string) string {
			t.Helper()
			w.settle()
			return w.tasks(service)[0].Status.Err
		}
		w.service("web", replicas(1))
		if got := reason("web"); !strings.Contains(got, "no Docker Engine has joined") {
			t.Errorf("without nodes: %s", got)
		}
		w.node("a", func(n *api.Node) { n.Status.State = api.NodeStatus_DOWN })
		w.node("b", func(n *api.Node) { n.Spec.Availability = api.NodeSpec_DRAIN })
		w.node("c", func(*api.Node) {})
		w.want("an engine has joined", "web", "1@c:app:1")
		for name, c := range map[string]struct {
			change func(*api.ServiceSpec)
			want   string
		}{
			"cpus": {func(s *api.ServiceSpec) {
				s.Task.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: 5e9}}
			}, "1 node is down, 1 node is drained, 1 node is without enough free resources"},
			"zone": {func(s *api.ServiceSpec) {
				s.Task.Placement = &api.Placement{Constraints: []string{"node.labels.zone==a"}}
			}, "1 node is excluded by the constraint node.labels.zone==a"},
			"platform": {func(s *api.ServiceSpec) {
				s.Task.Placement = &api.Placement{Platforms: []*api.Platform{{Architecture: "arm64"}}}
			}, "on a different platform"},
			"ingress": {func(s *api.ServiceSpec) { s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80}}} }, "no ingress network"},
			"network": {func(s *api.ServiceSpec) { s.Task.Networks = []*api.NetworkAttachmentConfig{{Target: "n"}} }, "network n: not found"},
		} {
			w.service(name, c.change)
			if got := reason(name); !strings.Contains(got, c.want) {
				t.Errorf("%s: %s\nwant %s", name, got, c.want)
			}
		}
		w.service("zone", func(s *api.ServiceSpec) { s.Task.Placement = nil })
		w.want("without the constraint", "zone", "1@c:app:1")
	})
}

// Tasks and their nodes have addresses in the networks of their services. Tasks wait while there are none.
func TestAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a", "b")
		w.update(func(tx *store.Tx) error {
			for name, subnet := range map[string]string{"ingress": "10.1.0.0/24", "small": "10.2.0.0/29"} {
				n := &api.Network{ID: name, Spec: api.NetworkSpec{
					Annotations: api.Annotations{Name: name}, Ingress: name == "ingress",
					IPAM: &api.IPAMOptions{Configs: []*api.IPAMConfig{{Subnet: subnet}}},
				}}
				if _, err := store.Networks.Create(tx, n); err != nil { // as other controllers leave it
					return err
				}
			}
			return nil
		})
		w.service("web", func(s *api.ServiceSpec) {
			s.GetReplicated().Replicas = 4
			s.Task.Networks = []*api.NetworkAttachmentConfig{{Target: "small"}}
		})
		attached := func(node string) (all string) {
			for _, a := range store.Nodes.Get(w.store.Root(), node).Attachments {
				all += a.Network.ID + "=" + strings.Join(a.Addresses, ",") + " "
			}
			return all
		}
		w.settle() // 5 addresses: the service, two nodes, and two tasks
		running, waiting := 0, 0
		for _, task := range w.tasks("web") {
			if task.Status.State == api.TaskState_RUNNING {
				running++
			} else if strings.Contains(task.Status.Err, "network small has no free addresses") {
				waiting++
			}
		}
		if running != 2 || waiting != 2 {
			t.Errorf("%d tasks run, and %d wait: %v", running, waiting, w.tasks("web"))
		}
		if a, b := attached("a"), attached("b"); !strings.Contains(a, "small=10.2.0.") || !strings.Contains(b, "small=10.2.0.") || !strings.Contains(a, "ingress=10.1.0.") {
			t.Errorf("the nodes have %s and %s", a, b)
		}
		w.service("web", replicas(0))
		w.settle()
		if a := attached("a"); strings.Contains(a, "small") || !strings.Contains(a, "ingress") {
			t.Errorf("without tasks, the node has %s", a)
		}
	})
}

// Every engine gets an address in an ingress network that is created later, also without tasks.
func TestIngressLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.settle()
		w.update(func(tx *store.Tx) error {
			_, err := store.Networks.Create(tx, &api.Network{ID: "ingress", Spec: api.NetworkSpec{Annotations: api.Annotations{Name: "ingress"}, Ingress: true}})
			return err
		})
		w.settle()
		if n := store.Nodes.Get(w.store.Root(), "a"); len(n.Attachments) != 1 || n.Attachments[0].Network.ID != "ingress" {
			t.Errorf("the node has %v", n.Attachments)
		}
		w.update(func(tx *store.Tx) error { _, err := store.Networks.Delete(tx, "ingress"); return err })
		w.settle()
		if n := store.Nodes.Get(w.store.Root(), "a"); len(n.Attachments) != 0 {
			t.Errorf("without the network, the node has %v", n.Attachments)
		}
	})
}

// A large service is started in few transactions, and evenly.
func TestManyTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		for i := range 30 {
			w.node(fmt.Sprintf("n%02d", i), func(*api.Node) {})
		}
		before := w.store.Root().Revision()
		w.service("web", replicas(3000))
		synctest.Wait()
		if n := w.store.Root().Revision() - before; n > 30 {
			t.Errorf("it took %d revisions to place 3,000 tasks", n)
		}
		on := map[string]int{}
		for _, task := range w.tasks("web") {
			if task.Status.State != api.TaskState_ASSIGNED {
				t.Fatalf("a task is %s: %s", display.Word(task.Status.State), task.Status.Err)
			}
			on[task.NodeID]++
		}
		for id, n := range on {
			if n != 100 {
				t.Errorf("node %s has %d tasks", id, n)
			}
		}
	})
}

// The leader gives a manager's node its ManagerStatus only after the node was created.
func TestNewManagerIsNoEngine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.update(rules.CreateDefaultNetworks)
		w.node("m", func(n *api.Node) { n.Role = api.NodeRole_MANAGER })
		w.service("web", replicas(1))
		w.settle()
		if attached := store.Nodes.Get(w.store.Root(), "m").Attachments; len(attached) > 0 {
			t.Errorf("the manager has addresses: %v", attached)
		}
		if task := w.tasks("web")[0]; task.NodeID != "" || !strings.Contains(task.Status.Err, "no Docker Engine has joined") {
			t.Errorf("the task is on node %q: %v", task.NodeID, task.Status)
		}
	})
}
