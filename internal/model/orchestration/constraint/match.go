package constraint

import (
	"net/netip"
	"slices"
	"strings"

	"holdfast/api"
)

// Node is a node as constraints see it.
type Node struct {
	*api.Node
	// Role is the value of node.role. Some workers count as managers.
	Role string
}

// The values of node.role, and the label that sets it.
const (
	Manager   = "manager"
	Worker    = "worker"
	RoleLabel = "role"
)

// WithRole returns an engine's node as constraints see it. managers has the IP addresses of the managers. Labels such as role=db are
// common, and say nothing about node.role.
func WithRole(n *api.Node, managers map[string]bool) Node {
	if label := strings.ToLower(n.Spec.Annotations.Labels[RoleLabel]); label == Manager || label == Worker {
		return Node{n, label}
	}
	switch {
	case n.Role == api.NodeRole_MANAGER:
		return Node{n, Manager}
	case n.ConstraintRole != "":
		return Node{n, n.ConstraintRole}
	}
	return Node{n, RoleAt(n.Status.Addr, managers)} // the engine has had no session, or belongs to a followed swarm
}

// RoleAt returns the role of an engine that joins from an IP address. managers has the IP addresses of the managers.
func RoleAt(addr string, managers map[string]bool) string {
	if ip, err := netip.ParseAddr(addr); managers[addr] || err == nil && ip.IsLoopback() {
		return Manager
	}
	return Worker
}

// Property returns what constraints and preferences call "node.hostname" or "node.labels.zone", and whether there is such a property.
// Only the names of labels are case-sensitive. A missing label is the empty string.
func (n Node) Property(key string) (value string, known bool) {
	switch lower := strings.ToLower(key); {
	case lower == "node.id":
		return n.ID, true
	case lower == "node.hostname":
		return n.Description.GetHostname(), true
	case lower == "node.ip":
		return n.Status.Addr, true
	case lower == "node.role":
		return n.Role, true
	case lower == "node.platform.os":
		return n.Description.GetPlatform().GetOs(), true
	case lower == "node.platform.arch":
		return architecture(n.Description.GetPlatform().GetArchitecture()), true
	case strings.HasPrefix(lower, "node.labels."):
		return n.Spec.Annotations.Labels[key[len("node.labels."):]], true
	case strings.HasPrefix(lower, "engine.labels."):
		return n.Description.GetEngine().GetLabels()[key[len("engine.labels."):]], true
	}
	return "", false
}

// Matches reports whether a node meets the constraint. Values are compared without case. No node meets one with an unknown key.
func (c Constraint) Matches(n Node) bool {
	has, known := n.Property(c.Key)
	equal := strings.EqualFold(has, c.Value)
	switch strings.ToLower(c.Key) {
	case "node.ip":
		equal = inNetwork(has, c.Value)
	case "node.platform.arch":
		equal = strings.EqualFold(has, architecture(c.Value))
	}
	return known && equal != c.Negated
}

// Malformed reports whether the constraint compares node.ip with something that is neither an address nor a subnet. Swarm places no task
// then, also with !=: a typo would otherwise allow the very nodes that were to be excluded.
func (c Constraint) Malformed() bool {
	return strings.EqualFold(c.Key, "node.ip") && !network(c.Value).IsValid()
}

// Set is the constraints of a placement.
type Set []Constraint

// ParseSet parses the constraints of a stored spec. One that is not valid matches no node.
func ParseSet(texts []string) Set {
	set := make(Set, len(texts))
	for i, text := range texts {
		if c, err := Parse(text); err == nil {
			set[i] = c
		}
	}
	return set
}

// Matches reports whether a node meets all constraints, and none of them is malformed.
func (s Set) Matches(n Node) bool { return s.Unmet(n) < 0 }

// Unmet returns the position of the first constraint that is malformed or that a node does not meet, or -1.
func (s Set) Unmet(n Node) int {
	return slices.IndexFunc(s, func(c Constraint) bool { return c.Malformed() || !c.Matches(n) })
}

// RunsOn reports whether an image for some platforms runs on a node. An empty list and empty fields fit everything.
func RunsOn(platforms []*api.Platform, n *api.Node) bool {
	has := n.Description.GetPlatform()
	same := func(a, b string) bool { return a == "" || b == "" || architecture(a) == architecture(b) }
	return len(platforms) == 0 || slices.ContainsFunc(platforms, func(p *api.Platform) bool {
		return same(p.GetOs(), has.GetOs()) && same(p.GetArchitecture(), has.GetArchitecture())
	})
}

// architecture returns the name that images use for an architecture, also for the one that the kernel uses.
func architecture(name string) string {
	switch name {
	case "x86_64":
		return "amd64"
	case "aarch64":
		return "arm64"
	}
	return name
}

func inNetwork(addr, value string) bool {
	ip, err := netip.ParseAddr(addr)
	return err == nil && network(value).Contains(ip)
}

// network parses a subnet or a single address. For anything else, the result is not valid.
func network(value string) netip.Prefix {
	if subnet, err := netip.ParsePrefix(value); err == nil {
		return subnet
	}
	if one, err := netip.ParseAddr(value); err == nil {
		return netip.PrefixFrom(one, one.BitLen())
	}
	return netip.Prefix{}
}
