package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

func newRestart(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:   "restart [flags] NAME|ID…",
		Short: "Replace the tasks of services with a rolling update",
		Long: "Replace the tasks of services, without changing anything else. This is a rolling update, as with \"ctl service update\n" +
			"--force\", so it follows the update settings of each service.\n\n" + rollout.Help,
		Example: "  ctl service restart web",
		Args:    usage.MinArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return verbs.Each(args, func(name string) error {
				s, err := changeService(ctx, env, c, name, &api.UpdateServiceRequest{}, change.Restart)
				if err != nil {
					return err
				}
				wait.For(s.ID)
				return command.PrintDone(env, kinds.Service(), s, "Restarting the tasks of %s.")
			})
		}),
	}
	wait.AddFlag(cmd.Flags())
	return cmd
}
