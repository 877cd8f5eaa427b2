package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/rollout"
	"holdfast/internal/kinds"
)

func newRollback(env *command.Env) *cobra.Command {
	r, wait, confirm := &holdfast.Restore{Kind: holdfast.Kind_KIND_SERVICE, Rollback: true}, &rollout.Wait{}, &command.Confirm{}
	cmd := &cobra.Command{
		Use:   "rollback [flags] NAME|ID",
		Short: "Roll a service back to an earlier version",
		Long: "Roll a service back to an earlier version, by default the previous one.\n" +
			"To list the versions, run \"ctl service history\".\n\n" + rollout.Help,
		Example: "  ctl service rollback web\n  ctl service rollback web --to 3",
		Args:    command.ExactArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			if err := command.RunRestore(ctx, env, c, kinds.Service(), r, confirm, args[0]); err != nil {
				return err
			}
			wait.For(r.ID)
			return nil
		}),
	}
	wait.AddFlag(cmd.Flags())
	confirm.AddFlag(cmd.Flags())
	cmd.Flags().Uint64Var(&r.Number, "to", 0, "`NUMBER` of the version to roll back to")
	return cmd
}
