package node

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/kinds"
)

func newPromote(env *command.Env) *cobra.Command {
	e := &edit{role: new(api.NodeRole_MANAGER)}
	cmd := newRole(env, "promote", "Make engines manager engines, whose own socket serves the swarm", e)
	cmd.Long = `Make engines manager engines: docker service, stack, node and so on then work at their own socket,
also for containers that mount it. They get no vote, and no container restarts.
To add a manager that has a vote, see: ctl cluster token manager

A manager engine listens on a port, 2377 unless it has joined with another --listen-addr. If a managerd on its machine
has that port, the promotion is refused. Workers do not report their port, so name another one with --listen-port.`
	cmd.Flags().Uint16Var(&e.listenPort, "listen-port", 0, "`PORT` of the --listen-addr with which the engine has joined")
	return cmd
}

func newDemote(env *command.Env) *cobra.Command {
	return newRole(env, "demote", "Make manager engines plain workers", &edit{role: new(api.NodeRole_WORKER)})
}

// newRole returns a command that gives nodes a role.
func newRole(env *command.Env, verb, short string, e *edit) *cobra.Command {
	return &cobra.Command{
		Use:   verb + " [flags] HOSTNAME|ID…",
		Short: short,
		Args:  command.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return command.Each(args, func(name string) error {
				old, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), name)
				if err != nil {
					return err
				}
				if old.Spec.DesiredRole == *e.role {
					env.Notef("%s has this role already", name)
					return nil
				}
				n, err := setOne(ctx, c, old.ID, *e)
				if err != nil {
					return err
				}
				return command.PrintCreated(env, kinds.Node(), n)
			})
		}),
	}
}
