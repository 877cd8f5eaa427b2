package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
)

func newPause(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "pause NAME|ID…",
		Short: "Pause the rolling updates of services",
		Long: `Pause the rolling updates of services. Tasks that were already replaced are kept. No more tasks are replaced until
you run "ctl service resume" or change the service's task spec.`,
		Example: "  ctl service pause web",
		Args:    usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return verbs.Each(args, func(arg string) error {
				s, err := editStatus(ctx, c, arg, change.Pause)
				if err != nil {
					return err
				}
				return command.PrintLineOrObject(env, kinds.Service(), s, "%s paused", s.Spec.Annotations.Name)
			})
		}),
	}
}

func newResume(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:     "resume [flags] NAME|ID…",
		Short:   "Resume paused updates of services",
		Long:    "Resume service updates that were paused, either by a user or because new tasks failed.\n\n" + rollout.Help,
		Example: "  ctl service resume web",
		Args:    usage.MinArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return verbs.Each(args, func(arg string) error {
				s, err := editStatus(ctx, c, arg, change.Resume)
				if err != nil {
					return err
				}
				wait.For(s.ID)
				return command.PrintLineOrObject(env, kinds.Service(), s, "%s resumed", s.Spec.Annotations.Name)
			})
		}),
	}
	wait.AddFlag(cmd.Flags())
	return cmd
}

func newPromote(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:     "promote [flags] NAME|ID…",
		Short:   "Continue updates that are held after their canaries",
		Long:    "Continue updates that are held after their canaries (--update-canary), and replace the remaining tasks.\n\n" + rollout.Help,
		Example: "  ctl service promote web",
		Args:    usage.MinArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return verbs.Each(args, func(arg string) error {
				s, err := editStatus(ctx, c, arg, change.Promote)
				if err != nil {
					return err
				}
				wait.For(s.ID)
				return command.PrintLineOrObject(env, kinds.Service(), s, "%s promoted", s.Spec.Annotations.Name)
			})
		}),
	}
	wait.AddFlag(cmd.Flags())
	return cmd
}

// editStatus changes the status of a service's update.
func editStatus(ctx context.Context, c *client.Client, arg string, edit func(*api.Service) error) (*api.Service, error) {
	return command.Edit(ctx, c, kinds.Service(), arg, func(s *api.Service) (*api.Service, error) {
		if err := edit(s); err != nil {
			return nil, err
		}
		_, err := c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Update{
			Update: &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: s}}},
		}}}})
		return s, err
	})
}
