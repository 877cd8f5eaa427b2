package cluster

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newInspect(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:   "inspect [flags] [NAME|ID]",
		Short: "Show all details of the cluster",
		Args:  usage.MaxArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runInspect(ctx, env, c, args)
		}),
	})
}

func runInspect(ctx context.Context, env *command.Env, c *client.Client, args []string) error {
	k := kinds.Cluster()
	found, err := find(ctx, c)
	if len(args) > 0 {
		found, err = command.ResolveAs[*api.Cluster](ctx, c, k, args[0])
	}
	if err != nil {
		return err
	}
	return cli.PrintObjects(env.Printer(), command.ViewOf(k), []kinds.Object{found})
}
