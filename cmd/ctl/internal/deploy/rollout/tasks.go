package rollout

import (
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// TasksOf returns the tasks that match a selector, in the order that progress.Explain needs.
func TasksOf(ctx context.Context, c *client.Client, selector holdfast.Selector) ([]*api.Task, error) {
	tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), selector)
	task.Sort(tasks)
	return tasks, err
}
