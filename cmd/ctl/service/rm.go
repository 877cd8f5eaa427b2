package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/departure"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

func newRm(env *command.Env) *cobra.Command {
	return verbs.NewRmAfter(env, kinds.Service(), func(ctx context.Context, c *client.Client, id string) {
		found, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{IDs: []string{id}})
		// If the service cannot be read, the removal says why. The releases of a stack remember where its data is.
		if err != nil || len(found) == 0 || found[0].Spec.Annotations.Labels[kinds.StackLabel] != "" {
			return
		}
		warnings, err := departure.OnRemoval(ctx, c, found)
		departure.Print(env, warnings, err)
	})
}
