package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

func newWait(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:   "wait [flags] NAME|ID…",
		Short: "Wait for the last change of services to succeed or fail",
		Long: `Wait for the last change of services, as the command that made it would have without --detach.

The command succeeds when each service is stable, is held after its canaries, or has completed its run. It fails if
an update has failed, is paused or was rolled back automatically, even if that happened before the command began.

--timeout does not limit the wait as a whole, but --wait-timeout does. The command also fails if there is no progress
for twice the --timeout, or for 10 times that while an engine is pulling an image or starting a task.`,
		Example: "  ctl service update --detach --image nginx:1.29 web\n  ctl service wait --wait-timeout 5m web",
		Args:    usage.MinArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return verbs.Each(args, func(name string) error {
				s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
				if err != nil {
					return err
				}
				return wait.ForLastChange(ctx, env, c, s)
			})
		}),
	}
	wait.AddLimitFlag(cmd.Flags())
	return command.WithoutOutput(cmd, "ctl service why")
}
