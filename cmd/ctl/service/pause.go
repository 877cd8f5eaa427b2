package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/kinds"
	"holdfast/internal/progress"
)

func newPause(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "pause NAME|ID…",
		Short: "Pause the updates of services",
		Long: `Pause the updates of services. Tasks that have been replaced stay, and no others are replaced until
"ctl service resume", or until the next change of the service other than scaling.`,
		Example: "  ctl service pause web",
		Args:    command.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			typed, err := storesPausedByUser(ctx, c)
			if err != nil {
				return err
			}
			return command.Each(args, func(arg string) error {
				s, err := editStatus(ctx, c, arg, func(s *api.UpdateStatus) error {
					switch s.GetState() {
					case api.UpdateStatus_UPDATING:
						s.State, s.Message = api.UpdateStatus_PAUSED, progress.UpdatePausedByUser
					case api.UpdateStatus_ROLLBACK_STARTED:
						s.State, s.Message = api.UpdateStatus_ROLLBACK_PAUSED, progress.RollbackPausedByUser
					default:
						return errkind.New(errkind.Refused, "is not being updated").WithHint("to see how it is: ctl service why %s", cli.Clean(arg))
					}
					s.PausedByUser = typed
					return nil
				})
				if err != nil {
					return err
				}
				return env.Printf("%s paused", s.Spec.Annotations.Name)
			})
		}),
	}
}

// storesPausedByUser reports whether the cluster's format has the field paused_by_user.
func storesPausedByUser(ctx context.Context, c *client.Client) (bool, error) {
	clusters, err := client.Collect(command.Find(ctx, c, kinds.Cluster(), &holdfast.ListRequest{}))
	if err != nil || len(clusters) == 0 {
		return false, err
	}
	return clusters[0].(*api.Cluster).Format > 1, nil //nolint:errcheck // Find has checked the kind
}

func newResume(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:     "resume [flags] NAME|ID…",
		Short:   "Resume paused updates of services",
		Long:    "Resume the updates of services that were paused, by a user or because new tasks failed.\n\n" + rollout.Help,
		Example: "  ctl service resume web",
		Args:    command.MinArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return command.Each(args, func(arg string) error {
				s, err := editStatus(ctx, c, arg, func(s *api.UpdateStatus) error {
					switch s.GetState() {
					case api.UpdateStatus_PAUSED:
						s.State, s.Message = api.UpdateStatus_UPDATING, "update in progress"
					case api.UpdateStatus_ROLLBACK_PAUSED:
						s.State, s.Message = api.UpdateStatus_ROLLBACK_STARTED, "rollback resumed by a user"
					default:
						return errkind.New(errkind.Refused, "its update is not paused").WithHint("to see how it is: ctl service why %s", cli.Clean(arg))
					}
					s.PausedByUser = false
					s.StartedAt = nil // it begins anew: earlier failures do not count
					return nil
				})
				if err != nil {
					return err
				}
				wait.For(s.ID)
				return env.Printf("%s resumed", s.Spec.Annotations.Name)
			})
		}),
	}
	wait.AddFlag(cmd.Flags())
	return cmd
}

// editStatus changes the status of a service's update.
func editStatus(ctx context.Context, c *client.Client, arg string, edit func(*api.UpdateStatus) error) (*api.Service, error) {
	return command.Edit(ctx, c, kinds.Service(), arg, func(s *api.Service) (*api.Service, error) {
		if err := edit(s.UpdateStatus); err != nil {
			return nil, errkind.Naming(err, "service", s.Spec.Annotations.Name)
		}
		_, err := c.Objects().Txn(ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Update{
			Update: &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: s}}},
		}}}})
		return s, err
	})
}
