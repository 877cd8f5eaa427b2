package stack

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/departure"
	"holdfast/internal/model/kinds"
)

// noteKeptVolumes names the volumes that a removed stack has left behind, because they may cost money until somebody removes them.
func noteKeptVolumes(ctx context.Context, env *command.Env, c *client.Client, stack string) {
	ofStack := holdfast.Selector{Labels: map[string]string{kinds.StackLabel: stack}}
	volumes, err := command.FindAs[*api.Volume](ctx, c, kinds.Volume(), ofStack)
	if err != nil {
		env.Notef("could not list the cluster volumes of the stack, which are kept: %v", err)
	}
	var names []string
	for _, v := range volumes {
		if !v.PendingDelete {
			names = append(names, v.Spec.Annotations.Name)
		}
	}
	if len(names) == 0 {
		return
	}
	slices.Sort(names)
	env.Notef("kept these cluster volumes, and any secrets that they need: %s", strings.Join(names, ", "))
	env.Notef("to delete a volume and its data: ctl volume rm NAME")
}

// warnOfForgottenHomes says where the local volumes of a stack are, before its releases are removed, and reports whether it has any. If the
// services cannot be read, the removal says why.
func warnOfForgottenHomes(ctx context.Context, env *command.Env, c *client.Client, stack string) (hasData bool) {
	services, err := storedServices(ctx, c, stack)
	if err != nil {
		return false
	}
	warnings, err := departure.OnRemoval(ctx, c, services)
	departure.Print(env, warnings, err)
	return len(warnings) > 0
}
