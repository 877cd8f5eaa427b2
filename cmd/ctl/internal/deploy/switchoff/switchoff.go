// Package switchoff asks before a constraint stops a global service on all nodes.
//
//	var f switchoff.Flag
//	f.AddFlag(cmd.Flags())
//	…
//	ctx, cancel, err := f.Confirm(ctx, env, c, switchoff.Change{Before: &stored.Spec, After: spec})
//	defer cancel()
//
// Such a constraint is usually a typing error. But scripts switch services off that way, so only a user at a terminal is asked.
package switchoff

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/orchestration/specwarn"
)

// Flag is --yes.
type Flag struct{ yes bool }

// Change is a planned change of a service's spec. Before is nil for a new service.
type Change struct{ Before, After *api.ServiceSpec }

// AddFlag adds --yes.
func (f *Flag) AddFlag(fs *pflag.FlagSet) {
	fs.BoolVarP(&f.yes, "yes", "y", false, "do not ask for confirmation")
}

// Yes reports whether --yes was given.
func (f *Flag) Yes() bool { return f.yes }

// Asks reports whether Confirm would ask about a change that switches a service off.
func (f *Flag) Asks(env *command.Env) bool { return !f.yes && env.Streams.InIsTerminal() }

// Confirm fails if some changes would switch a service off, and the user declines. Its other results are those of Env.AskMidway.
func (f *Flag) Confirm(
	ctx context.Context, env *command.Env, c *client.Client, changes ...Change,
) (context.Context, context.CancelFunc, error) {
	var names []string
	for _, change := range changes {
		if f.Asks(env) && change.switchesOff(ctx, c) {
			names = append(names, change.After.Annotations.Name)
		}
	}
	if len(names) == 0 {
		return ctx, func() {}, nil
	}

	const question = "No node meets the new constraints of %s. Stop the tasks on all nodes?"
	return env.AskMidway(ctx, fmt.Sprintf(question, strings.Join(names, " and ")))
}

// switchesOff reports whether a global service had a node, and loses the last one. A replicated service keeps its old tasks instead.
func (change Change) switchesOff(ctx context.Context, c *client.Client) bool {
	hasNoNode := func(spec *api.ServiceSpec) bool { return len(specwarn.Constraints(spec, c.Nodes(ctx, nil))) > 0 }
	return change.Before.GetGlobal() != nil && hasNoNode(change.After) && !hasNoNode(change.Before)
}
