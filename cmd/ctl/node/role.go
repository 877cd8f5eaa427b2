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
	cmd := newRole(env, "promote", "Promote engines to manager engines, which accept swarm commands", e)
	cmd.Long = `Promote engines to manager engines. Swarm commands such as docker service, stack and node then work at the engine's
own socket, including from containers that mount the socket. No containers restart.

Manager engines have no vote. To add a voting manager, see "ctl cluster token manager".

A manager engine listens on port 2377, unless it joined with a different --listen-addr. The promotion is refused if
a managerd on the same machine uses that port. Workers do not report their port, so use --listen-port if it is not
2377.`
	cmd.Flags().Uint16Var(&e.listenPort, "listen-port", 0, "`PORT` of the --listen-addr that the engine joined with")
	return cmd
}

func newDemote(env *command.Env) *cobra.Command {
	return newRole(env, "demote", "Demote manager engines to workers", &edit{role: new(api.NodeRole_WORKER)})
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
					env.Notef("node %s already has the %s role", name, kinds.Word(*e.role))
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
