package allocator

import (
	"iter"
	"net/netip"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// address takes a free address in a network, and returns it with its prefix length, such as 10.0.1.5/24. Networks that have no addresses
// of their own give "".
func (a *Allocator) address(n *api.Network) (string, error) {
	found, err := a.free(n, 1)
	if len(found) == 0 {
		return "", err
	}
	now := *store.Networks.Get(a.tx, n.ID)
	now.LastAddress = found[0].Addr().String()
	a.given[kinds.HeldAddress(n.ID, now.LastAddress)] = true
	if _, err := store.Networks.Update(a.tx, &now); err != nil {
		return "", err
	}
	return found[0].String(), nil
}

// free returns the next free addresses of a network without taking them, or none if the network has no addresses of its own.
func (a *Allocator) free(n *api.Network, count int) (found []netip.Prefix, err error) {
	if count == 0 || n.DriverState.GetName() != overlay || len(n.IPAM.GetConfigs()) == 0 {
		return nil, nil
	}
	pools, err := poolsOf(n)
	if err != nil {
		return nil, err
	}
	if left, searched := a.left[n.ID]; !searched || left >= count {
		for ip := range rested(pools, n.LastAddress) {
			if a.taken(kinds.HeldAddress(n.ID, ip.Addr().String())) {
				continue
			}
			found = append(found, ip)
			if len(found) == count {
				return found, nil
			}
		}
		a.left[n.ID] = len(found)
	}
	return nil, errkind.New(errkind.Limit, "network %s has no free addresses", n.Spec.Annotations.Name).
		WithHint("remove tasks from it, or use a network with a larger --subnet")
}

// chosen takes an address that the user has chosen, as in docker run --ip.
func (a *Allocator) chosen(n *api.Network, text string) (string, error) {
	ip, err := netip.ParseAddr(text)
	if prefix, notAlone := netip.ParsePrefix(text); notAlone == nil {
		ip, err = prefix.Addr(), nil
	}
	if err != nil {
		return "", errkind.Field("addresses", "%q is not an IP address", text)
	}
	for _, c := range n.IPAM.GetConfigs() {
		if subnet, err := netip.ParsePrefix(c.GetSubnet()); err == nil && subnet.Contains(ip) {
			if ip == subnet.Masked().Addr() || ip.Is4() && ip == last(subnet) {
				return "", errkind.Field("addresses", "%s is reserved in the subnet %s of network %s", ip, subnet, n.Spec.Annotations.Name)
			}
			if !a.take(kinds.HeldAddress(n.ID, ip.String())) {
				return "", errkind.New(errkind.Refused, "the address %s in network %s is in use", ip, n.Spec.Annotations.Name)
			}
			return netip.PrefixFrom(ip, subnet.Bits()).String(), nil
		}
	}
	return "", errkind.Field("addresses", "%s is not in any subnet of network %s", ip, n.Spec.Annotations.Name)
}

// pool is a range of addresses within a subnet.
type pool struct {
	subnet      netip.Prefix
	first, last netip.Addr
}

// poolsOf returns the ranges from which a network's addresses are taken. Engines need an IPv4 address for each task and virtual IP, and
// choose IPv6 addresses by themselves.
func poolsOf(n *api.Network) (all []pool, err error) {
	for _, c := range n.IPAM.Configs {
		subnet, err := netip.ParsePrefix(c.GetSubnet())
		if err != nil {
			return nil, errkind.New(errkind.Refused, "%q is not a subnet", c.GetSubnet()).On(store.Networks.Noun(), n.Spec.Annotations.Name)
		}
		p := pool{subnet.Masked(), first(subnet), last(subnet)}
		if p.subnet.Addr().Is4() {
			p.last = p.last.Prev() // the other one is for broadcasts
		}
		if r, err := netip.ParsePrefix(c.Range); err == nil {
			if from := r.Masked().Addr(); p.first.Less(from) {
				p.first = from
			}
			if to := last(r); to.Less(p.last) {
				p.last = to
			}
		}
		all = append(all, p)
	}
	isIPv6 := func(p pool) bool { return !p.subnet.Addr().Is4() }
	if ipv4 := slices.DeleteFunc(slices.Clone(all), isIPv6); len(ipv4) > 0 {
		return ipv4, nil
	}
	return all, nil
}

// inPools reports whether an address, which may have a prefix length, is in the subnet of a pool.
func inPools(pools []pool, address string) bool {
	text, _, _ := strings.Cut(address, "/")
	ip, err := netip.ParseAddr(text)
	return err == nil && slices.ContainsFunc(pools, func(p pool) bool { return p.subnet.Contains(ip) })
}

// rested yields all addresses of pools with their prefix lengths, beginning after the one that was given out last.
func rested(pools []pool, previous string) iter.Seq[netip.Prefix] {
	at, begin := 0, pools[0].first
	var end netip.Addr // of the last range, which is the part of the first one that was left out
	if ip, err := netip.ParseAddr(previous); err == nil {
		for i, p := range pools {
			if !ip.Less(p.first) && !p.last.Less(ip) {
				at, begin, end = i, ip.Next(), ip
			}
		}
	}
	return func(yield func(netip.Prefix) bool) {
		for i := range len(pools) + 1 {
			p := pools[(at+i)%len(pools)]
			from, to := p.first, p.last
			if i == 0 {
				from = begin
			}
			if i == len(pools) {
				to = end
			}
			for ip := from; to.IsValid() && !to.Less(ip); ip = ip.Next() {
				if !yield(netip.PrefixFrom(ip, p.subnet.Bits())) {
					return
				}
			}
		}
	}
}

// first returns the first address of a subnet that can be used.
func first(subnet netip.Prefix) netip.Addr { return subnet.Masked().Addr().Next() }

// last returns the last address of a subnet.
func last(subnet netip.Prefix) netip.Addr {
	ip := subnet.Masked().Addr().AsSlice()
	for bit := subnet.Bits(); bit < 8*len(ip); bit++ {
		ip[bit/8] |= 1 << (7 - bit%8)
	}
	end, _ := netip.AddrFromSlice(ip) // it has the length of an address
	return end
}
