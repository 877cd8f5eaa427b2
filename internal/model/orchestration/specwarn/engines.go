package specwarn

import (
	"fmt"
	"iter"
	"net"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/task"
)

// Engines warns about settings that an engine on which the service may run is too old to know. It reads the nodes only for a service
// with such a setting, and says nothing if that fails.
func Engines(spec *api.ServiceSpec, nodes iter.Seq2[*api.Node, error]) (all []string) {
	settings := slices.DeleteFunc(task.NewerSettings(&spec.Task), func(s task.NewerSetting) bool { return s.IsEssential })
	if len(settings) == 0 {
		return nil
	}
	engines, err := matchingEngines(spec, nodes)
	if err != nil {
		return nil
	}
	for _, s := range settings {
		var tooOld []string
		for _, n := range engines {
			if s.IsDroppedBy(n) {
				tooOld = append(tooOld, n.Description.GetHostname())
			}
		}
		if len(tooOld) == 0 {
			continue
		}
		where := slices.Min(tooOld)
		if len(tooOld) > 1 {
			where += fmt.Sprintf(" and %d more", len(tooOld)-1)
		}
		all = append(all, fmt.Sprintf("%s has no effect before Engine %d; upgrade the node %s, or add a constraint", s.Name, s.Since, where))
	}
	return all
}

// matchingEngines returns the engines that are not down, meet the constraints of a service, and are recent enough for its tasks.
func matchingEngines(spec *api.ServiceSpec, nodes iter.Seq2[*api.Node, error]) ([]*api.Node, error) {
	engines, managers, err := readEngines(nodes)
	constraints := constraint.ParseSet(spec.Task.Placement.GetConstraints())
	return slices.DeleteFunc(engines, func(n *api.Node) bool {
		return n.Status.State == api.NodeStatus_DOWN || task.IsTooOld(n, &spec.Task) || !constraints.Matches(constraint.WithRole(n, managers))
	}), err
}

// readEngines returns the nodes that run tasks, and the addresses of the managers.
func readEngines(nodes iter.Seq2[*api.Node, error]) (engines []*api.Node, managers map[string]bool, _ error) {
	managers = map[string]bool{}
	for n, err := range nodes {
		if err != nil {
			return nil, nil, err
		}
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			managers[host] = true
		}
		if kinds.IsWorker(n) {
			engines = append(engines, n)
		}
	}
	return engines, managers, nil
}
