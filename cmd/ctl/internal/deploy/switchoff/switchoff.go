// Package switchoff asks before a constraint stops a global service on all nodes, since such a constraint is usually a typing error.
//
//	ctx, cancel, err := env.Agree(ctx, switchoff.Question(ctx, c, switchoff.Change{Before: &stored.Spec, After: spec}))
//	defer cancel()
package switchoff

import (
	"context"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/orchestration/specwarn"
)

// Ask is the name of the question.
const Ask = "no-node"

// Change is a planned change of a service's spec. Before is nil for a new service.
type Change struct{ Before, After *api.ServiceSpec }

// Question asks about the changes that would switch a service off.
func Question(ctx context.Context, c *client.Client, changes ...Change) command.Question {
	q := command.Question{Name: Ask, Prompt: "Stop the tasks on all nodes?"}
	for _, change := range changes {
		if change.switchesOff(ctx, c) {
			q.Causes = append(q.Causes, "no node meets the new constraints of "+change.After.Annotations.Name+", so all its tasks stop")
		}
	}
	return q
}

// switchesOff reports whether a global service had a node, and loses the last one. A replicated service keeps its old tasks instead.
func (change Change) switchesOff(ctx context.Context, c *client.Client) bool {
	hasNoNode := func(spec *api.ServiceSpec) bool { return len(specwarn.Constraints(spec, c.Nodes(ctx, nil))) > 0 }
	return change.Before.GetGlobal() != nil && hasNoNode(change.After) && !hasNoNode(change.Before)
}
