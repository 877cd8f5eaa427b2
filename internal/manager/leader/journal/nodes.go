package journal

import (
	"log/slog"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

// memberLines returns the lines about the difference between two memberships.
func memberLines(before, after []holdfast.Peer) (lines []line) {
	add := func(message string, p holdfast.Peer) {
		lines = append(lines, line{slog.LevelInfo, message, p.NodeID, []any{"manager", p.Hostname, "addr", p.Addr, "raft", p.RaftID}})
	}
	find := func(peers []holdfast.Peer, p holdfast.Peer) int {
		return slices.IndexFunc(peers, func(other holdfast.Peer) bool { return other.RaftID == p.RaftID })
	}

	for _, p := range before {
		if find(after, p) < 0 {
			add("a manager was removed", p)
		}
	}

	// A manager may join and get its vote between two runs.
	for _, p := range after {
		i := find(before, p)
		if i < 0 {
			add("a manager joined", p)
		}
		if hadVote := i >= 0 && !before[i].Learner; !hadVote && !p.Learner {
			add("a manager got its vote", p)
		}
	}
	return lines
}

// nodeLines returns the lines about the change of a node.
func nodeLines(before, after *api.Node) []line {
	switch {
	case after == nil && isEngine(before):
		return []line{aboutNode(slog.LevelInfo, "an engine was removed", before)}
	case isEngine(after) && !isEngine(before):
		return []line{aboutNode(slog.LevelInfo, "an engine joined", after, "addr", after.Status.Addr, "role", display.Word(after.Role))}
	case before == nil, after == nil:
		return nil
	}

	// A manager's node changes its role and its state with the membership and the manager's reachability, which have lines of their own.
	var lines []line
	if isEngine(after) && after.Role != before.Role {
		lines = append(lines, aboutNode(slog.LevelInfo, "an engine changed its role", after, "role", display.Word(after.Role)))
	}
	if isEngine(after) && after.Status.State != before.Status.State {
		lines = append(lines, stateLine(after))
	}
	if after.Spec.Availability != before.Spec.Availability {
		lines = append(lines, availabilityLine(after))
	}
	return lines
}

// isEngine reports whether a node belongs to an engine that has connected. Until then, the node has no hostname.
func isEngine(n *api.Node) bool { return n.GetDescription().GetHostname() != "" && kinds.IsWorker(n) }

func stateLine(n *api.Node) line {
	switch n.Status.State {
	case api.NodeStatus_READY:
		return aboutNode(slog.LevelInfo, "a node is ready", n)
	case api.NodeStatus_DOWN:
		return aboutNode(slog.LevelWarn, "a node is down", n, "reason", n.Status.Message) // only managers write this message
	case api.NodeStatus_DISCONNECTED:
		return aboutNode(slog.LevelWarn, "a node is disconnected", n)
	default:
		return aboutNode(slog.LevelWarn, "the state of a node is unknown", n)
	}
}

func availabilityLine(n *api.Node) line {
	switch n.Spec.Availability {
	case api.NodeSpec_DRAIN:
		return aboutNode(slog.LevelInfo, "a node is drained", n)
	case api.NodeSpec_PAUSE:
		return aboutNode(slog.LevelInfo, "a node is paused", n)
	default:
		return aboutNode(slog.LevelInfo, "a node is active", n)
	}
}

// aboutNode returns a line that names a node. It has the ID, too, because hostnames need not be unique.
func aboutNode(level slog.Level, message string, n *api.Node, attrs ...any) line {
	return line{level, message, n.ID, append([]any{"node", n.Description.GetHostname(), "id", n.ID}, attrs...)}
}
