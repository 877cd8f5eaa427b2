package stack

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

// servicesPage is the number of services in one request for tasks.
const servicesPage = 1000

func newPs(env *command.Env) *cobra.Command {
	return task.Ps(env, &cobra.Command{
		Use:   "ps [flags] NAME",
		Short: "List the tasks of a stack",
		Args:  usage.ExactArgs(1),
	}, findTasks)
}

func findTasks(ctx context.Context, c *client.Client, args []string) ([]kinds.Object, error) {
	services, err := servicesOf(ctx, c, args[0])
	if err != nil {
		return nil, err
	}
	var tasks []kinds.Object
	names := map[string]string{}
	for some := range slices.Chunk(services, servicesPage) {
		var ids []string
		for _, s := range some {
			ids = append(ids, s.GetID())
			names[s.GetID()] = s.Annotated().Name
		}
		found, err := client.Collect(command.Find(ctx, c, kinds.Task(), &holdfast.ListRequest{Selector: holdfast.Selector{ServiceIDs: ids}}))
		if err != nil {
			return nil, err
		}
		tasks = append(tasks, found...)
	}
	// Sort by service name and slot.
	slices.SortStableFunc(tasks, func(x, y kinds.Object) int {
		a, b := x.(*api.Task), y.(*api.Task) //nolint:errcheck // Find has checked the kind
		return cmp.Or(cmp.Compare(names[a.ServiceID], names[b.ServiceID]), cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.ID, b.ID))
	})
	return tasks, nil
}
