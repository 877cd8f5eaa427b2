package allocator

import (
	"math"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// Use returns how many addresses of each overlay network are in use.
func Use(tx store.ReadTx) (all []*holdfast.NetworkUse, err error) {
	networks, err := store.Networks.FindAll(tx, store.All())
	if err != nil {
		return nil, err
	}
	for _, n := range networks {
		if n.DriverState.GetName() != overlay || len(n.IPAM.GetConfigs()) == 0 {
			continue
		}
		pools, err := poolsOf(n)
		if err != nil {
			return nil, err
		}
		size := uint64(0)
		for _, p := range pools {
			size += p.size()
		}
		prefix := kinds.HeldAddress(n.ID, "")
		used := store.CountHeld(tx, kinds.FieldHeld, prefix)
		for _, value := range store.Networks.Values(kinds.FieldHeld, n) {
			if address, ok := strings.CutPrefix(value, prefix); ok && !inPools(pools, address) { // such as the gateway for IPv6
				used--
			}
		}
		all = append(all, &holdfast.NetworkUse{ID: n.ID, Name: n.Spec.Annotations.Name, Total: size, Used: used})
	}
	return all, nil
}

// size returns the number of addresses in a range. It is limited to what a 32-bit number can hold.
func (p pool) size() uint64 {
	first, last, n := p.first.As16(), p.last.As16(), uint64(0)
	for i := range first {
		n = n<<8 + uint64(last[i]) - uint64(first[i])
		if n > math.MaxUint32 {
			return math.MaxUint32
		}
	}
	return n + 1
}
