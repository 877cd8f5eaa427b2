package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/rollout"
	"holdfast/cmd/ctl/task"
	"holdfast/internal/cli"
	"holdfast/internal/kinds"
	"holdfast/internal/progress"
)

func newPs(env *command.Env) *cobra.Command {
	return task.Ps(env, &cobra.Command{
		Use:     "ps [flags] NAME|ID…",
		Short:   "List the tasks of services",
		Example: "  ctl service ps web",
		Args:    command.MinArgs(1),
	}, findTasks)
}

// tasksOf returns a service and its tasks, by slot, the newest first.
func tasksOf(ctx context.Context, c *client.Client, name string) (*api.Service, []*api.Task, error) {
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
	if err != nil {
		return nil, nil, err
	}
	tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{ServiceIDs: []string{s.ID}})
	return s, tasks, err
}

func findTasks(ctx context.Context, c *client.Client, names []string) (all []kinds.Object, err error) {
	for _, name := range names {
		_, tasks, err := tasksOf(ctx, c, name)
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			all = append(all, t)
		}
	}
	return all, nil
}

func newWhy(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:     "why [flags] NAME|ID",
		Short:   "Show why a service does not run as it should",
		Example: "  ctl service why web",
		Args:    command.ExactArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			s, tasks, err := tasksOf(ctx, c, args[0])
			if err != nil {
				return err
			}
			for _, line := range progress.Explain(s, tasks) {
				if err := env.Printf("%s", cli.Clean(line)); err != nil {
					return err
				}
			}
			return nil
		}),
	})
}
