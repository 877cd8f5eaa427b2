// Package switchoff asks before a change makes a service unreachable: a constraint that stops it on all nodes, or an alias that engines
// do not learn.
//
//	ctx, cancel, err := env.Agree(ctx, switchoff.Question(ctx, c, switchoff.Change{Before: &stored.Spec, After: spec}))
//	defer cancel()
package switchoff

import (
	"context"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/orchestration/specwarn"
)

// These are the names of Question and AliasQuestion.
const (
	Ask      = "no-node"
	AskAlias = "stale-alias"
)

// Change is a planned change of a service's spec. Before is nil for a new service.
type Change struct{ Before, After *api.ServiceSpec }

// Question asks about the changes that would switch a service off. Such a constraint is usually a typing error.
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

// AliasQuestion asks about the changes of aliases that would have no effect. Both specs of a change must name their networks alike.
func AliasQuestion(ctx context.Context, c *client.Client, changes ...Change) command.Question {
	q := command.Question{Name: AskAlias, Prompt: "Store the aliases anyway?"}
	for _, change := range changes {
		for _, stale := range specwarn.Aliases(change.Before, change.After, c.Nodes(ctx, nil)) {
			q.Causes = append(q.Causes, "service "+change.After.Annotations.Name+": "+stale)
		}
	}
	return q
}
