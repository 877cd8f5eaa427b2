package member

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
)

func newMoveLeader(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "move-leader [flags] [HOSTNAME|NODE-ID|RAFT-ID]",
		Short: "Transfer leadership to another manager",
		Long: `Transfer leadership to another manager, for example before maintenance on the leader's machine. If you do not name a
manager, the one with the newest state is chosen.

A leader transfers leadership automatically when you stop it.`,
		Example: "  ctl member move-leader m2",
		Args:    usage.MaxArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			members, err := list(ctx, c)
			if err != nil {
				return err
			}
			to, err := successor(members, args)
			if err != nil {
				return err
			}
			if _, err := c.Cluster().MoveLeader(ctx, &holdfast.MoveLeaderRequest{RaftID: to.RaftID}); err != nil {
				return err
			}
			return printLeader(ctx, env, c)
		}),
	}
}

// successor returns who shall lead. The choice is not left to the leader, or a call that is retried would move the leadership twice.
func successor(members []*holdfast.Member, args []string) (best *holdfast.Member, _ error) {
	if len(args) == 1 {
		return resolve(members, args[0])
	}
	for _, m := range members {
		if !m.Leader && m.Reachable && m.Role == "voter" && m.AppliedRevision >= best.GetAppliedRevision() {
			best = m
		}
	}
	if best == nil {
		return nil, errkind.New(errkind.Refused, "cannot transfer leadership: no other voting manager is reachable").
			WithHint("to list the managers: ctl member ls")
	}
	return best, nil
}

// printLeader prints who leads now.
func printLeader(ctx context.Context, env *command.Env, c *client.Client) error {
	st, err := c.Cluster().Status(ctx, &holdfast.StatusRequest{})
	if err != nil {
		return err
	}
	for _, m := range st.Members {
		if m.RaftID == st.Leader {
			return env.PrintName(m.Hostname, "The leader is now %s.")
		}
	}
	return nil
}
