package placement

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// The services whose endpoints users change.
const wired, rewired = "wired", "rewired"

// tiny is a network whose addresses are soon used again. Users remove it, and create it again.
const tiny = "tiny"

func wiredServices() []*api.ServiceSpec {
	first, second := named(wired), named(rewired)
	first.Update = &api.UpdateConfig{Parallelism: 1, Order: api.UpdateConfig_START_FIRST}
	first.Rollback = first.Update
	second.Task.GetContainer().StopGracePeriod = types.DurationProto(time.Minute)
	return []*api.ServiceSpec{first, second}
}

// rewire changes the ports or networks of a service, rolls it back, or replaces the network if it is not in use.
func (w *world) rewire(s *api.Service) {
	next := s.Spec.Copy()
	w.names++
	next.Task.GetContainer().Env = []string{fmt.Sprint("VERSION=", w.names)}
	switch n := w.pick(8); {
	case n < 3:
		next.Endpoint = &api.EndpointSpec{}
		for range w.pick(3) {
			next.Endpoint.Ports = append(next.Endpoint.Ports, &api.PortConfig{
				TargetPort: []uint32{80, 81}[w.pick(2)], PublishedPort: []uint32{0, 0, 8080, 30000}[w.pick(4)],
			})
		}
	case n == 5 && len(next.Task.Networks) > 0:
		w.redeploy(s)
		return
	case n < 6 && len(next.Task.Networks) == 0:
		next.Task.Networks = []*api.NetworkAttachmentConfig{{Target: tiny}}
	case n < 6:
		next.Task.Networks = nil
	case n < 7:
		w.try("roll back "+next.Annotations.Name, func(tx *store.Tx) error {
			_, err := rules.RollbackService(tx, s.ID, &s.Meta.Version)
			return err
		})
		return
	default:
		w.try("replace the network", replaceTiny)
		return
	}
	w.try(fmt.Sprintf("give %s %v and %v", next.Annotations.Name, next.Endpoint, next.Task.Networks), func(tx *store.Tx) error {
		_, err := rules.UpdateService(tx, s.ID, &s.Meta.Version, next)
		return err
	})
}

// redeploy removes a service and its network, and creates both again while the old containers may still be stopping.
func (w *world) redeploy(s *api.Service) {
	w.try("remove "+s.Spec.Annotations.Name, func(tx *store.Tx) error {
		_, err := rules.RemoveService(tx, s.ID)
		return err
	})
	w.try("replace the network", replaceTiny)
	again := s.Spec.Copy()
	again.Task.Networks = []*api.NetworkAttachmentConfig{{Target: tiny}}
	w.try("create "+again.Annotations.Name+" again", func(tx *store.Tx) error {
		_, err := rules.CreateService(tx, again)
		return err
	})
}

// try is like update, for a change that the rules may refuse.
func (w *world) try(what string, fn func(tx *store.Tx) error) {
	w.tracef("%s", what)
	if _, err := w.store.Update(context.Background(), fn); errkind.Is(err, errkind.Exists) || errkind.Is(err, errkind.Internal) {
		w.fail("%s: %v", what, err)
	}
	w.byUser = true
	w.check()
	w.byUser = false
}

func replaceTiny(tx *store.Tx) error {
	old, err := store.Networks.FindAll(tx, store.ByName(tiny))
	if len(old) > 0 {
		_, err = rules.RemoveNetwork(tx, old[0].ID)
	}
	if err != nil {
		return err
	}
	_, err = rules.CreateNetwork(tx, &api.NetworkSpec{
		Annotations: api.Annotations{Name: tiny}, IPAM: &api.IPAMOptions{Configs: []*api.IPAMConfig{{Subnet: "10.9.0.0/27"}}},
	})
	return err
}

// hurry uses up addresses in all networks, as services do that come and go, so that the next ones were in use before.
func (w *world) hurry() {
	w.update("addresses come and go", func(tx *store.Tx) error {
		networks, err := store.Networks.FindAll(tx, store.All())
		for _, n := range networks {
			n = n.Copy()
			if n.LastAddress = ""; err == nil {
				_, err = store.Networks.Update(tx, n)
			}
		}
		return err
	})
}

func (w *world) endpointRules() []check {
	return []check{
		{"a virtual IP stays with its load balancer while a task has it", w.balancers},
		{"a task gets no port and no network name that is still in use", w.arrivals},
		{"a rollback gets the same endpoint back", w.sameEndpoint},
	}
}

// protected returns the tasks on nodes.
func protected(tx store.ReadTx) []*api.Task {
	return slices.DeleteFunc(find(tx, store.All()), func(t *api.Task) bool { return !onNode(t) })
}

// balancers checks what engines make of the tasks: a load balancer for each service and list of ports, with an address of its own.
func (w *world) balancers(_, after store.ReadTx) string {
	users, addresses := map[string]string{}, map[string]string{}
	for _, t := range protected(after) {
		for _, ip := range t.Endpoint.GetVirtualIPs() {
			balancer := t.ServiceID + " " + ip.NetworkID
			if store.Networks.Get(after, ip.NetworkID).GetSpec().Ingress {
				balancer += fmt.Sprint(kinds.IngressPorts(t.Endpoint))
			}
			address := kinds.HeldAddress(ip.NetworkID, ip.Addr)
			users[address], addresses[balancer] = cmp.Or(users[address], balancer), cmp.Or(addresses[balancer], address)
			if users[address] != balancer || addresses[balancer] != address {
				return fmt.Sprintf("%s has %s; that is also %s, which also has %s", describe(t), address, users[address], addresses[balancer])
			}
			if holder := holderOf(after, address); holder != "" && holder != t.ServiceID {
				return fmt.Sprintf("%s has %s, and so has %s", describe(t), address, holder)
			}
		}
	}
	return ""
}

