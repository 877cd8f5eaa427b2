package node

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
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
	cmd := newRole(env, "demote", "Demote manager engines to workers", &edit{role: new(api.NodeRole_WORKER)})
	confirmLastDemotion(env, cmd, false, func(_ context.Context, _ *client.Client, args []string) ([]string, error) { return args, nil })
	return cmd
}

// demoted returns the hostnames or IDs of the nodes that a command would make workers.
type demoted func(ctx context.Context, c *client.Client, args []string) ([]string, error)

// confirmLastDemotion makes a command ask before it leaves the cluster without a manager engine. isRemoval is that of the question.
func confirmLastDemotion(env *command.Env, cmd *cobra.Command, isRemoval bool, nodes demoted) {
	const (
		name        = "last-manager"
		consequence = "without a manager engine, swarm commands work at no engine's socket, and the cluster cannot be handed back to Docker"
	)
	env.AddYes(cmd.Flags(), name)

	var isLast bool
	run, look := cmd.RunE, env.Run(func(ctx context.Context, c *client.Client, args []string) error {
		names, err := nodes(ctx, c, args)
		if err == nil && len(names) > 0 {
			isLast, err = areLastEngines(ctx, c, names)
		}
		return err
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error { // the question must not count towards --timeout
		if env.IsAnswered(name) {
			return run(cmd, args)
		}
		if err := look(cmd, args); err != nil {
			return err
		}
		question := command.Question{
			Name: name, Causes: command.CauseIf(isLast, consequence), IsRemoval: isRemoval, Prompt: "Demote the last manager engine?",
		}
		if err := env.Ask(cmd.Context(), question); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// areLastEngines reports whether some nodes include all manager engines that are ready, and there is one.
func areLastEngines(ctx context.Context, c *client.Client, names []string) (bool, error) {
	engines, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{})
	if err != nil {
		return false, err
	}
	engines = slices.DeleteFunc(engines, func(n *api.Node) bool { return !kinds.IsManagerEngine(n) })
	demotesOne := false
	for _, name := range names {
		n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), name)
		if err == nil && kinds.IsManagerEngine(n) { // the command itself reports the error
			demotesOne = true
			engines = slices.DeleteFunc(engines, func(e *api.Node) bool { return e.ID == n.ID })
		}
	}
	return demotesOne && !slices.ContainsFunc(engines, isReady), nil
}

func isReady(n *api.Node) bool { return n.Status.State == api.NodeStatus_READY }

// newRole returns a command that gives nodes a role.
func newRole(env *command.Env, verb, short string, e *edit) *cobra.Command {
	return &cobra.Command{
		Use:   verb + " [flags] HOSTNAME|ID…",
		Short: short,
		Args:  usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return verbs.Each(args, func(name string) error {
				old, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), name)
				if err != nil {
					return err
				}
				if old.Spec.DesiredRole == *e.role {
					env.Notef("node %s already has the %s role", name, display.Word(*e.role))
					return nil
				}
				n, err := setOne(ctx, c, old.ID, *e)
				if err != nil {
					return err
				}
				if *e.role == api.NodeRole_WORKER {
					return command.PrintDone(env, kinds.Node(), n, "Demoted %s to a worker.")
				}
				return command.PrintDone(env, kinds.Node(), n, "Promoted %s to a manager engine, which accepts swarm commands but has no vote.")
			})
		}),
	}
}
