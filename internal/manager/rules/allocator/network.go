package allocator

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

const (
	overlay     = "overlay"
	ipamDriver  = "default" // the only one that managers can allocate for
	defaultPool = "10.0.0.0/8"
	defaultSize = 24
	firstVXLAN  = 4096
	lastVXLAN   = 1<<24 - 1
)

// Network completes a network before it is created: with its driver, and for an overlay network with a subnet and VXLAN IDs. Other
// drivers set up a network on each node by themselves.
func (a *Allocator) Network(n *api.Network) error {
	state := &api.Driver{Name: n.Spec.DriverConfig.GetName(), Options: maps.Clone(n.Spec.DriverConfig.GetOptions())}
	if state.Name == "" {
		state.Name = overlay
	}
	if state.Name != overlay {
		n.DriverState, n.IPAM = state, &api.IPAMOptions{Driver: &api.Driver{}}
		return nil
	}
	ipam := n.Spec.IPAM.Copy()
	if ipam == nil {
		ipam = &api.IPAMOptions{}
	}
	if name := ipam.Driver.GetName(); name != "" && name != ipamDriver {
		return errkind.Field("spec.ipam.driver.name", "managers cannot use the IPAM driver %s", name).
			WithHint("omit the driver to use the default IPAM driver")
	}
	ipam.Driver = &api.Driver{Name: ipamDriver, Options: ipam.Driver.GetOptions()}
	used, err := a.used(n.ID)
	if err != nil {
		return err
	}
	onEngines, err := a.withRemoved(used)
	if err != nil {
		return err
	}
	if err := a.subnets(ipam, used, onEngines); err != nil {
		return err
	}
	if state.Options[kinds.VXLANs] == "" {
		ids, err := onEngines.nextVXLANs(len(ipam.Configs))
		if err != nil {
			return err
		}
		if state.Options == nil {
			state.Options = map[string]string{}
		}
		state.Options[kinds.VXLANs] = ids
	}
	n.DriverState, n.IPAM = state, ipam
	return nil
}

// subnets completes the subnets of a network, and adds one if there is none.
func (a *Allocator) subnets(ipam *api.IPAMOptions, used, onEngines *usedNetworks) error {
	if len(ipam.Configs) == 0 {
		subnet, err := a.freeSubnet(onEngines)
		if errkind.Is(err, errkind.Limit) { // one that will be free soon is better than none
			subnet, err = a.freeSubnet(used)
		}
		if err != nil {
			return err
		}
		ipam.Configs = []*api.IPAMConfig{{Family: api.IPAMConfig_IPV4, Subnet: subnet.String()}}
	}
	for _, c := range ipam.Configs {
		subnet, err := netip.ParsePrefix(c.Subnet)
		if err != nil {
			return errkind.Field("spec.ipam.configs", "%q is not a subnet", c.Subnet)
		}
		if other, name := used.overlapping(subnet); name != "" {
			return errkind.Field("spec.ipam.configs", "the subnet %s overlaps %s of network %s", subnet, other, name).WithHint("choose another subnet")
		}
		if c.Gateway == "" {
			c.Gateway = defaultGateway(subnet, c).String()
		}
	}
	return nil
}

// defaultGateway returns the first address of a subnet that is not an auxiliary one.
func defaultGateway(subnet netip.Prefix, c *api.IPAMConfig) netip.Addr {
	ip, reserved := first(subnet), slices.Collect(maps.Values(c.Reserved))
	for slices.Contains(reserved, ip.String()) {
		ip = ip.Next()
	}
	return ip
}

