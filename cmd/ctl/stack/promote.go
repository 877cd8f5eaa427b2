package stack

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/change"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/rollout"
	"holdfast/cmd/ctl/internal/usage"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/internal/progress"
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
	promoted, err := promote(ctx, c, name)
	if err != nil {
		return err
	}
	for _, s := range promoted {
		wait.For(s.ID)
		if err := env.Printf("%s promoted", s.Spec.Annotations.Name); err != nil {
			return err
		}
	}
	// The canaries may be those of a service update, after the release has had its outcome.
	if n := len(history.Releases); n > 0 && history.Releases[n-1].Status == "pending" {
		wait.ForRelease(name, history.Releases[n-1].Number)
	}
	return nil
}

// promote promotes the held updates of a stack, and returns their services. It fails if one of them has changed since it was read: its
// canary may just have failed.
func promote(ctx context.Context, c *client.Client, name string) (promoted []*api.Service, _ error) {
	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{Labels: map[string]string{namespace: name}})
	if err != nil {
		return nil, err
	}
	request := &holdfast.TxnRequest{KeysOnly: true}
	for _, s := range services {
		if !progress.AwaitsPromotion(s.UpdateStatus) {
			continue
		}
		if err := change.Promote(s); err != nil {
			return nil, err
		}
		update := &holdfast.Update{Object: &holdfast.Object{Target: &holdfast.Object_Service{Service: s}}}
		request.Operations = append(request.Operations, &holdfast.Operation{Op: &holdfast.Operation_Update{Update: update}})
		promoted = append(promoted, s)
	}
	if len(promoted) == 0 {
		return nil, errkind.New(errkind.Refused, "no update is held at the canary stage").On("stack", name).
			WithHint("to see its services: ctl stack services %s", name)
	}
	_, err = c.Objects().Txn(ctx, request)
	return promoted, err
}
