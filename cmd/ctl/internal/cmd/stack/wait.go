package stack

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
)

func newWait(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:   "wait [flags] NAME [RELEASE]",
		Short: "Wait for a release of a stack to succeed or fail",
		Long: `Wait for a release of a stack, as the command that deployed it would have without --detach. The default is the newest
release. If the managers have deployed that one to roll back a failed release, the command reports the failure.
Without RELEASE, the command also waits until the services run all their tasks.

--timeout does not limit the wait, but --wait-timeout does.`,
		Example: "  ctl stack deploy --detach -c compose.yml shop\n  ctl stack wait --wait-timeout 5m shop",
		Args:    usage.Args(1, 2), //nolint:mnd // NAME and RELEASE
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			number, err := parseRelease(args)
			if err != nil {
				return err
			}
			return wait.ForEarlierRelease(ctx, c, args[0], number)
		}),
	}
	wait.AddLimitFlag(cmd.Flags())
	return command.WithoutOutput(cmd, "ctl stack why")
}
