package stackapi

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// A stack gives each service its short name as an alias, also on a network that it shares. If two stacks have a db there, engines answer
// with either. That does harm only if a service uses the name: a proxy reaches each of several webs by its full name.
//
// Only the managers can find that out, because a stack's certificate cannot read the variables of other stacks.

// hostTable has the services on some networks.
type hostTable struct {
	tx      store.ReadTx
	members map[string][]*api.Service            // by the ID of the network
	aliases map[string]map[string][]*api.Service // by the ID of the network, and then by an alias in lower case
}

// load reads the services on a network, unless it has them.
func (h *hostTable) load(network string) {
	if h.aliases[network] != nil {
		return
	}
	h.members[network] = slices.Collect(find(h.tx, store.Services, store.ByNetworkID(network)))
	h.aliases[network] = map[string][]*api.Service{}
	for _, s := range h.members[network] {
		for _, host := range hostsOf(s, network) {
			h.aliases[network][host] = append(h.aliases[network][host], s)
		}
	}
}

// hostsOf returns the names to which a service answers on a network, in lower case.
func hostsOf(s *api.Service, network string) []string {
	aliases, _ := kinds.AliasesIn(&s.Spec, network)
	return append(aliases, strings.ToLower(s.Spec.Annotations.Name))
}

// answering returns the services that a client reaches under a name, sorted by their names. Its networks must be loaded.
func (h *hostTable) answering(client *api.Service, host string) (found []*api.Service) {
	for _, network := range kinds.NetworksOf(&client.Spec) {
		found = append(found, h.aliases[network][host]...)
	}
	slices.SortFunc(found, func(a, b *api.Service) int { return strings.Compare(a.Spec.Annotations.Name, b.Spec.Annotations.Name) })
	return slices.CompactFunc(found, func(a, b *api.Service) bool { return a.ID == b.ID })
}

// neighbors returns the services that share a network with those of a stack, by their IDs. It also loads all their networks.
func (h *hostTable) neighbors(stack string) map[string]*api.Service {
	for own := range find(h.tx, store.Services, store.ByStack(stack)) {
		for _, network := range kinds.NetworksOf(&own.Spec) {
			h.load(network)
		}
	}

	all := map[string]*api.Service{}
	for _, members := range h.members {
		for _, s := range members {
			all[s.ID] = s
		}
	}
	for _, s := range all {
		for _, network := range kinds.NetworksOf(&s.Spec) {
			h.load(network)
		}
	}
	return all
}

// isMixed reports whether some services belong to a stack, and others do not.
func isMixed(stack string, some []*api.Service) bool {
	isOwn := func(s *api.Service) bool { return services().belongsTo(stack, s) }
	return slices.ContainsFunc(some, isOwn) && slices.ContainsFunc(some, func(s *api.Service) bool { return !isOwn(s) })
}

// findCollisions returns the ambiguous names that are in use, and to which a service of a stack answers.
func findCollisions(tx store.ReadTx, stack string) (all []*holdfast.NameCollision) {
	table := &hostTable{tx: tx, members: map[string][]*api.Service{}, aliases: map[string]map[string][]*api.Service{}}
	clients := table.neighbors(stack)

	// This runs under the write lock. So it asks the clients only about the few names that another stack has too.
	anywhere := map[string][]*api.Service{}
	for _, onNetwork := range table.aliases {
		for host, answering := range onNetwork {
			anywhere[host] = append(anywhere[host], answering...)
		}
	}
	for host, candidates := range anywhere {
		if !isMixed(stack, candidates) {
			continue
		}
		for _, client := range clients {
			if answering := table.answering(client, host); isMixed(stack, answering) && namesHost(client, host) {
				all = append(all, newCollision(client, host, answering))
			}
		}
	}

	slices.SortFunc(all, func(a, b *holdfast.NameCollision) int {
		return cmp.Or(strings.Compare(a.Host, b.Host), strings.Compare(a.Client, b.Client))
	})
	return all
}

func newCollision(client *api.Service, host string, answering []*api.Service) *holdfast.NameCollision {
	c := &holdfast.NameCollision{Host: host, Client: client.Spec.Annotations.Name}
	for _, s := range answering {
		c.Services = append(c.Services, s.Spec.Annotations.Name)
	}
	return c
}

// maxCollisions limits the size of a reply.
const maxCollisions = 32

// newCollisions returns the collisions that were not there before, or that another service has joined.
func newCollisions(before, after []*holdfast.NameCollision) []*holdfast.NameCollision {
	known := map[[3]string]bool{}
	for _, c := range before {
		for _, name := range c.Services {
			known[[3]string{c.Host, c.Client, name}] = true
		}
	}

	created := slices.DeleteFunc(after, func(c *holdfast.NameCollision) bool {
		return !slices.ContainsFunc(c.Services, func(name string) bool { return !known[[3]string{c.Host, c.Client, name}] })
	})
	return created[:min(len(created), maxCollisions)]
}

// namesHost reports whether a service uses a host name.
func namesHost(client *api.Service, host string) bool {
	// In a file, depends_on has the short name of a service.
	dependency := client.Spec.Annotations.Labels[store.StackLabel] + "_" + host
	isNeeded := func(need *api.Dependency) bool { return strings.EqualFold(need.Service, dependency) }
	return slices.ContainsFunc(client.Spec.DependsOn, isNeeded) || servicespec.MentionsHost(client.Spec.Task.GetContainer(), host)
}
