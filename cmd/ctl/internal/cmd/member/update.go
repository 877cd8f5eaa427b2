package member

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/cli"
)

func newUpdate(env *command.Env) *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:   "update --addr HOST:PORT [flags] HOSTNAME|NODE-ID|RAFT-ID",
		Short: "Change the address of a running manager",
		Long: `Change the address of a running manager, for example after its machine's IP address has changed. The manager must be
reachable at the new address. The command also works without a leader, so managers can find each other even if all
their addresses have changed.

A manager reports its own address each time it starts, so also change its --advertise-remote-api. The address can be a DNS
name. Overlay network gossip uses the old address until the manager restarts.

In this command, --addr is the manager's new address. To connect to a remote cluster, use --context.`,
		Example: "  ctl member update --addr 10.0.0.12:2377 m2",
		Args:    usage.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return runUpdate(ctx, env, c, args[0], addr)
		}),
	}
	cmd.Flags().StringVar(&addr, "addr", "", "the manager's new `HOST:PORT`")
	return cmd
}

func runUpdate(ctx context.Context, env *command.Env, c *client.Client, name, addr string) error {
	if addr == "" {
		return cli.Usagef("--addr is required")
	}
	members, err := list(client.ReadLocal(ctx), c)
	if err != nil {
		return err
	}
	m, err := resolve(members, name)
	if err != nil {
		return err
	}
	r, err := c.Cluster().UpdateMember(ctx, &holdfast.UpdateMemberRequest{RaftID: m.RaftID, Addr: addr})
	if err != nil {
		return err
	}
	if !r.Recorded {
		env.Notef("%s now uses the new address; "+
			"\"ctl member ls\" will show it once a leader has reached the manager at that address", m.Hostname)
	}
	return env.PrintName(name, "Changed the address of manager %s.")
}
