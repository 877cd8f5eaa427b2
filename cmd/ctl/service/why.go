package service

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/orchestration/servicestate"
	"holdfast/internal/terminal/cli"
)

func newWhy(env *command.Env) *cobra.Command {
	var asksEngine bool
	run := func(ctx context.Context, c *client.Client, args []string) error {
		return runWhy(ctx, env, c, args[0], asksEngine)
	}

	cmd := env.WithLocal(&cobra.Command{
		Use:   "why [flags] NAME|ID",
		Short: "Explain why a service is not running as specified",
		Long: `Explain why a service is not running as specified. The first line shows the state of the service. Each reason is
then listed once, with the number of affected tasks.

A task counts as running if its engine has reported that, and its node is not down. Tasks that are still stopping are
included, so a service may have more running tasks than replicas during an update.

If a task has failed, the end of its log follows. Only its engine knows whether it ran out of memory, and what its
health check printed. --ask-engine asks about up to 3 tasks, through the relay of "ctl service exec", and with that
command's limits. It gives up after 90 seconds, or earlier if you set --timeout.`,
		Example: "  ctl service why web\n  ctl service why --ask-engine web",
		Args:    usage.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if asksEngine { // a relay may wait for a registry for as long as the default of --timeout
				return env.RunLong(run)(cmd, args)
			}
			return env.Run(run)(cmd, args)
		},
	})
	cmd.Flags().BoolVar(&asksEngine, "ask-engine", false, "ask the engines why tasks were killed or are unhealthy (admins only)")
	return cmd
}

func runWhy(ctx context.Context, env *command.Env, c *client.Client, name string, asksEngine bool) error {
	if asksEngine {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, diagnosis.Patience)
		defer cancel()
	}

	s, tasks, err := tasksOf(ctx, c, name)
	if err != nil {
		return err
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}

	if err := PrintWhy(ctx, env, c, s, tasks, nodes, ""); err != nil {
		return err
	}
	if asksEngine {
		return askEngines(ctx, env, c, s, tasks, nodes)
	}
	return PrintLines(env, "", Clues(ctx, c, s, tasks, nodes))
}

// PrintWhy prints the state of a service, and below it the reasons for that, each after an indent.
func PrintWhy(
	ctx context.Context, env *command.Env, c *client.Client, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, indent string,
) error {
	lines, err := rollout.Why(ctx, c, s, tasks, nodes)
	if err != nil {
		return err
	}
	if err := env.Printf("%s: %s", cli.Clean(s.Spec.Annotations.Name), servicestate.Of(s, tasks, nodes, time.Now())); err != nil {
		return err
	}
	return PrintLines(env, indent, lines)
}

// PrintLines prints the lines of an explanation. It escapes control characters, because the lines may come from a container.
func PrintLines(env *command.Env, indent string, lines []string) error {
	for _, line := range lines {
		if err := env.Printf("%s%s", indent, cli.Clean(line)); err != nil {
			return err
		}
	}
	return nil
}
