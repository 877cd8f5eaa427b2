package stack

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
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