func holderOf(tx store.ReadTx, address string) string {
	for _, table := range []*store.AnyTable{store.Services.AnyTable, store.Tasks.AnyTable, store.Nodes.AnyTable} {
		found, err := table.Find(tx, store.ByField(kinds.FieldHeld, address))
		if err != nil {
			return err.Error()
		}
		for o := range found {
			return o.GetID()
		}
	}
	return ""
}

// arrivals looks at tasks that get a node. No live task of another service has their ports, and the engine can create their networks.
func (w *world) arrivals(before, after store.ReadTx) string {
	for _, t := range find(after, store.All()) {
		if old := store.Tasks.Get(before, t.ID); !onNode(t) || old != nil && onNode(old) {
			continue
		}
		for _, other := range protected(after) {
			answers := other.ServiceID != t.ServiceID && wanted(other) && !isDown(store.Nodes.Get(after, other.NodeID))
			if answers && sharesPort(t, other) || other.NodeID == t.NodeID && sharesNetworkName(t, other) {
				return fmt.Sprintf("%s\nis in the way of %s", describe(other), describe(t))
			}
		}
	}
	return ""
}

func sharesPort(a, b *api.Task) bool {
	return slices.ContainsFunc(kinds.IngressPorts(a.Endpoint), func(p *api.PortConfig) bool {
		return slices.ContainsFunc(kinds.IngressPorts(b.Endpoint), func(q *api.PortConfig) bool { return p.PublishedPort == q.PublishedPort })
	})
}

func sharesNetworkName(a, b *api.Task) bool {
	return slices.ContainsFunc(a.Networks, func(x *api.NetworkAttachment) bool {
		return slices.ContainsFunc(b.Networks, func(y *api.NetworkAttachment) bool {
			return x.Network.ID != y.Network.ID && x.Network.Spec.Annotations.Name == y.Network.Spec.Annotations.Name
		})
	})
}

// sameEndpoint checks that a task which is not going to be replaced has the ports and virtual IPs that its service shows.
func (w *world) sameEndpoint(_, after store.ReadTx) string {
	for _, t := range protected(after) {
		s := store.Services.Get(after, t.ServiceID)
		if s == nil || !wanted(t) {
			continue
		}

		w.past.portClaimed[t.ID] = w.past.portClaimed[t.ID] || w.anotherPublishesPortOf(t)
		hasSpec := servicespec.SameWork(&t.Spec, &s.Spec.Task) && servicespec.SamePorts(t.Endpoint.GetSpec(), s.Spec.Endpoint)
		makesWay := w.past.portClaimed[t.ID] && !task.UpToDate(s, t)
		if hasSpec && !makesWay && !allocated(t.Endpoint).Equal(allocated(s.Endpoint)) {
			return fmt.Sprintf("%s has\n%v, and its service\n%v", describe(t), t.Endpoint, s.Endpoint)
		}
	}
	return ""
}

// allocated returns an endpoint without its copy of the spec, in which a missing spec and an empty one mean the same.
func allocated(e *api.Endpoint) *api.Endpoint {
	return &api.Endpoint{Ports: e.GetPorts(), VirtualIPs: e.GetVirtualIPs()}
}

func (w *world) anotherPublishesPortOf(t *api.Task) bool {
	return len(t.Endpoint.GetPorts()) > 0 && slices.ContainsFunc(w.services(), func(s *api.Service) bool {
		return s.ID != t.ServiceID && sharesPort(t, &api.Task{Endpoint: s.Endpoint})
	})
}

// An update gives up an automatically assigned port, and another service asks for that number before the update is rolled back.
func TestRollbackAfterItsPortWasClaimed(t *testing.T) {
	story := func(w *world) {
		var s *api.Service
		first, second := named(wired), named(rewired)
		first.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80}}}
		w.update("create the first service", func(tx *store.Tx) (err error) {
			s, err = rules.CreateService(tx, first)
			return err
		})
		w.calm = true
		w.work(time.Minute)

		s = store.Services.Get(w.store.Root(), s.ID)
		second.Endpoint = &api.EndpointSpec{Ports: s.Endpoint.Ports}
		w.update("move its port to the second one", func(tx *store.Tx) (err error) {
			if s, err = rules.UpdateService(tx, s.ID, &s.Meta.Version, named(wired)); err == nil {
				_, err = rules.CreateService(tx, second)
			}
			return err
		})
		w.update("roll the first one back", func(tx *store.Tx) error {
			_, err := rules.RollbackService(tx, s.ID, &store.Services.Get(tx, s.ID).Meta.Version)
			return err
		})
		w.work(time.Minute)

		running := find(w.store.Root(), store.ByTaskState(api.TaskState_RUNNING))
		for _, s := range w.services() {
			isAmiss := func(t *api.Task) bool { return t.ServiceID != s.ID || !t.Endpoint.Equal(s.Endpoint) }
			if serving := slices.DeleteFunc(slices.Clone(running), isAmiss); uint64(len(serving)) != s.Spec.GetReplicated().Replicas {
				w.fail("%d tasks of %s serve the ports that it shows", len(serving), s.Spec.Annotations.Name)
			}
		}
	}

	noServices := func(*world) []*api.ServiceSpec { return nil }
	if failed := runWith(t, 1, func(int) int { return 0 }, noServices, story); failed != "" {
		t.Fatal(failed)
	}
}
