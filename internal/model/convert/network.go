package convert

import (
	"cmp"
	"net/netip"

	"github.com/moby/moby/api/types/network"
	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
)

const (
	swarmScope    = "swarm"
	defaultDriver = "overlay"
	defaultIPAM   = "default"
)

// Network shows a network. Until it is allocated, its driver and subnets are those of its spec.
func Network(n *api.Network) network.Inspect {
	s := &n.Spec
	driver, ipam := cmp.Or(n.DriverState, s.DriverConfig), cmp.Or(n.IPAM, s.IPAM)
	out := network.Network{
		Name: s.Annotations.Name, ID: n.ID, Created: orZero(showTime(n.Meta.CreatedAt)), Scope: swarmScope, Labels: notNil(s.Annotations.Labels),
		Driver: cmp.Or(driver.GetName(), defaultDriver), Options: notNil(driver.GetOptions()),
		EnableIPv4: true, EnableIPv6: s.Ipv6Enabled, Internal: s.Internal, Attachable: s.Attachable, Ingress: s.Ingress,
		ConfigFrom: network.ConfigReference{Network: s.GetNetwork()},
		IPAM: network.IPAM{
			Driver: cmp.Or(ipam.GetDriver().GetName(), defaultIPAM), Options: ipam.GetDriver().GetOptions(), Config: []network.IPAMConfig{},
		},
	}
	for _, c := range ipam.GetConfigs() {
		pool, reserved := showPool(c), map[string]netip.Addr{}
		for name, text := range c.GetReserved() {
			if a := showAddr(text); a.IsValid() {
				reserved[name] = a
			}
		}
		out.IPAM.Config = append(out.IPAM.Config, network.IPAMConfig{Subnet: pool.Subnet, IPRange: pool.Range, Gateway: pool.Gateway, AuxAddress: reserved})
	}
	return network.Inspect{Network: out, Containers: map[string]network.EndpointResource{}}
}

// NetworkSpec returns the spec of the network that a client asks for.
func NetworkSpec(in *network.CreateRequest) (*api.NetworkSpec, error) {
	switch {
	case in.ConfigOnly:
		return nil, errkind.Field("ConfigOnly", "a config-only network is local to one engine, and cannot be created in the cluster").
			WithHint("create it on each node")
	case in.EnableIPv4 != nil && !*in.EnableIPv4:
		return nil, errcode.IPv4Disabled.At("EnableIPv4")
	}
	out := &api.NetworkSpec{
		Annotations:  api.Annotations{Name: in.Name, Labels: in.Labels},
		DriverConfig: &api.Driver{Name: cmp.Or(in.Driver, defaultDriver), Options: in.Options},
		Ipv6Enabled:  orZero(in.EnableIPv6), Internal: in.Internal, Attachable: in.Attachable, Ingress: in.Ingress,
	}
	if from := orZero(in.ConfigFrom).Network; from != "" {
		out.ConfigFrom = &api.NetworkSpec_Network{Network: from}
	}
	if i := in.IPAM; i != nil {
		out.IPAM = &api.IPAMOptions{Driver: &api.Driver{Name: cmp.Or(i.Driver, defaultIPAM), Options: i.Options}, Configs: each(i.Config, readPool)}
	}
	return out, nil
}

func showPool(c *api.IPAMConfig) swarm.IPAMConfig {
	return swarm.IPAMConfig{Subnet: showPrefix(c.GetSubnet()), Range: showPrefix(c.GetRange()), Gateway: showAddr(c.GetGateway())}
}

func readPool(c network.IPAMConfig) *api.IPAMConfig {
	out := &api.IPAMConfig{Subnet: readAddress(c.Subnet), Range: readAddress(c.IPRange), Gateway: readAddress(c.Gateway)}
	for name, a := range c.AuxAddress {
		out.Reserved = notNil(out.Reserved)
		out.Reserved[name] = readAddress(a)
	}
	return out
}

func showIPAM(o *api.IPAMOptions) *swarm.IPAMOptions {
	if o == nil {
		return nil
	}
	return &swarm.IPAMOptions{Driver: orZero(showDriver(o.Driver)), Configs: each(o.Configs, showPool)}
}

func showAttachment(a *api.NetworkAttachment) swarm.NetworkAttachment {
	n := orZero(a.GetNetwork())
	s := &n.Spec
	spec := swarm.NetworkSpec{
		Annotations: showAnnotations(s.Annotations), DriverConfiguration: showDriver(s.DriverConfig), IPAMOptions: showIPAM(s.IPAM),
		IPv6Enabled: s.Ipv6Enabled, Internal: s.Internal, Attachable: s.Attachable, Ingress: s.Ingress, Scope: swarmScope,
	}
	if from := s.GetNetwork(); from != "" {
		spec.ConfigFrom = &network.ConfigReference{Network: from}
	}
	return swarm.NetworkAttachment{
		Network: swarm.Network{
			ID: n.ID, Meta: showMeta(&n.Meta), Spec: spec, DriverState: orZero(showDriver(n.DriverState)), IPAMOptions: showIPAM(n.IPAM),
		},
		Addresses: showAddresses(a.GetAddresses(), showPrefix),
	}
}

func showAttachmentConfig(n *api.NetworkAttachmentConfig) swarm.NetworkAttachmentConfig {
	return swarm.NetworkAttachmentConfig{Target: n.GetTarget(), Aliases: n.GetAliases(), DriverOpts: n.GetDriverAttachmentOpts()}
}

func readAttachmentConfig(n swarm.NetworkAttachmentConfig) *api.NetworkAttachmentConfig {
	return &api.NetworkAttachmentConfig{Target: n.Target, Aliases: n.Aliases, DriverAttachmentOpts: n.DriverOpts}
}
