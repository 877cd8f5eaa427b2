package placement

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/manager/state/store"
)

// A leftover is a removed network that an engine keeps until its last container there has stopped. Meanwhile it rejects the tasks of a new
// network with the same name, or with an overlapping subnet.

// findLeftovers notes the leftovers of a node, and reports whether they have changed.
func (h *host) findLeftovers(tx store.ReadTx) (changed bool) {
	before := h.leftovers
	h.leftovers = nil
	for _, a := range h.node.GetAttachments() {
		if n := a.GetNetwork(); n != nil && store.Networks.Version(tx, n.ID) == 0 {
			h.leftovers = append(h.leftovers, n)
		}
	}
	return !slices.EqualFunc(before, h.leftovers, func(a, b *api.Network) bool { return a.ID == b.ID })
}

// clashes reports whether a leftover of a node is in the way of a task.
func (h *host) clashes(d *demand) bool {
	for _, old := range h.leftovers {
		for _, n := range d.attached {
			if strings.EqualFold(old.Spec.Annotations.Name, n.Spec.Annotations.Name) || overlap(old, n) {
				return true
			}
		}
	}
	return false
}

func overlap(a, b *api.Network) bool {
	for _, x := range a.IPAM.GetConfigs() {
		for _, y := range b.IPAM.GetConfigs() {
			p, _ := netip.ParsePrefix(x.GetSubnet()) // what is not a subnet overlaps nothing
			q, _ := netip.ParsePrefix(y.GetSubnet())
			if p.Overlaps(q) {
				return true
			}
		}
	}
	return false
}

// followNetworks finds the leftovers of the nodes that have changed, or of all if a network has come or gone.
func (s *summary) followNetworks(v *view, nodes []string) {
	networks, _ := store.Networks.ChangedSince(v.tx, s.revision)
	cameOrWent := func(id string) bool {
		n := store.Networks.Get(v.tx, id)
		return n == nil || n.Meta.CreatedVersion.Index > s.revision // a restored one has its old ID
	}
	if slices.ContainsFunc(networks, cameOrWent) {
		nodes = slices.Collect(maps.Keys(s.cluster.hosts))
	}
	for _, id := range nodes {
		if s.cluster.host(id).findLeftovers(v.tx) {
			s.news.nodes[id] = true
		}
	}
}
