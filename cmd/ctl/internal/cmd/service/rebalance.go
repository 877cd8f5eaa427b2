package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newRebalance(env *command.Env) *cobra.Command {
	dryRun, wait := false, &rollout.Wait{}
	cmd := &cobra.Command{
		Use:   "rebalance [flags] NAME|ID…",
		Short: "Rebalance the tasks of services across nodes",
		Long: `Rebalance the tasks of services across nodes, for example after a node has joined or recovered.

Tasks move to the nodes where they would be scheduled now. Each service moves one task at a time. A task stops when
its successor is prepared on another node. With --update-order start-first, it stops when its successor is running.
If the successor fails before that point, the task stays where it is.

A service is not rebalanced if it has --sticky, a cluster volume, or a local volume that is not labeled as a cache.

To have the managers rebalance a service automatically, run "ctl service update --rebalance NAME".`,
		Example: "  ctl service rebalance --dry-run web\n  ctl service rebalance web api",
		Args:    usage.MinArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return runRebalance(ctx, env, c, wait, dryRun, args)
		}),
	}
	wait.AddFlag(cmd.Flags())
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show which tasks would move")
	return cmd
}

func runRebalance(ctx context.Context, env *command.Env, c *client.Client, wait *rollout.Wait, dryRun bool, args []string) error {
	r, services := &holdfast.RebalanceRequest{DryRun: dryRun}, []*api.Service{}
	for _, arg := range args {
		s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), arg)
		if err != nil {
			return err
		}
		r.ServiceIDs, services = append(r.ServiceIDs, s.ID), append(services, s)
	}
	names := map[string]string{}
	for n, err := range command.Find(ctx, c, kinds.Node(), &holdfast.ListRequest{KeysOnly: true}) {
		if err != nil {
			return err
		}
		names[n.GetID()] = kinds.Node().Name(n)
	}
	reply, err := c.Placement().Rebalance(ctx, r)
	if err != nil {
		return err
	}
	for i, found := range reply.Services {
		if (len(found.Moves) > 0 || found.Waits) && !dryRun {
			wait.For(services[i].ID)
		}
		if err := printBalance(env, services[i], found, names, dryRun); err != nil {
			return err
		}
	}
	return nil
}

// printBalance prints which tasks move from where to where, and what does not.
func printBalance(env *command.Env, s *api.Service, found *holdfast.ServiceBalance, names map[string]string, dryRun bool) error {
	if !env.HumanOutput() {
		if len(found.Moves) == 0 {
			return nil
		}
		return command.PrintChanged(env, kinds.Service(), s)
	}
	name, moves := cli.Clean(s.Spec.Annotations.Name), "moves"
	if dryRun {
		moves = "would move"
	}
	for _, m := range found.Moves {
		if err := env.Printf("%s.%d %s from %s to %s", name, m.Slot, moves, cli.Clean(names[m.FromNodeID]), cli.Clean(names[m.ToNodeID])); err != nil {
			return err
		}
	}
	switch {
	case found.Reason == "":
		return nil
	case found.Waits:
		return env.Printf("%s: no tasks can move yet: %s", name, cli.Clean(found.Reason))
	case len(found.Moves) > 0:
		return env.Printf("%s: after these moves, %s", name, cli.Clean(found.Reason))
	}
	return env.Printf("%s: nothing to move: %s", name, cli.Clean(found.Reason))
}
