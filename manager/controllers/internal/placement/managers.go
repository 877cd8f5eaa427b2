package placement

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/constraint"
	"holdfast/manager/state/store"
)

// The values of node.role, and the label with which an operator chooses between them.
const roleLabel, manager, worker = "role", "manager", "worker"

// Managers has the IP addresses of the managers. Engines on the same machines are managers for the constraint node.role, since that is what
// most stacks mean that use it.
type Managers map[string]bool

// ManagersOf returns the managers of a cluster.
func ManagersOf(tx store.ReadTx) (Managers, error) {
	nodes, err := store.Nodes.FindAll(tx, store.ByRole(api.NodeRole_MANAGER))
	m := Managers{}
	for _, n := range nodes {
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			m[host] = true
		}
	}
	return m, err
}

// Matches reports whether a node meets the constraints of a placement, and has one of its platforms.
func (m Managers) Matches(n *api.Node, p *api.Placement) bool {
	return constraint.RunsOn(p.GetPlatforms(), n) && constraint.ParseSet(p.GetConstraints()).Matches(m.withRole(n))
}

// Evicts reports whether a task with a placement must leave a node. Earlier releases took any value of the label role for node.role, and
// let malformed constraints pass. The tasks that they placed may stay, so that an upgrade stops no container.
func (m Managers) Evicts(n *api.Node, p *api.Placement) bool {
	if m.Matches(n, p) {
		return false
	}
	earlier := m.withRole(n)
	earlier.Role = cmp.Or(n.Spec.Annotations.Labels[roleLabel], earlier.Role)
	return !constraint.RunsOn(p.GetPlatforms(), n) ||
		slices.ContainsFunc(constraint.ParseSet(p.GetConstraints()), func(c constraint.Constraint) bool { return !c.Matches(earlier) })
}

// withRole returns a node as constraints see it. Labels such as role=db are common, and say nothing about node.role.
func (m Managers) withRole(n *api.Node) constraint.Node {
	role := worker
	if label := strings.ToLower(n.Spec.Annotations.Labels[roleLabel]); label == manager || label == worker {
		role = label
	} else if ip, err := netip.ParseAddr(n.Status.Addr); n.Role == api.NodeRole_MANAGER || m[n.Status.Addr] || err == nil && ip.IsLoopback() {
		role = manager
	}
	return constraint.Node{Node: n, Role: role}
}
