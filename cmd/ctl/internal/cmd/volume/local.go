package volume

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

// NewLocal returns the command "local-volume" with its subcommands.
func NewLocal(env *command.Env) *cobra.Command {
	k := kinds.LocalVolume()
	rm := verbs.NewRmBy(env, k, func(ctx context.Context, c *client.Client, id string) error {
		v, err := command.ResolveAs[*api.LocalVolume](ctx, c, k, id)
		if err == nil {
			_, err = c.Homes().PassHomes(ctx, &holdfast.PassHomesRequest{FromNodeID: v.NodeID, Volumes: []string{v.Annotations.Name}})
		}
		return err
	})
	rm.Short = "Forget that a node has a local volume"
	rm.Long = "Forget that a node has a local volume, for example after you have deleted it there. No service may be using it.\n" +
		"This deletes only the record, so a new service with that volume no longer goes to that node."
	rm.Example = usage.ExamplesOf(k, "rm")

	return usage.Group(k.Noun, "Show which nodes have which local volumes", append(verbs.All(env, k), rm)...)
}
