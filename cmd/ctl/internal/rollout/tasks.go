package rollout

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
)

// TasksOf returns the tasks that match a selector, in the order that progress.Explain needs.
func TasksOf(ctx context.Context, c *client.Client, selector holdfast.Selector) ([]*api.Task, error) {
	var tasks []*api.Task
	for o, err := range command.Find(ctx, c, kinds.Task(), &holdfast.ListRequest{Selector: selector}) {
		if err != nil {
			return nil, err
		}
		tasks = append(tasks, o.(*api.Task)) //nolint:errcheck // Find has checked the kind
	}
	task.Sort(tasks)
	return tasks, nil
}
