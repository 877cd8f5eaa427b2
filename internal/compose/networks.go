package compose

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/orchestration/specwarn"
)

const (
	defaultNetwork       = "default" // key of the network for services without networks
	defaultNetworkDriver = "overlay"
	defaultIPAMDriver    = "default"
	hostNetwork          = "host" // the name of the predefined network, and the network_mode
	noNetwork            = "none"
)

// predefined reports whether every Docker node has a network with this name. These networks do not support aliases.
func predefined(name string) bool {
	return slices.Contains([]string{"bridge", "default", "host", "none"}, name)
}

// attachments returns the networks of a service. The default is the stack's default network.
func (c *converter) attachments(path, key string, s types.ServiceConfig) ([]*api.NetworkAttachmentConfig, error) {
	networks := s.Networks
	switch {
	case s.NetworkMode != "" && len(networks) > 0:
		return nil, fmt.Errorf("%s: network_mode and networks cannot be used together", path)
	case s.NetworkMode != "":
		return c.attachmentsForMode(path+".network_mode", key, s.NetworkMode)
	case len(networks) == 0:
		networks = map[string]*types.ServiceNetworkConfig{defaultNetwork: nil}
	}
	var list []*api.NetworkAttachmentConfig
	for _, network := range sortedKeys(networks) {
		declared, ok := c.project.Networks[network]
		if !ok && network != defaultNetwork {
			return nil, fmt.Errorf("%s.networks.%s: the network is not declared in the Compose files", path, network)
		}
		c.usedNetworks[network] = true
		attachment := &api.NetworkAttachmentConfig{Target: c.networkName(network, declared)}
		own := networks[network]
		if own != nil {
			attachment.Aliases = own.Aliases
			attachment.DriverAttachmentOpts = own.DriverOpts
		}
		if own.ServiceNameAliasEnabled() && !predefined(attachment.Target) {
			attachment.Aliases = append(slices.Clip(attachment.Aliases), key)
		}
		list = append(list, attachment)
	}
	slices.SortStableFunc(list, func(a, b *api.NetworkAttachmentConfig) int {
		return strings.Compare(a.Target, b.Target)
	})
	return list, nil
}

// attachmentsForMode converts network_mode.
func (c *converter) attachmentsForMode(path, key, mode string) ([]*api.NetworkAttachmentConfig, error) {
	switch {
	case mode == hostNetwork:
		c.usesHostNetwork = true
		return []*api.NetworkAttachmentConfig{{Target: hostNetwork}}, nil
	case mode == "bridge": // that is what a task without a network gets
		return nil, nil
	case mode == noNetwork: // the closest is a network that has no other service, and no way to the outside
		c.isolated = append(c.isolated, key+"_"+noNetwork)
		return []*api.NetworkAttachmentConfig{{Target: c.scoped(key+"_"+noNetwork, "")}}, nil
	case strings.HasPrefix(mode, "service:"), strings.HasPrefix(mode, "container:"):
		return nil, fmt.Errorf("%s: a task cannot share the network of another container, and its traffic would bypass that one; "+
			"attach both to a network, or run both programs in one container", path)
	}
	c.report.ignoredBecause(path, "the service is not attached to any network")
	return nil, nil
}

func (c *converter) networkName(key string, n types.NetworkConfig) string {
	if n.External && n.Name == "" {
		return key
	}
	return c.scoped(key, n.Name)
}

// networks converts the networks that services use. External networks are included even if no service uses them.
func (c *converter) networks(r *holdfast.DeployRequest) error {
	all := map[string]types.NetworkConfig{}
	if c.usedNetworks[defaultNetwork] {
		all[defaultNetwork] = types.NetworkConfig{}
	}
	for key, n := range c.project.Networks {
		if !bool(n.External) && !c.usedNetworks[key] {
			c.report.ignoredBecause("networks."+key, "no service uses it")
			continue
		}
		all[key] = n
	}
	for _, key := range c.isolated {
		if _, isTaken := c.project.Networks[key]; isTaken {
			return fmt.Errorf("networks.%s: a service with network_mode: none needs this name; choose another", key)
		}
		all[key] = types.NetworkConfig{Internal: true}
	}
	for _, key := range sortedKeys(all) {
		n := all[key]
		if n.External {
			r.ExternalNetworks = append(r.ExternalNetworks, c.networkName(key, n))
			continue
		}
		spec, err := c.network(key, n)
		if err != nil {
			return err
		}
		r.Networks = append(r.Networks, spec)
	}
	sortBy(r.Networks, func(n *api.NetworkSpec) string { return n.Annotations.Name })
	if c.usesHostNetwork {
		r.ExternalNetworks = append(r.ExternalNetworks, hostNetwork)
	}
	r.ExternalNetworks = distinct(r.ExternalNetworks)
	return nil
}

func (c *converter) network(key string, n types.NetworkConfig) (api.NetworkSpec, error) {
	name, err := c.claim("networks", key, n.Name, dnsNaming())
	if err != nil {
		return api.NetworkSpec{}, err
	}
	spec := api.NetworkSpec{
		Annotations:  api.Annotations{Name: name, Labels: c.labels(n.Labels)},
		DriverConfig: &api.Driver{Name: n.Driver, Options: n.DriverOpts},
		Internal:     n.Internal,
		Attachable:   n.Attachable,
		Ipv6Enabled:  n.EnableIPv6 != nil && *n.EnableIPv6,
	}
	if n.Driver == "" {
		spec.DriverConfig.Name = defaultNetworkDriver
	}
	spec.IPAM, err = ipam("networks."+key+".ipam", n.Ipam)
	for _, warning := range specwarn.Network(&spec) {
		c.report.warn("networks." + key + ": " + warning)
	}
	return spec, err
}

func ipam(path string, i types.IPAMConfig) (*api.IPAMOptions, error) {
	if i.Driver == "" && len(i.Config)+len(i.Options) == 0 {
		return nil, nil
	}
	var f firstError
	spec := &api.IPAMOptions{Driver: &api.Driver{Name: i.Driver, Options: i.Options}}
	if i.Driver == "" {
		spec.Driver.Name = defaultIPAMDriver
	}
	for n, pool := range i.Config {
		if pool == nil {
			continue
		}
		at := fmt.Sprintf("%s.config[%d]", path, n)
		f.prefix(at+".subnet", pool.Subnet)
		f.prefix(at+".ip_range", pool.IPRange)
		if _, err := netip.ParseAddr(pool.Gateway); pool.Gateway != "" && err != nil {
			f.fail("%s.gateway: %q is not an IP address", at, pool.Gateway)
		}
		spec.Configs = append(spec.Configs, &api.IPAMConfig{
			Subnet: pool.Subnet, Range: pool.IPRange, Gateway: pool.Gateway,
			Reserved: pool.AuxiliaryAddresses,
		})
	}
	return spec, f.err
}

// prefix checks a subnet, which may be empty.
func (f *firstError) prefix(path, s string) {
	if _, err := netip.ParsePrefix(s); s != "" && err != nil {
		f.fail("%s: %q is not a subnet such as 10.0.9.0/24", path, s)
	}
}
