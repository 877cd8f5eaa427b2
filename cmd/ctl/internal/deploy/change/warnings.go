package change

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/orchestration/specwarn"
)

// SpecWarnings returns what has no effect in the spec of a service. old is the spec that it replaces, or nil.
func SpecWarnings(ctx context.Context, c *client.Client, old *api.ServiceSpec, s *api.Service) (all []string) {
	spec, nodes, tasks := &s.Spec, c.Nodes(ctx, nil), c.Tasks(ctx, &api.ListTasksRequest_Filters{ServiceIDs: []string{s.ID}})
	for _, warning := range slices.Concat(
		specwarn.Service(old, spec), specwarn.Changes(old, spec, tasks),
		specwarn.Socket(spec, nodes), specwarn.Constraints(spec, nodes), specwarn.Engines(spec, nodes),
	) {
		all = append(all, fmt.Sprintf("service %s: %s", spec.Annotations.Name, warning))
	}
	return all
}

// EarlierDataWarnings warns if a rollback returns to secrets or configs whose names now belong to their successors.
func EarlierDataWarnings(ctx context.Context, c *client.Client, s *api.Service) (all []string) {
	lines, _ := rollout.EarlierData(ctx, c, s) // the rollback does not depend on this warning
	for _, line := range lines {
		all = append(all, fmt.Sprintf("service %s: %s", s.Spec.Annotations.Name, line))
	}
	return all
}
