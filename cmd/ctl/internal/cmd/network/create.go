package network

import (
	"cmp"
	"context"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/specwarn"
)

type createOptions struct {
	driver, ipamDriver, scope, from      string
	labels, opts, ipamOpts, reserved     []string
	subnets, gateways, ranges            []string
	attachable, internal, ingress, useV6 bool
}

func newCreate(env *command.Env) *cobra.Command {
	o := &createOptions{}
	cmd := &cobra.Command{
		Use:     "create [flags] NAME",
		Short:   "Create a network",
		Example: "  ctl network create --subnet 10.1.0.0/16 --gateway 10.1.0.1 back",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runCreate(ctx, env, c, o, args[0])
		}),
	}
	fs := cmd.Flags()
	fs.StringVarP(&o.driver, "driver", "d", "overlay", "network driver")
	env.ShareOutputFlag(fs, &o.opts, "opt", "set a driver option, `KEY[=VALUE]`")
	fs.StringArrayVar(&o.ipamOpts, "ipam-opt", nil, "set an option of the IPAM driver, `KEY=VALUE`")
	fs.StringArrayVar(&o.reserved, "aux-address", nil, "reserve an address in a subnet so that no container is assigned it, `NAME=IP`")
	fs.StringVar(&o.from, "config-from", "", "copy the configuration from the `NETWORK` with this name on each node")
	fs.StringVar(&o.scope, "scope", "swarm", "scope of the network; only swarm is supported")
	fs.StringArrayVarP(&o.labels, "label", "l", nil, "set a label, `KEY[=VALUE]`")
	fs.StringSliceVar(&o.subnets, "subnet", nil, "add a subnet in `CIDR` notation, such as 10.1.0.0/16")
	fs.StringSliceVar(&o.gateways, "gateway", nil, "`IP` address of the gateway, within one of the subnets")
	fs.StringSliceVar(&o.ranges, "ip-range", nil,
		"allocate container addresses from this part of a subnet, in `CIDR` notation")
	fs.StringVar(&o.ipamDriver, "ipam-driver", "", "IP address management driver")
	fs.BoolVar(&o.attachable, "attachable", false, "allow standalone containers to attach to the network")
	fs.BoolVar(&o.internal, "internal", false, "restrict external access to the network")
	fs.BoolVar(&o.ingress, "ingress", false, "make this the ingress network, which routes published ports")
	fs.BoolVar(&o.useV6, "ipv6", false, "enable IPv6")
	return cmd
}

func runCreate(ctx context.Context, env *command.Env, c *client.Client, o *createOptions, name string) error {
	spec, err := o.spec(name)
	if err != nil {
		return err
	}
	r, err := c.Control().CreateNetwork(ctx, &api.CreateNetworkRequest{Spec: spec})
	if err != nil {
		return err
	}
	for _, warning := range specwarn.Network(spec) {
		env.Notef("warning: network %s: %s", name, warning)
	}
	return command.PrintCreated(env, kinds.Network(), r.Network)
}

func (o *createOptions) spec(name string) (*api.NetworkSpec, error) {
	if o.scope != "swarm" {
		return nil, &cli.UsageError{
			Msg:  "--scope: must be swarm",
			Hint: "to create a local network on a single engine, use \"docker network create\"",
		}
	}
	ipamOpts, err := values.ParseLabels(o.ipamOpts)
	if err != nil {
		return nil, cli.Usagef("--ipam-opt: %v", err)
	}
	labels, err := values.ParseLabels(o.labels)
	if err != nil {
		return nil, cli.Usagef("--label: %v", err)
	}
	opts, err := values.ParseLabels(o.opts)
	if err != nil {
		return nil, cli.Usagef("--opt: %v", err)
	}
	spec := &api.NetworkSpec{
		Annotations:  api.Annotations{Name: name, Labels: labels},
		DriverConfig: &api.Driver{Name: o.driver, Options: opts},
		Attachable:   o.attachable, Internal: o.internal, Ingress: o.ingress, Ipv6Enabled: o.useV6,
	}
	pools, err := o.pools()
	if err != nil {
		return nil, err
	}
	if o.ipamDriver != "" || len(ipamOpts) > 0 {
		spec.IPAM = &api.IPAMOptions{Configs: pools, Driver: &api.Driver{Name: cmp.Or(o.ipamDriver, "default"), Options: ipamOpts}}
	} else if len(pools) > 0 {
		spec.IPAM = &api.IPAMOptions{Configs: pools}
	}
	if o.from != "" {
		spec.ConfigFrom = &api.NetworkSpec_Network{Network: o.from}
	}
	return spec, nil
}

// pools returns an IPAM pool for each subnet, with the gateway and the range that are within it.
func (o *createOptions) pools() ([]*api.IPAMConfig, error) {
	var pools []*api.IPAMConfig
	var subnets []netip.Prefix
	for _, s := range o.subnets {
		p, err := netip.ParsePrefix(s)
		if err != nil {
			return nil, cli.Usagef("--subnet: %q is not a subnet such as 10.1.0.0/16", s)
		}
		family := api.IPAMConfig_IPV4
		if p.Addr().Is6() {
			family = api.IPAMConfig_IPV6
		}
		subnets = append(subnets, p)
		pools = append(pools, &api.IPAMConfig{Family: family, Subnet: s})
	}
	within := func(a netip.Addr) *api.IPAMConfig {
		for i, p := range subnets {
			if p.Contains(a) {
				return pools[i]
			}
		}
		return nil
	}
	for _, s := range o.gateways {
		a, err := netip.ParseAddr(s)
		if err != nil {
			return nil, cli.Usagef("--gateway: %q is not an IP address", s)
		}
		pool := within(a)
		if pool == nil || pool.Gateway != "" {
			return nil, cli.Usagef("--gateway: %s is not in any --subnet, or its subnet already has a gateway", s)
		}
		pool.Gateway = s
	}
	for _, s := range o.ranges {
		p, err := netip.ParsePrefix(s)
		if err != nil {
			return nil, cli.Usagef("--ip-range: %q is not a subnet such as 10.1.0.0/24", s)
		}
		pool := within(p.Addr())
		if pool == nil || pool.Range != "" {
			return nil, cli.Usagef("--ip-range: %s is not in any --subnet, or its subnet already has an IP range", s)
		}
		pool.Range = s
	}
	for _, s := range o.reserved {
		name, ip, _ := strings.Cut(s, "=")
		a, err := netip.ParseAddr(ip)
		pool := within(a)
		if err != nil || pool == nil {
			return nil, cli.Usagef("--aux-address: %q must be NAME=IP, and the IP address must be in a --subnet", s)
		}
		pool.Reserved = values.EditLabels(pool.Reserved, nil, map[string]string{name: ip})
	}
	return pools, nil
}
