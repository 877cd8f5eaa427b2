package stack

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/cmd/service"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/errkind"
)

func newLogs(env *command.Env) *cobra.Command {
	return service.Logs(env, findLogs, &cobra.Command{
		Use:   "logs [flags] NAME",
		Short: "Show the logs of all services of a stack",
		Long: `Show the logs of all services of a stack, as "ctl service logs" does for one service. With --follow, the command does
not show services that are added to the stack later.`,
		Example: "  ctl stack logs --since 10m shop",
		Args:    usage.ExactArgs(1),
	})
}

// findLogs implements service.LogFinder.
func findLogs(ctx context.Context, c *client.Client, name string) (_ *api.LogSelector, digits int, _ error) {
	services, err := servicesOf(ctx, c, name)
	if err == nil && len(services) == 0 {
		err = errkind.New(errkind.NotFound, "has no services").On("stack", name)
	}
	selector := &api.LogSelector{}
	for _, o := range services {
		s, _ := o.(*api.Service)
		selector.ServiceIDs, digits = append(selector.ServiceIDs, s.ID), max(digits, len(fmt.Sprint(s.Spec.GetReplicated().GetReplicas())))
	}
	return selector, digits, err
}
