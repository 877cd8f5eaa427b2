package allocator_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

type world struct {
	*testing.T
	store *store.MemoryStore
}

func newWorld(t *testing.T, pools ...string) world {
	w := world{t, storetest.New(t)}
	w.must(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{DefaultAddressPool: pools, Spec: api.ClusterSpec{Controllers: true}})
		return err
	})
	return w
}

func (w world) try(fn func(tx *store.Tx) error) error {
	_, err := w.store.Update(w.Context(), fn)
	return err
}

func (w world) must(fn func(tx *store.Tx) error) {
	w.Helper()
	if err := w.try(fn); err != nil {
		w.Fatal(err)
	}
}

// network creates a network with subnets, or one that the cluster chooses.
func (w world) network(name string, subnets ...string) (n *api.Network, err error) {
	spec := api.NetworkSpec{Annotations: api.Annotations{Name: name}, Ingress: name == "ingress", IPAM: &api.IPAMOptions{}}
	for _, s := range subnets {
		spec.IPAM.Configs = append(spec.IPAM.Configs, &api.IPAMConfig{Subnet: s})
	}
	err = w.try(func(tx *store.Tx) (err error) {
		n = &api.Network{ID: name, Spec: spec}
		if err := allocator.New(tx).Network(n); err != nil {
			return err
		}
		n, err = store.Networks.Create(tx, n)
		return err
	})
	return n, err
}

func (w world) mustNetwork(name string, subnets ...string) *api.Network {
	w.Helper()
	n, err := w.network(name, subnets...)
	if err != nil {
		w.Fatal(err)
	}
	return n
}

func TestNetworks(t *testing.T) {
	w := newWorld(t)
	check := func(n *api.Network, subnet, vxlans string) {
		t.Helper()
		c := n.IPAM.Configs[0]
		if c.Subnet != subnet || n.DriverState.Options[kinds.VXLANs] != vxlans || !strings.HasSuffix(c.Gateway, ".1") {
			t.Errorf("%s has %v and %v, want %s and %s", n.ID, c, n.DriverState, subnet, vxlans)
		}
	}
	check(w.mustNetwork("a"), "10.0.0.0/24", "4096")
	check(w.mustNetwork("b"), "10.0.1.0/24", "4097")
	check(w.mustNetwork("chosen", "10.0.2.0/23", "192.168.5.0/24"), "10.0.2.0/23", "4098,4099")
	check(w.mustNetwork("c"), "10.0.4.0/24", "4100")
	for _, overlapping := range []string{"10.0.3.0/24", "10.0.0.0/8", "10.0.1.0/24"} {
		if _, err := w.network("d", overlapping); !errkind.Is(err, errkind.Invalid) {
			t.Errorf("a network with %s: %v", overlapping, err)
		}
	}
	w.must(func(tx *store.Tx) error { _, err := store.Networks.Delete(tx, "a"); return err })
	check(w.mustNetwork("e"), "10.0.0.0/24", "4101")
	local := &api.Network{Spec: api.NetworkSpec{DriverConfig: &api.Driver{Name: "host"}}}
	w.must(func(tx *store.Tx) error { return allocator.New(tx).Network(local) })
	if local.DriverState.Name != "host" || local.IPAM.Driver == nil || len(local.IPAM.Configs) > 0 {
		t.Errorf("the host network is %v", local)
	}
}

func TestRemovedNetworkThatAnEngineStillHas(t *testing.T) {
	w := newWorld(t, "192.168.0.0/23")
	w.mustNetwork("old")
	w.must(func(tx *store.Tx) error { _, err := store.Nodes.Create(tx, &api.Node{ID: "node"}); return err })
	w.must(func(tx *store.Tx) error { return allocator.New(tx).Node("node", []string{"old"}) })
	w.must(func(tx *store.Tx) error { _, err := store.Networks.Delete(tx, "old"); return err })
	for _, c := range []struct{ name, subnet, vxlan string }{{"next", "192.168.1.0/24", "4097"}, {"last", "192.168.0.0/24", "4098"}} {
		if n := w.mustNetwork(c.name); n.IPAM.Configs[0].Subnet != c.subnet || n.DriverState.Options[kinds.VXLANs] != c.vxlan {
			t.Errorf("got %v and %v, want %v", n.IPAM, n.DriverState, c)
		}
	}
}

func TestPools(t *testing.T) {
	w := newWorld(t, "192.168.0.0/23", "172.16.0.0/24")
	for _, want := range []string{"192.168.0.0/24", "192.168.1.0/24", "172.16.0.0/24"} {
		if n := w.mustNetwork(want[:12]); n.IPAM.Configs[0].Subnet != want {
			t.Errorf("got %v, want %s", n.IPAM, want)
		}
	}
	if _, err := w.network("more"); !errkind.Is(err, errkind.Limit) {
		t.Errorf("without a free subnet: %v", err)
	}
}

