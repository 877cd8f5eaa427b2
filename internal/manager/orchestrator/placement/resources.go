package placement

import (
	"slices"

	"holdfast/api"
	"holdfast/internal/cli/display"
)

// resource is something of which a node has only so much.
type resource struct {
	class class
	name  string // a port, or the kind of a generic resource, such as GPU
	unit  string // which GPU
}

type class int

const (
	cpu class = iota
	memory
	hostPort
	generic // the number of a kind, with or without names
	named   // one unit of a kind
)

// amount is how much a task takes of a resource.
type amount struct {
	resource
	n int64
}

// amountsOf returns what a task with a spec and some ports takes of its node.
func amountsOf(spec *api.TaskSpec, ports []*api.PortConfig) (all []amount) {
	add := func(r resource, n int64) {
		if i := slices.IndexFunc(all, func(a amount) bool { return a.resource == r }); i >= 0 { // it is listed twice
			all[i].n = max(all[i].n, n)
		} else if n > 0 {
			all = append(all, amount{r, n})
		}
	}
	r := spec.Resources.GetReservations()
	add(resource{class: cpu}, r.GetNanoCPUs())
	add(resource{class: memory}, r.GetMemoryBytes())
	for _, g := range r.GetGeneric() {
		add(resource{class: generic, name: g.GetDiscreteResourceSpec().GetKind()}, g.GetDiscreteResourceSpec().GetValue())
		if u := g.GetNamedResourceSpec(); u != nil { // no node offers this, so the task waits, as in Swarm
			add(resource{class: generic, name: u.Kind + "=" + u.Value}, 1)
		}
	}
	for _, p := range ports {
		if p.GetPublishMode() == api.PortConfig_HOST && p.PublishedPort != 0 {
			add(resource{class: hostPort, name: display.Port(p.Protocol, p.PublishedPort)}, 1)
		}
	}
	return all
}

// unitsOf returns the named resources in a list, each once.
func unitsOf(list []*api.GenericResource) (all []amount) {
	seen := map[resource]bool{}
	for _, g := range list {
		u := g.GetNamedResourceSpec()
		if r := (resource{named, u.GetKind(), u.GetValue()}); u != nil && !seen[r] {
			seen[r], all = true, append(all, amount{r, 1})
		}
	}
	return all
}

// ledger has the sums of amounts.
type ledger map[resource]int64

func (l ledger) add(amounts []amount, times int) {
	for _, a := range amounts {
		l[a.resource] += a.n * int64(times)
		if l[a.resource] == 0 {
			delete(l, a.resource)
		}
	}
}

// capacityOf returns what a node offers, apart from its ports.
func capacityOf(n *api.Node) ledger {
	r := n.GetDescription().GetResources()
	l := ledger{{class: cpu}: r.GetNanoCPUs(), {class: memory}: r.GetMemoryBytes()}
	for _, g := range r.GetGeneric() {
		if d := g.GetDiscreteResourceSpec(); d != nil {
			l[resource{class: generic, name: d.Kind}] += d.Value
		}
	}
	for _, u := range unitsOf(r.GetGeneric()) {
		l[resource{class: generic, name: u.name}]++
	}
	return l
}

// pick chooses the generic resources for a task that fits on the node. The engine hands them to the container as DOCKER_RESOURCE_KIND.
// Migrated tasks may hold no names, but count towards the number of their kind, so enough names are free.
func (h *host) pick(amounts []amount) (picked []*api.GenericResource) {
	for _, a := range amounts {
		if a.class != generic {
			continue
		}
		for _, u := range unitsOf(h.node.Description.GetResources().GetGeneric()) {
			if a.n > 0 && u.name == a.name && h.held[u.resource] == 0 {
				a.n--
				picked = append(picked, &api.GenericResource{Resource: &api.GenericResource_NamedResourceSpec{
					NamedResourceSpec: &api.NamedGenericResource{Kind: u.name, Value: u.unit},
				}})
			}
		}
		if a.n > 0 {
			picked = append(picked, &api.GenericResource{Resource: &api.GenericResource_DiscreteResourceSpec{
				DiscreteResourceSpec: &api.DiscreteGenericResource{Kind: a.name, Value: a.n},
			}})
		}
	}
	return picked
}
