package allocator

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// Respecify returns a network with another spec, or nil if engines would have to create it anew for that. They cannot change a network, but
// do not care about its labels and auxiliary addresses, nor whether the spec spells out what the network has anyway.
func Respecify(n *api.Network, spec *api.NetworkSpec) *api.Network {
	next := n.Copy()
	next.Spec = *spec
	if !fixedPart(&n.Spec).Equal(fixedPart(spec)) {
		return nil
	}
	wanted := spec.IPAM.GetConfigs()
	if !kinds.IsOverlay(n) || n.IPAM == nil { // the managers have allocated nothing
		if !slices.EqualFunc(n.Spec.IPAM.GetConfigs(), wanted, func(a, b *api.IPAMConfig) bool { return a.Equal(b) }) {
			return nil
		}
		return next
	}
	if len(wanted) == 0 { // any subnet will do
		return next
	}
	if !slices.EqualFunc(n.IPAM.Configs, wanted, samePool) {
		return nil
	}
	for i, c := range wanted {
		next.IPAM.Configs[i].Reserved = c.Reserved
	}
	return next
}

// fixedPart returns a spec with its defaults, and without its labels and subnets.
func fixedPart(s *api.NetworkSpec) *api.NetworkSpec {
	withDefault := func(d *api.Driver, name string) *api.Driver {
		return &api.Driver{Name: cmp.Or(d.GetName(), name), Options: maps.Clone(d.GetOptions())}
	}
	fixed := *s
	fixed.Annotations = api.Annotations{Name: s.Annotations.Name}
	fixed.DriverConfig = withDefault(s.DriverConfig, overlay)
	fixed.IPAM = &api.IPAMOptions{Driver: withDefault(s.IPAM.GetDriver(), ipamDriver)}
	return &fixed
}

func samePool(has, wanted *api.IPAMConfig) bool {
	subnet, err := netip.ParsePrefix(wanted.GetSubnet())
	return err == nil && has.GetSubnet() == wanted.Subnet && has.Range == wanted.Range &&
		has.Gateway == cmp.Or(wanted.Gateway, defaultGateway(subnet, wanted).String())
}
