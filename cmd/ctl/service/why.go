package service

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/rollout"
	"holdfast/cmd/ctl/internal/usage"
	"holdfast/internal/cli"
	"holdfast/internal/verdict"
)

func newWhy(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:     "why [flags] NAME|ID",
		Short:   "Explain why a service is not running as specified",
		Example: "  ctl service why web",
		Args:    usage.ExactArgs(1),
		RunE:    env.Run(func(ctx context.Context, c *client.Client, args []string) error { return runWhy(ctx, env, c, args[0]) }),
	})
}

func runWhy(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	s, tasks, err := tasksOf(ctx, c, name)
	if err != nil {
		return err
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}
	lines, err := rollout.Why(ctx, c, s, tasks, nodes)
	if err != nil {
		return err
	}
	state := fmt.Sprintf("%s: %s", s.Spec.Annotations.Name, verdict.Of(s, tasks, nodes))
	for _, line := range append([]string{state}, lines...) {
		if err := env.Printf("%s", cli.Clean(line)); err != nil {
			return err
		}
	}
	return nil
}
