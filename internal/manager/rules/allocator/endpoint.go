package allocator

import (
	"cmp"
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// Published ports, if the service does not choose one.
const (
	firstPort = 30000
	lastPort  = 32767
)

// endpoint builds the next endpoint of a service.
type endpoint struct {
	*Allocator
	service *api.Service
	next    *api.Endpoint
	ofTasks []former // read when they are first needed
}

// former is an endpoint that the service has, or had.
type former struct {
	*api.Endpoint
	inUse bool // by the service, or by a task that has not ended
}

// formers yields the present endpoint, and then those of the tasks, which a rollback returns to: those in use first, then the newest.
func (e *endpoint) formers() iter.Seq[former] {
	return func(yield func(former) bool) {
		if !yield(former{e.service.Endpoint, true}) || e.service.ID == "" {
			return
		}
		if e.ofTasks == nil {
			e.ofTasks = e.readTasks()
		}
		slices.Values(e.ofTasks)(yield)
	}
}

func (e *endpoint) readTasks() []former {
	var tasks []*api.Task
	for id := range e.tasksWith("service", e.service.ID) {
		tasks = append(tasks, store.Tasks.Get(e.tx, id))
	}
	slices.SortFunc(tasks, func(a, b *api.Task) int {
		return cmp.Or(cmp.Compare(b.Meta.CreatedVersion.Index, a.Meta.CreatedVersion.Index), cmp.Compare(b.ID, a.ID))
	})
	inUse, ended := []former{}, []former{}
	for _, t := range tasks {
		if task.Ended(t) {
			ended = append(ended, former{t.Endpoint, false})
		} else {
			inUse = append(inUse, former{t.Endpoint, true})
		}
	}
	return append(inUse, ended...)
}

func (e *endpoint) addVirtualIPs() error {
	networks := kinds.NetworksOf(&e.service.Spec)
	if len(kinds.IngressPorts(e.next)) > 0 {
		ingress, err := e.ingress()
		if err != nil {
			return err
		}
		networks = append([]string{ingress}, networks...)
	}
	for _, id := range networks {
		n, err := e.network(id)
		if err != nil {
			return err
		}
		address, err := e.virtualIP(n)
		if err != nil {
			return err
		}
		e.next.VirtualIPs = append(e.next.VirtualIPs, &api.Endpoint_VirtualIP{NetworkID: id, Addr: address})
	}
	return nil
}

// virtualIP returns the service's address in a network. Clients cache it, so it stays the same wherever engines allow that.
func (e *endpoint) virtualIP(n *api.Network) (string, error) {
	if !kinds.IsOverlay(n) {
		return "", nil
	}
	pools, err := poolsOf(n)
	if err != nil {
		return "", err
	}
	for f := range e.formers() {
		// An engine has one load balancer for each list of ports, and cannot give the same address to two of them (moby/moby#41364).
		if n.Spec.Ingress && !slices.EqualFunc(kinds.IngressPorts(f.Endpoint), kinds.IngressPorts(e.next), samePort) {
			continue
		}
		for _, ip := range f.GetVirtualIPs() {
			if ip.GetNetworkID() == n.ID && inPools(pools, ip.Addr) && e.mayHave(kinds.HeldAddress(n.ID, ip.Addr), f) {
				return ip.Addr, nil
			}
		}
	}
	return e.address(n)
}

func samePort(a, b *api.PortConfig) bool {
	return a.Protocol == b.Protocol && a.TargetPort == b.TargetPort && a.PublishedPort == b.PublishedPort
}

// mayHave reports whether the service can keep an address, or get it back.
func (e *endpoint) mayHave(address string, f former) bool {
	if !f.inUse {
		return e.take(address)
	}
	if table, holder := e.tx.Holder(kinds.FieldHeld, address); table != nil {
		return holder == e.service.ID
	}
	e.given[address] = true
	return len(e.otherTasks(e.service, address)) == 0
}

// port chooses a published port. Tasks with the same endpoint spec are not replaced, so the port that they have counts first.
func (e *endpoint) port(p *api.PortConfig) (uint32, error) {
	for _, sameSpec := range []bool{true, false} {
		for f := range e.formers() {
			if servicespec.SamePorts(f.GetSpec(), e.next.Spec) != sameSpec {
				continue
			}
			for _, old := range kinds.IngressPorts(f.Endpoint) {
				if old.TargetPort == p.TargetPort && old.Protocol == p.Protocol && e.mayKeepPort(old) {
					return old.PublishedPort, nil
				}
			}
		}
	}
	for next := (api.PortConfig{Protocol: p.Protocol, PublishedPort: firstPort}); next.PublishedPort <= lastPort; next.PublishedPort++ {
		if !e.lists(&next) && len(e.publishers(&next)) == 0 && len(e.tasksWith(kinds.FieldEndpoint, portValue(&next))) == 0 {
			return next.PublishedPort, nil
		}
	}
	return 0, errkind.New(errkind.Limit, "all ports from %d to %d are published already", firstPort, lastPort).
		WithHint("choose a port for this service")
}

// mayKeepPort reports whether the service can keep a published port, or get it back.
func (e *endpoint) mayKeepPort(p *api.PortConfig) bool {
	if p.PublishedPort == 0 || e.lists(p) {
		return false
	}
	publishers := e.publishers(p)
	_, stillOurs := publishers[e.service.ID]
	return stillOurs || len(publishers) == 0 && len(e.otherTasks(e.service, portValue(p))) == 0
}

// lists reports whether another port of the service has the same number.
func (e *endpoint) lists(p *api.PortConfig) bool {
	same := func(o *api.PortConfig) bool {
		return o.GetPublishedPort() == p.PublishedPort && o.Protocol == p.Protocol
	}
	return slices.ContainsFunc(e.next.Spec.Ports, same) || slices.ContainsFunc(e.next.Ports, same)
}

// publishers returns the versions of the services that have a published port, by their IDs.
func (a *Allocator) publishers(p *api.PortConfig) map[string]uint64 {
	return a.find(store.Services.AnyTable, store.ByPublishedPort(p.Protocol, p.PublishedPort))
}

func portValue(p *api.PortConfig) string { return display.Port(p.Protocol, p.PublishedPort) }
