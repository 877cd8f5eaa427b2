package member

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
)

func newUpdate(env *command.Env) *cobra.Command {
	var addr string
	cmd := &cobra.Command{
		Use:   "update --addr HOST:PORT [flags] HOSTNAME|NODE-ID|RAFT-ID",
		Short: "Change the address at which a running manager is reached",
		Long: `Change the address at which a running manager is reached, such as after its machine got another one. The manager must answer there.
This also works without a leader, so that managers that have all moved find each other.

At each start, a manager reports its address itself: change its --advertise-remote-api, too.
Here --addr is the new address. To connect to a remote cluster, use --context.`,
		Example: "  ctl member update --addr 10.0.0.12:2377 m2",
		Args:    command.ExactArgs(1),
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
		env.Notef("%s uses the address. ctl member ls shows it once a leader has reached it there.", m.Hostname)
	}
	return env.Printf("%s", cli.Clean(name))
}