// freeSubnet returns a subnet from the cluster's pools that overlaps no other one.
func (a *Allocator) freeSubnet(used *usedNetworks) (netip.Prefix, error) {
	pools, size := []string{defaultPool}, defaultSize
	clusters, err := store.Clusters.FindAll(a.tx, store.All())
	if err != nil {
		return netip.Prefix{}, err
	}
	for _, c := range clusters {
		if len(c.DefaultAddressPool) > 0 {
			pools = c.DefaultAddressPool
		}
		if c.SubnetSize > 0 {
			size = int(c.SubnetSize)
		}
	}
	for _, text := range pools {
		pool, err := netip.ParsePrefix(text)
		if err != nil {
			return netip.Prefix{}, errkind.New(errkind.Refused, "%q in the cluster's default address pool is not a subnet", text)
		}
		for at := pool.Masked().Addr(); pool.Contains(at); {
			subnet := netip.PrefixFrom(at, size)
			other, name := used.overlapping(subnet)
			if name == "" {
				return subnet, nil
			}
			if other.Bits() > size {
				other = subnet
			}
			at = last(other).Next()
		}
	}
	return netip.Prefix{}, errkind.New(errkind.Limit, "all subnets of the default address pool (%s) are in use", strings.Join(pools, ", ")).
		WithHint("remove a network, or choose a subnet for this one")
}

// usedNetworks has the subnets and VXLANs of other networks.
type usedNetworks struct {
	subnets map[netip.Prefix]string // the name of the network
	vxlans  map[string]bool
	highest int
}

func (a *Allocator) used(except string) (*usedNetworks, error) {
	networks, err := store.Networks.FindAll(a.tx, store.All())
	if err != nil {
		return nil, err
	}
	u := &usedNetworks{subnets: map[netip.Prefix]string{}, vxlans: map[string]bool{}, highest: firstVXLAN - 1}
	for _, n := range networks {
		if n.ID != except {
			u.add(n)
		}
	}
	return u, nil
}

// withRemoved returns used and the removed networks to which nodes are still attached. An engine keeps a network until its last container there has
// stopped, and until then rejects the tasks of another network with the same subnet.
func (a *Allocator) withRemoved(used *usedNetworks) (*usedNetworks, error) {
	nodes, err := store.Nodes.Find(a.tx, store.All())
	if err != nil {
		return nil, err
	}
	u := &usedNetworks{subnets: maps.Clone(used.subnets), vxlans: maps.Clone(used.vxlans), highest: used.highest}
	for node := range nodes {
		for _, attached := range node.Attachments {
			if n := attached.GetNetwork(); n != nil && store.Networks.Version(a.tx, n.ID) == 0 {
				u.add(n)
			}
		}
	}
	return u, nil
}

func (u *usedNetworks) add(n *api.Network) {
	for _, c := range n.IPAM.GetConfigs() {
		if subnet, err := netip.ParsePrefix(c.GetSubnet()); err == nil && n.DriverState.GetName() == overlay {
			u.subnets[subnet.Masked()] = n.Spec.Annotations.Name
		}
	}
	for _, id := range kinds.VXLANsOf(n) {
		u.vxlans[id] = true
		if number, err := strconv.Atoi(id); err == nil {
			u.highest = max(u.highest, number)
		}
	}
}

// overlapping returns a subnet that has addresses in common with one, and the name of its network.
func (u *usedNetworks) overlapping(subnet netip.Prefix) (netip.Prefix, string) {
	if name, same := u.subnets[subnet.Masked()]; same {
		return subnet.Masked(), name
	}
	for other, name := range u.subnets {
		if other.Bits() != subnet.Bits() && other.Overlaps(subnet) {
			return other, name
		}
	}
	return netip.Prefix{}, ""
}

// nextVXLANs returns n free IDs with commas. An ID is used again only when the highest one is reached.
func (u *usedNetworks) nextVXLANs(n int) (string, error) {
	var ids []string
	for i, id := 0, u.highest; i <= lastVXLAN && len(ids) < n; i++ {
		id++
		if id > lastVXLAN {
			id = firstVXLAN
		}
		if text := strconv.Itoa(id); !u.vxlans[text] {
			u.vxlans[text] = true
			ids = append(ids, text)
		}
	}
	if len(ids) < n {
		return "", errkind.New(errkind.Limit, "all VXLAN IDs are in use").WithHint("remove a network first")
	}
	return strings.Join(ids, ","), nil
}
