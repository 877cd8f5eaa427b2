package progress

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// Collisions reports each network of a service whose ID begins like another network's. Engines give both the same load balancer.
// This happens with migrated networks whose IDs begin with the time.
func Collisions(s *api.Service, networks []*api.Network) (all []string) {
	balanced := slices.DeleteFunc(slices.Clone(networks), func(n *api.Network) bool { return !kinds.IsOverlay(n) || n.Spec.Ingress })
	used, told := kinds.NetworksOf(&s.Spec), map[string]bool{}
	for _, n := range balanced {
		if !slices.Contains(used, n.ID) {
			continue
		}
		told[n.ID] = true
		for _, other := range balanced {
			if !told[other.ID] && kinds.LoadBalancerName(other) == kinds.LoadBalancerName(n) {
				all = append(all,
					fmt.Sprintf("the IDs of the networks %s and %s have the same prefix, so their virtual IPs fail on nodes that have both; "+
						"replace one of them with a new network", n.Spec.Annotations.Name, other.Spec.Annotations.Name))
			}
		}
	}
	return all
}
