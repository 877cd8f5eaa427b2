package node

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/task"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/internal/model/kinds"
)

func newPs(env *command.Env) *cobra.Command {
	return task.Ps(env, &cobra.Command{
		Use:     "ps [flags] [HOSTNAME|ID…]",
		Short:   "List the tasks on nodes",
		Long:    "List the tasks on the given nodes, or on all nodes.",
		Example: "  ctl node ps worker-1",
		Args:    usage.MinArgs(0),
	}, findTasks)
}

func findTasks(ctx context.Context, c *client.Client, args []string) ([]kinds.Object, error) {
	var ids []string
	for _, arg := range args {
		n, err := command.ResolveOrSelf(ctx, c, kinds.Node(), arg, api.NodeRole_WORKER)
		if err != nil {
			return nil, err
		}
		ids = append(ids, n.GetID())
	}
	tasks, err := client.Collect(command.Find(ctx, c, kinds.Task(), &holdfast.ListRequest{Selector: holdfast.Selector{NodeIDs: ids}}))
	if err != nil {
		return nil, err
	}
	tasks = slices.DeleteFunc(tasks, func(o kinds.Object) bool { return o.(*api.Task).NodeID == "" }) //nolint:errcheck // Find has checked the kind
	slices.SortStableFunc(tasks, func(x, y kinds.Object) int {
		a, b := x.(*api.Task), y.(*api.Task) //nolint:errcheck // Find has checked the kind
		return cmp.Or(cmp.Compare(a.NodeID, b.NodeID), cmp.Compare(a.ServiceAnnotations.Name, b.ServiceAnnotations.Name), cmp.Compare(a.Slot, b.Slot),
			cmp.Compare(b.Meta.CreatedVersion.Index, a.Meta.CreatedVersion.Index))
	})
	return tasks, nil
}
