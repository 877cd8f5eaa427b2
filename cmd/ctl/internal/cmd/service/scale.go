package service

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/deploy/stopping"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

func newScale(env *command.Env) *cobra.Command {
	wait := &rollout.Wait{}
	cmd := &cobra.Command{
		Use:   "scale [flags] NAME|ID=REPLICAS…",
		Short: "Scale services to a number of replicas",
		Long: "Scale services to a number of replicas. Scaling does not interrupt an update in progress or resume a paused update.\n" +
			"When ctl scales a service to 0, it waits until the containers have stopped. Any other number starts a stopped service.\n\n" +
			rollout.Help,
		Example: "  ctl service scale web=5 api=3",
		Args:    usage.MinArgs(1),
		RunE: wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			return runScale(ctx, env, c, wait, args)
		}),
	}
	wait.AddFlag(cmd.Flags())
	return cmd
}

// runScale scales the services one by one, and continues after an error.
func runScale(ctx context.Context, env *command.Env, c *client.Client, wait *rollout.Wait, args []string) error {
	wanted := make(map[string]uint64)
	for _, arg := range args { // parse all arguments before changing anything
		name, number, _ := strings.Cut(arg, "=")
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil || name == "" {
			return cli.Usagef("%q is not NAME=REPLICAS", arg)
		}
		wanted[arg] = n
	}
	return verbs.Each(args, func(arg string) error {
		name, _, _ := strings.Cut(arg, "=")
		s, err := changeSpec(ctx, env, c, name, &api.UpdateServiceRequest{}, func(spec *api.ServiceSpec) error {
			return change.Replicas(spec, wanted[arg])
		})
		if err == nil {
			s, err = stopping.StartScaled(ctx, c, s)
		}
		if err != nil {
			return err
		}
		wait.ForScaling(env, s)
		if env.Printer().Format != "" {
			return command.PrintChanged(env, kinds.Service(), s)
		}
		return env.Printf("%s scaled to %d", cli.Clean(name), wanted[arg])
	})
}
