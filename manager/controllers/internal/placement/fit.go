package placement

import (
	"holdfast/api"
	"holdfast/internal/constraint"
	"holdfast/internal/kinds"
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

// unfit returns why a node cannot have a task with a spec, whatever runs there, or "".
func (m Managers) unfit(n *api.Node, spec *api.TaskSpec) string {
	switch {
	case !kinds.IsWorker(n):
		return noEngine
	case n.Status.State != api.NodeStatus_READY:
		return down
	case n.Spec.Availability == api.NodeSpec_DRAIN:
		return drained
	case !constraint.RunsOn(spec.Placement.GetPlatforms(), n):
		return otherSystem
	case !m.Matches(n, spec.Placement):
		return constrained
	}
	if n.Spec.Availability == api.NodeSpec_PAUSE {
		return paused
	}
	return ""
}
