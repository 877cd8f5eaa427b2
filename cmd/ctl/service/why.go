package service

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/orchestration/verdict"
	"holdfast/internal/terminal/cli"
)

func newWhy(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:   "why [flags] NAME|ID",
		Short: "Explain why a service is not running as specified",
		Long: `Explain why a service is not running as specified. The first line shows the state of the service. Each reason is
then listed once, with the number of affected tasks.

A task counts as running if its engine has reported that, and its node is not down. Tasks that are still stopping are
included, so a service may have more running tasks than replicas during an update.`,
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
	return PrintWhy(ctx, env, c, s, tasks, nodes, "")
}

// PrintWhy prints the state of a service, and below it the reasons for that, each after an indent.
func PrintWhy(
	ctx context.Context, env *command.Env, c *client.Client, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, indent string,
) error {
	lines, err := rollout.Why(ctx, c, s, tasks, nodes)
	if err == nil {
		err = env.Printf("%s: %s", cli.Clean(s.Spec.Annotations.Name), verdict.Of(s, tasks, nodes, time.Now()))
	}
	for _, line := range lines {
		if err == nil {
			err = env.Printf("%s%s", indent, cli.Clean(line))
		}
	}
	return err
}
