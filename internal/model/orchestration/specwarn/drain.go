package specwarn

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/orchestration/constraint"
)

// WithoutNodes says why the tasks of a replicated service cannot all run without the nodes with some IDs, or returns "". It judges only
// by the spec and the nodes, so it does not know whether other services have reserved the resources or the ports.
func WithoutNodes(spec *api.ServiceSpec, nodes []*api.Node, without []string) string {
	engines, managers, _ := readEngines(func(yield func(*api.Node, error) bool) { // this sequence has no errors
		for _, n := range nodes {
			if !yield(n, nil) {
				return
			}
		}
	})
	others := slices.DeleteFunc(engines, func(n *api.Node) bool {
		return slices.Contains(without, n.ID) || n.Spec.Availability != api.NodeSpec_ACTIVE || n.Status.State != api.NodeStatus_READY
	})
	if len(others) == 0 {
		return "no other node is ready and active"
	}

	placement := spec.Task.Placement
	constraints := constraint.ParseSet(placement.GetConstraints())
	others = slices.DeleteFunc(others, func(n *api.Node) bool { return !constraints.Matches(constraint.WithRole(n, managers)) })
	if len(others) == 0 {
		return "no other active node meets the constraints " + strings.Join(placement.GetConstraints(), ", ")
	}

	others = slices.DeleteFunc(others, func(n *api.Node) bool { return !constraint.RunsOn(placement.GetPlatforms(), n) })
	if len(others) == 0 {
		return "no other active node has a platform of its image"
	}

	perNode, replicas := placement.GetMaxReplicas(), spec.GetReplicated().GetReplicas()
	if slices.ContainsFunc(spec.Endpoint.GetPorts(), isFixedHostPort) {
		perNode = 1
	}
	if room := min(perNode, replicas) * uint64(len(others)); perNode != 0 && room < replicas {
		return fmt.Sprintf("the other nodes have room for only %d of its %d tasks", room, replicas)
	}
	return ""
}

func isFixedHostPort(p *api.PortConfig) bool {
	return p.PublishMode == api.PortConfig_HOST && p.PublishedPort != 0
}
