package specwarn

import (
	"fmt"
	"iter"
	"net"
	"path"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
)

// Socket warns about a service that expects the swarm's API at its engine's socket, and may run where that is a worker's. It reads the
// nodes only for such a service, and says nothing if that fails.
func Socket(spec *api.ServiceSpec, nodes iter.Seq2[*api.Node, error]) []string {
	constraints := constraint.ParseSet(spec.Task.Placement.GetConstraints())
	if !slices.ContainsFunc(constraints, asksForManager) || !slices.ContainsFunc(spec.Task.GetContainer().GetMounts(), isEngineSocket) {
		return nil
	}
	var workers []*api.Node
	managers := map[string]bool{}
	for n, err := range nodes {
		if err != nil {
			return nil
		}
		if host, _, err := net.SplitHostPort(n.ManagerStatus.GetAddr()); err == nil {
			managers[host] = true
		} else if kinds.IsWorker(n) && !kinds.IsManagerEngine(n) && n.Status.State != api.NodeStatus_DOWN {
			workers = append(workers, n)
		}
	}
	var names []string
	for _, n := range workers {
		if constraints.Matches(constraint.WithRole(n, managers)) {
			names = append(names, n.Description.GetHostname())
		}
	}
	if len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return []string{fmt.Sprintf("the service mounts docker.sock, but may run on workers, where that socket does not serve "+
		"the swarm API (%s); to make a worker a manager engine, run: ctl node promote %s",
		strings.Join(names, ", "), names[0])}
}

func asksForManager(c constraint.Constraint) bool {
	return strings.EqualFold(c.Key, "node.role") && strings.EqualFold(c.Value, constraint.Manager) != c.Negated
}

func isEngineSocket(m *api.Mount) bool {
	source := path.Clean(m.GetSource())
	return m.GetType() == api.Mount_BIND && (source == "/var/run/docker.sock" || source == "/run/docker.sock")
}
