package placement

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/manager/state/store"
)

// Managers has the IP addresses of the managers. Engines that join on the same machines are managers for the constraint node.role, since
// that is what most stacks mean that use it.
type Managers map[string]bool

// ManagersOf returns the managers of a cluster.
func ManagersOf(tx store.ReadTx) (Managers, error) { return rules.ManagerHosts(tx) }

// Matches reports whether a node meets the constraints of a placement, and has one of its platforms.
func (m Managers) Matches(n *api.Node, p *api.Placement) bool {
	return constraint.RunsOn(p.GetPlatforms(), n) && constraint.ParseSet(p.GetConstraints()).Matches(m.withRole(n))
}

// Evicts reports whether a task with a placement must leave a node. A stored task may have been placed by any value of the label role, or
// despite a malformed constraint. Such a task may stay, so that an upgrade stops no container.
func (m Managers) Evicts(n *api.Node, p *api.Placement) bool {
	if m.Matches(n, p) {
		return false
	}
	earlier := m.withRole(n)
	earlier.Role = cmp.Or(n.Spec.Annotations.Labels[constraint.RoleLabel], earlier.Role)
	return !constraint.RunsOn(p.GetPlatforms(), n) ||
		slices.ContainsFunc(constraint.ParseSet(p.GetConstraints()), func(c constraint.Constraint) bool { return !c.Matches(earlier) })
}

// withRole returns a node as constraints see it.
func (m Managers) withRole(n *api.Node) constraint.Node { return constraint.WithRole(n, m) }
