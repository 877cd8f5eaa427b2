package specwarn

import (
	"cmp"

	"holdfast/api"
)

// Network returns the warnings about the spec of a network.
func Network(s *api.NetworkSpec) (all []string) {
	const (
		overlay = "overlay"
		serial  = "com.docker.network.ipam.serial" // asks for what the managers always do
	)
	if driver := cmp.Or(s.DriverConfig.GetName(), overlay); driver != overlay {
		ipam := s.IPAM.GetDriver()
		if len(s.IPAM.GetConfigs()) > 0 || len(ipam.GetOptions()) > 0 || cmp.Or(ipam.GetName(), "default") != "default" {
			return []string{"the subnets and IPAM settings have no effect with the driver " + driver +
				": put them into a config-only network on each node, and name that with --config-from"}
		}
		return nil
	}
	for option := range s.IPAM.GetDriver().GetOptions() {
		if option != serial {
			all = append(all, "IPAM options have no effect: the managers allocate the addresses of an overlay network, so remove the options")
			break
		}
	}
	if s.Ipv6Enabled {
		all = append(all, "IPv6 does not work between nodes: each engine chooses the IPv6 addresses of an overlay network by itself, so use IPv4")
	}
	return all
}
