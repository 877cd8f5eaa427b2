package controllers

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/manager/state/store"
)

// Reasons why a node does not get a task. Each is counted in the message of a task that no node gets: "2 nodes are down".
const (
	down        = "down"
	drained     = "drained"
	paused      = "paused"
	constrained = "excluded by the constraints"
	otherSystem = "of another platform"
	full        = "without enough free resources"
	crowded     = "at the maximum of tasks per node"
	portTaken   = "without a free host port"
	noEngine    = "a manager without an engine" // nobody expects tasks there, so it is not counted
)

// managers has the IP addresses of the managers. Engines on the same machines are managers for the constraint node.role, since that is what
// most stacks mean that use it.
type managers map[string]bool

func managersOf(tx store.ReadTx) (managers, error) {
	nodes, err := store.Nodes.FindAll(tx, store.ByRole(api.NodeRole_MANAGER))
	m := managers{}
	for _, n := range nodes {
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			m[host] = true
		}
	}
	return m, err
}

// role returns a node's role for constraints. An operator can choose it with the label role.
func (m managers) role(n *api.Node) string {
	if role := n.Spec.Annotations.Labels["role"]; role != "" {
		return role
	}
	if ip, err := netip.ParseAddr(n.Status.Addr); m[n.Status.Addr] || err == nil && ip.IsLoopback() {
		return kinds.Word(api.NodeRole_MANAGER)
	}
	return kinds.Word(n.Role)
}

// unfit returns why a node cannot have a task with a spec, whatever runs there, or "".
func (m managers) unfit(n *api.Node, spec *api.TaskSpec) string {
	switch {
	case !kinds.IsWorker(n):
		return noEngine
	case n.Status.State != api.NodeStatus_READY:
		return down
	case n.Spec.Availability == api.NodeSpec_DRAIN:
		return drained
	case !slices.ContainsFunc(spec.Placement.GetPlatforms(), func(p *api.Platform) bool { return runsOn(p, n.Description.GetPlatform()) }) &&
		len(spec.Placement.GetPlatforms()) > 0:
		return otherSystem
	}
	for _, c := range spec.Placement.GetConstraints() {
		if !m.meets(n, c) {
			return constrained
		}
	}
	if n.Spec.Availability == api.NodeSpec_PAUSE {
		return paused
	}
	return ""
}

// runsOn reports whether an image for a platform runs on a node of another. Empty fields fit everything.
func runsOn(image, node *api.Platform) bool {
	same := func(a, b string) bool { return a == "" || b == "" || architecture(a) == architecture(b) }
	return same(image.GetOs(), node.GetOs()) && same(image.GetArchitecture(), node.GetArchitecture())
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

// meets reports whether a node meets a constraint such as "node.labels.zone==a". Values are compared without case, except those of labels'
// keys. A missing label is the empty string.
func (m managers) meets(n *api.Node, constraint string) bool {
	operator := "=="
	if at := strings.Index(constraint, "!="); at >= 0 && (!strings.Contains(constraint, operator) || at < strings.Index(constraint, operator)) {
		operator = "!="
	}
	key, value, _ := strings.Cut(constraint, operator)
	key, value = strings.TrimSpace(key), strings.TrimSpace(value)
	has, known := m.property(n, key)
	equal := strings.EqualFold(has, value)
	switch strings.ToLower(key) {
	case "node.ip":
		equal = inNetwork(has, value)
	case "node.platform.arch":
		equal = strings.EqualFold(has, architecture(value))
	}
	return known && equal == (operator == "==")
}

// property returns what constraints and preferences call "node.hostname" or "node.labels.zone", and whether there is such a property.
func (m managers) property(n *api.Node, key string) (value string, known bool) {
	switch lower := strings.ToLower(key); {
	case lower == "node.id":
		return n.ID, true
	case lower == "node.hostname":
		return n.Description.GetHostname(), true
	case lower == "node.ip":
		return n.Status.Addr, true
	case lower == "node.role":
		return m.role(n), true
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

func inNetwork(addr, value string) bool {
	ip, err := netip.ParseAddr(addr)
	if err != nil {
		return false
	}
	if one, err := netip.ParseAddr(value); err == nil {
		return one == ip
	}
	network, err := netip.ParsePrefix(value)
	return err == nil && network.Contains(ip)
}

// unsupported returns what a service asks for that this version cannot give, or "".
func unsupported(s *api.ServiceSpec) string {
	switch {
	case slices.ContainsFunc(s.Task.GetContainer().GetMounts(), func(m *api.Mount) bool { return m.Type == api.Mount_CLUSTER }):
		return "cluster volumes cannot be mounted yet"
	case s.Task.GetContainer() == nil:
		return "Docker Engines run only containers"
	}
	return ""
}
