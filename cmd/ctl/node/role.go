package node

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
)

func newPromote(env *command.Env) *cobra.Command {
	return newRole(env, "promote", "Say how to add a manager: a worker cannot become one", api.NodeRole_MANAGER)
}

func newDemote(env *command.Env) *cobra.Command {
	return newRole(env, "demote", "Say how to remove a manager: it cannot become a worker", api.NodeRole_WORKER)
}

// newRole returns a command that asks for a role. The managers refuse a change, and say what to do instead.
func newRole(env *command.Env, verb, short string, role api.NodeRole) *cobra.Command {
	return &cobra.Command{
		Use:   verb + " [flags] HOSTNAME|ID…",
		Short: short,
		Args:  command.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return command.Each(args, func(name string) error {
				if _, err := setOne(ctx, c, name, edit{role: &role}); err != nil {
					return err
				}
				env.Notef("%s has this role already", name)
				return nil
			})
		}),
	}
}
