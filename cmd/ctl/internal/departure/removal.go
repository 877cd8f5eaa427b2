package departure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/localdata"
)

// OnRemoval returns a warning for each of some services that are about to be removed together with the record of where their data is.
// A cluster with one engine needs no such record.
func OnRemoval(ctx context.Context, c *client.Client, services []*api.Service) (warnings []string, _ error) {
	services = slices.DeleteFunc(slices.Clone(services), func(s *api.Service) bool { return !localdata.Matters(&s.Spec) })
	if len(services) == 0 {
		return nil, nil
	}
	nodes, err := readNodes(ctx, c)
	if err != nil || nodes.engines() < 2 {
		return nil, err
	}
	for _, s := range services {
		tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{ServiceIDs: []string{s.ID}})
		if err != nil {
			return nil, err
		}
		var names []string
		for _, h := range localdata.Homes(s, tasks) {
			if n := nodes.byID[h.NodeID]; n != nil {
				names = append(names, cmp.Or(n.Description.GetHostname(), n.ID))
			}
		}
		if len(names) == 0 {
			continue
		}
		slices.Sort(names)
		warnings = append(warnings, fmt.Sprintf("service %s: its data stays in %s on node %s. If you create the service again, "+
			"it can start on another node without that data, unless a constraint keeps it there",
			s.Spec.Annotations.Name, localdata.Volumes(&s.Spec), strings.Join(slices.Compact(names), ", ")))
	}
	slices.Sort(warnings)
	return warnings, nil
}

// engines returns how many nodes run a Docker Engine.
func (all nodes) engines() (n int) {
	for _, node := range all.byID {
		if kinds.IsWorker(node) {
			n++
		}
	}
	return n
}
