package service

import (
	"context"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/task"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
)

func newPs(env *command.Env) *cobra.Command {
	return task.Ps(env, &cobra.Command{
		Use:     "ps [flags] NAME|ID…",
		Short:   "List the tasks of services",
		Example: "  ctl service ps web",
		Args:    usage.MinArgs(1),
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
