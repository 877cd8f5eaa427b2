package stack

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
)

func newPromote(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:   "promote [flags] NAME",
		Short: "Continue a stack's updates that are held after their canaries",
		Long: "Continue all updates of a stack that are held after their canaries (the label holdfast.canary), in one transaction.\n\n" +
			rollout.HelpRelease,
		Example: "  ctl stack promote shop",
		Args:    usage.ExactArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return runPromote(ctx, env, c, wait, args[0])
		}),
	}
	wait.AddFlag(cmd.Flags())
	return cmd
}

func runPromote(ctx context.Context, env *command.Env, c *client.Client, wait *rollout.Wait, name string) error {
	history, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
	if err != nil {
		return err
	}
	held, err := change.HeldIn(ctx, c, name)
	if err != nil {
		return err
	}
	if err := change.PromoteAll(ctx, c, held); err != nil {
		return err
	}
	for _, s := range held {
		wait.For(s.ID)
		if err := command.PrintLineOrObject(env, kinds.Service(), s, "%s promoted", s.Spec.Annotations.Name); err != nil {
			return err
		}
	}
	// The canaries may be those of a service update, after the release has had its outcome.
	if n := len(history.Releases); n > 0 && history.Releases[n-1].Status == "pending" {
		wait.ForRelease(name, history.Releases[n-1].Number, history.Revision)
	}
	return nil
}
