package kinds

import (
	"cmp"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
)

func network() Description[*api.Network] {
	return Description[*api.Network]{
		UniqueNames: true,
		RandomIDs:   true, // see LoadBalancerName
		Fields: []Field[*api.Network]{
			stack[*api.Network](),
			held(heldByNetwork),
			{Name: "ingress", Values: func(n *api.Network) []string { return map[bool][]string{true: {"true"}}[n.Spec.Ingress] }},
		},
		Columns: []Column[*api.Network]{
			{"DRIVER", holds.Text, func(n *api.Network) string { return cmp.Or(n.DriverState.GetName(), n.Spec.DriverConfig.GetName()) }},
			{"SUBNETS", holds.Text, subnets},
			{"LABELS", holds.Text, func(n *api.Network) string { return display.Labels(n.Spec.Annotations.Labels) }},
		},
	}
}

func subnets(n *api.Network) string {
	var all []string
	for _, c := range n.IPAM.GetConfigs() {
		all = append(all, c.GetSubnet())
	}
	return strings.Join(all, ", ")
}

// LoadBalancerName returns the name of the namespace in which an engine balances the load of an overlay network. It has only the beginning
// of the network's ID. If two networks on a node get the same name, their virtual IPs do not work there.
func LoadBalancerName(n *api.Network) string {
	const kept = 9
	return "lb_" + n.ID[:min(len(n.ID), kept)]
}

// IsOverlay reports whether a network is one in which the managers give out the addresses.
func IsOverlay(n *api.Network) bool { return n.GetDriverState().GetName() == "overlay" }