// take creates a task in a network, and returns its address.
func (w world) take(id string) (address string, err error) {
	err = w.try(func(tx *store.Tx) error {
		task := &api.Task{ID: id, ServiceID: "s", NodeID: "node"}
		s := &api.Service{ID: "s", Spec: api.ServiceSpec{Task: api.TaskSpec{Networks: []*api.NetworkAttachmentConfig{{Target: "n", Aliases: []string{"www"}}}}}}
		s.Spec.Endpoint, s.Endpoint = &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR}, &api.Endpoint{}
		if err := allocator.New(tx).Task(task, s); err != nil {
			return err
		}
		if a := task.Networks[0]; a.Network.DriverState == nil || a.Network.IPAM.Driver == nil || !slices.Equal(a.Aliases, []string{"www"}) {
			return fmt.Errorf("the attachment is %v", a)
		}
		address = task.Networks[0].Addresses[0]
		_, err := store.Tasks.Create(tx, task)
		return err
	})
	return address, err
}

// Addresses are given out in turn, so that each rests before it is used again.
func TestAddresses(t *testing.T) {
	w := newWorld(t)
	w.mustNetwork("n", "10.9.0.0/29") // 2 to 6 are free, and the node gets 3
	w.must(func(tx *store.Tx) error { _, err := store.Nodes.Create(tx, &api.Node{ID: "node"}); return err })
	var got []string
	take := func(id string) {
		t.Helper()
		address, err := w.take(id)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, address)
	}
	take("a")
	take("b")
	end := func(id string) {
		w.must(func(tx *store.Tx) error {
			task := store.Tasks.Get(tx, id).Copy()
			task.Status.State = api.TaskState_FAILED
			_, err := store.Tasks.Update(tx, task)
			return err
		})
	}
	end("a")
	for _, id := range []string{"c", "d", "e"} {
		take(id)
	}
	if want := []string{"10.9.0.2/29", "10.9.0.4/29", "10.9.0.5/29", "10.9.0.6/29", "10.9.0.2/29"}; !slices.Equal(got, want) {
		t.Errorf("got %v\nwant %v", got, want)
	}
	use, err := allocator.Use(w.store.Root())
	if err != nil || len(use) != 1 || use[0].Used != 6 || use[0].Total != 6 { // with the gateway
		t.Errorf("the network's use is %v, %v", use, err)
	}
	if _, err := w.take("g"); !errkind.Is(err, errkind.Limit) || !strings.Contains(err.Error(), "network n") {
		t.Errorf("a full network: %v", err)
	}
	end("d")
	if take("g"); got[5] != "10.9.0.6/29" {
		t.Errorf("the free address is %s", got[5])
	}
	err = w.try(func(tx *store.Tx) error {
		twice := store.Tasks.Get(tx, "g").Copy()
		twice.ID = "h"
		_, err := store.Tasks.Create(tx, twice)
		return err
	})
	if !errkind.Is(err, errkind.Exists) {
		t.Errorf("a task with the address of another one: %v", err)
	}
}

func TestService(t *testing.T) {
	w := newWorld(t)
	spec := api.ServiceSpec{
		Endpoint: &api.EndpointSpec{Ports: []*api.PortConfig{
			{TargetPort: 80}, {TargetPort: 81, PublishedPort: 30001}, {TargetPort: 82, PublishMode: api.PortConfig_HOST}, {TargetPort: 83},
		}},
		Task: api.TaskSpec{Networks: []*api.NetworkAttachmentConfig{{Target: "n"}}},
	}
	s := &api.Service{ID: "s", Spec: spec}
	allocate := func(tx *store.Tx) error { return allocator.New(tx).Service(s) }
	w.mustNetwork("n")
	if err := w.try(allocate); !errkind.Is(err, errkind.Refused) {
		t.Errorf("without an ingress network: %v", err)
	}
	w.mustNetwork("ingress")
	describe := func() (all string) {
		for _, p := range s.Endpoint.GetPorts() {
			all += fmt.Sprintf("%d:%d ", p.PublishedPort, p.TargetPort)
		}
		for _, ip := range s.Endpoint.GetVirtualIPs() {
			all += ip.NetworkID + "=" + ip.Addr + " "
		}
		return all
	}
	w.must(allocate)
	w.must(func(tx *store.Tx) (err error) { s, err = store.Services.Create(tx, s); return err })
	const ports = "30000:80 30001:81 0:82 30002:83 "
	if got, want := describe(), ports+"ingress=10.0.1.2/24 n=10.0.0.2/24 "; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	s = s.Copy()
	s.Spec.Endpoint.Ports = s.Spec.Endpoint.Ports[1:]
	w.must(allocate)
	if got, want := describe(), "30001:81 0:82 30002:83 ingress=10.0.1.3/24 n=10.0.0.2/24 "; got != want {
		t.Errorf("with one port less\ngot  %s\nwant %s", got, want)
	}
	s.Spec.Endpoint = &api.EndpointSpec{Mode: api.EndpointSpec_DNSRR}
	w.must(allocate)
	if got := describe(); got != "" {
		t.Errorf("in the mode dnsrr: %s", got)
	}
}

