package kinds

import (
	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/host/hostaddr"
)

func node() Description[*api.Node] {
	return Description[*api.Node]{
		Name:      nodeName,
		NameTitle: "HOSTNAME",
		Keys: func(n *api.Node) *api.Node {
			short := &api.Node{ID: n.ID, Meta: n.Meta, Spec: api.NodeSpec{Annotations: api.Annotations{Name: n.Spec.Annotations.Name}}}
			if hostname := n.Description.GetHostname(); hostname != "" {
				short.Description = &api.NodeDescription{Hostname: hostname}
			}
			return short
		},
		Fields: []Field[*api.Node]{
			{Name: "role", Values: func(n *api.Node) []string { return one(display.Word(n.Role)) }},
			{Name: "membership", Values: func(n *api.Node) []string { return one(display.Word(n.Spec.Membership)) }},
			{Name: "availability", Values: func(n *api.Node) []string { return one(display.Word(n.Spec.Availability)) }, Scan: true},
			held(heldByNode),
		},
		State: func(n *api.Node) string { return display.Word(n.Status.State) },
		Columns: []Column[*api.Node]{
			{"STATUS", holds.Essential, func(n *api.Node) string { return display.Word(n.Status.State) }},
			{"AVAILABILITY", holds.Text, func(n *api.Node) string { return display.Word(n.Spec.Availability) }},
			{"MANAGER STATUS", holds.Text, managerStatus},
		},
	}
}

// nodeName returns a node's hostname, or the name in its spec until it has reported one.
func nodeName(n *api.Node) string {
	if hostname := n.Description.GetHostname(); hostname != "" {
		return hostname
	}
	return n.Spec.Annotations.Name
}

func managerStatus(n *api.Node) string {
	switch {
	case IsManagerEngine(n):
		return "engine"
	case n.ManagerStatus == nil && n.Role == api.NodeRole_MANAGER: // of a Docker swarm, which does not store more
		return "manager"
	case n.ManagerStatus == nil:
		return ""
	case n.ManagerStatus.Leader:
		return "leader"
	}
	return display.Word(n.ManagerStatus.Reachability)
}

// IsWorker reports whether a node is an engine's, also a manager engine's. A manager's node gets its ManagerStatus a moment after it was
// created, so the role counts, too.
func IsWorker(n *api.Node) bool {
	return n.ManagerStatus == nil && (n.Role != api.NodeRole_MANAGER || n.ManagerEngine != nil) && !IsFormerManager(n)
}

// IsManagerEngine reports whether a node is an engine that is a manager in name, so that its socket serves the swarm's API.
func IsManagerEngine(n *api.Node) bool {
	return n.GetManagerEngine() != nil && n.Role == api.NodeRole_MANAGER
}

// SameMachine reports whether an engine is on the machine of a manager, which has a hostname and listens at HOST:PORT.
func SameMachine(engine *api.Node, hostname, addr string) bool {
	host := hostaddr.Host(addr)
	return hostname != "" && engine.Description.GetHostname() == hostname || host != "" && engine.Status.Addr == host ||
		hostaddr.IsLoopback(host) && hostaddr.IsLoopback(engine.Status.Addr)
}

// Dismissed is the status message of a node whose manager was removed from the members.
const Dismissed = "removed from the managers"

// IsFormerManager reports whether a node is what is left of a manager. It has the role of a worker, but no engine.
func IsFormerManager(n *api.Node) bool {
	return n != nil && n.ManagerStatus == nil && n.Status.Message == Dismissed
}

// FeedLabel is the label that the cluster object has in a manager engine's own store, and never in a real swarm. Labels are the one place
// that an engine shows as it got it.
const FeedLabel = "holdfast.feed"

// IsHeld reports whether the tasks of a node are held, because it has not connected in the usual time after a takeover.
func IsHeld(n *api.Node) bool {
	return n.GetStatus().Awaited && n.Status.State == api.NodeStatus_UNKNOWN
}
