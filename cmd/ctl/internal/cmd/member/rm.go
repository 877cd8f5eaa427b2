package member

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli/display"
)

func newRm(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:     "rm [flags] HOSTNAME|NODE-ID|RAFT-ID…",
		Aliases: []string{"remove"},
		Short:   "Remove members from the Raft group permanently",
		Long: `Remove members from the Raft group permanently. The removed managers stop.
To free their hostnames, also remove their nodes with "ctl node rm".

The command is refused if the remaining managers would have no quorum. With autolock, it also replaces the unlock key.
Empty a removed manager's state directory before its machine joins again.`,
		Args: usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runRm(ctx, env, c, args)
		}),
	}
}

func runRm(ctx context.Context, env *command.Env, c *client.Client, args []string) error {
	return verbs.Each(args, func(arg string) error {
		members, err := list(ctx, c)
		if err != nil {
			return err
		}
		m, err := resolve(members, arg)
		if err != nil {
			return err
		}
		r, err := c.Cluster().RemoveMember(ctx, &holdfast.RemoveMemberRequest{RaftID: m.RaftID})
		if err != nil {
			return err
		}
		if r.NewUnlockKey {
			env.Notef("warning: the unlock key is being rotated, because %s knew it; the old key stops working when somebody first retrieves "+
				"the new one, so do that now, and store it: ctl cluster unlock-key", m.Hostname)
		}
		if env.Quiet() {
			return env.Printf("%d", m.RaftID)
		}
		return env.PrintName(arg, "Removed manager %s from the Raft group, which now has "+display.Count(len(members)-1, "member")+".")
	})
}