// virtualIPs gives a virtual IP in a network to a number of services, which are removed at once.
func (w world) virtualIPs(network string, n int) (all []string) {
	for range n {
		s := &api.Service{Spec: api.ServiceSpec{Task: api.TaskSpec{Networks: []*api.NetworkAttachmentConfig{{Target: network}}}}}
		w.must(func(tx *store.Tx) error { return allocator.New(tx).Service(s) })
		all = append(all, s.Endpoint.VirtualIPs[0].Addr)
	}
	return all
}

func TestAddressesThatAreNotGivenOut(t *testing.T) {
	for name, c := range map[string]struct {
		configs []*api.IPAMConfig
		want    string // the last digits of six addresses
		total   uint64
	}{
		"IPv6":       {[]*api.IPAMConfig{{Subnet: "10.9.0.0/29"}, {Subnet: "fd00::/64"}}, "234562", 6},
		"IPv6 first": {[]*api.IPAMConfig{{Subnet: "fd00::/64"}, {Subnet: "10.9.0.0/29"}}, "234562", 6},
		"auxiliary":  {[]*api.IPAMConfig{{Subnet: "10.9.0.0/29", Reserved: map[string]string{"a": "10.9.0.3", "b": "10.9.0.5"}}}, "246246", 6},
		"the first is auxiliary": {
			[]*api.IPAMConfig{{Subnet: "10.9.0.0/29", Reserved: map[string]string{"a": "10.9.0.1"}}}, "345634", 6,
		},
	} {
		w := newWorld(t)
		w.must(func(tx *store.Tx) error {
			_, err := store.Networks.Create(tx, &api.Network{ID: "n", Spec: api.NetworkSpec{IPAM: &api.IPAMOptions{Configs: c.configs}}})
			return err
		})
		if got := strings.NewReplacer("10.9.0.", "", "/29", "").Replace(strings.Join(w.virtualIPs("n", 6), "")); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		used := uint64(1 + len(c.configs[0].Reserved))
		if use, err := allocator.Use(w.store.Root()); err != nil || use[0].Total != c.total || use[0].Used != used {
			t.Errorf("%s: the use is %v, %v", name, use, err)
		}
	}
}

func TestChosenAddress(t *testing.T) {
	w := newWorld(t)
	w.mustNetwork("n", "10.9.0.0/29")
	w.must(func(tx *store.Tx) error { _, err := store.Nodes.Create(tx, &api.Node{ID: "node"}); return err })
	for address, ok := range map[string]bool{"10.9.0.0": false, "10.9.0.1": false, "10.9.0.6": true, "10.9.0.7": false, "10.9.0.9": false} {
		attached := []*api.NetworkAttachmentConfig{{Target: "n", Addresses: []string{address}}}
		err := w.try(func(tx *store.Tx) error {
			return allocator.New(tx).Attachment(&api.Task{NodeID: "node", Spec: api.TaskSpec{Networks: attached}})
		})
		if (err == nil) != ok {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestPortIsNotGivenTwiceInOneService(t *testing.T) {
	w := newWorld(t)
	w.mustNetwork("ingress")
	s := &api.Service{ID: "s", Spec: api.ServiceSpec{Endpoint: &api.EndpointSpec{Ports: []*api.PortConfig{{TargetPort: 80}}}}}
	w.must(func(tx *store.Tx) error { return allocator.New(tx).Service(s) })
	s.Spec.Endpoint.Ports = append(s.Spec.Endpoint.Ports, &api.PortConfig{TargetPort: 81, PublishedPort: 30000})
	w.must(func(tx *store.Tx) error { return allocator.New(tx).Service(s) })
	if ports := s.Endpoint.Ports; ports[0].PublishedPort != 30001 || ports[1].PublishedPort != 30000 {
		t.Errorf("got %v", ports)
	}
}
