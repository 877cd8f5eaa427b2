package stack

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/service"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/terminal/cli"
)

func newWhy(env *command.Env) *cobra.Command {
	return env.WithLocal(&cobra.Command{
		Use:     "why [flags] NAME",
		Short:   "Explain the state of a stack's release and of its services",
		Example: "  ctl stack why shop",
		Args:    usage.ExactArgs(1),
		RunE:    env.Run(func(ctx context.Context, c *client.Client, args []string) error { return runWhy(ctx, env, c, args[0]) }),
	})
}

func runWhy(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	services, err := servicesOf(ctx, c, name)
	if err != nil {
		return err
	}
	if err := explainRelease(ctx, env, c, name); err != nil {
		return err
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}
	slices.SortFunc(services, func(a, b kinds.Object) int { return cmp.Compare(a.Annotated().Name, b.Annotated().Name) })

	// Logs that do not arrive must not use up the time that the other services need.
	forClues, cancel := context.WithTimeout(ctx, cmp.Or(env.Timeout()/3, time.Minute))
	defer cancel()

	for _, o := range services {
		s, _ := o.(*api.Service)
		tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{ServiceIDs: []string{s.ID}})
		if err == nil {
			err = service.PrintWhy(ctx, env, c, s, tasks, nodes, "  ")
		}
		if err == nil {
			err = service.PrintLines(env, "  ", service.Clues(forClues, c, s, tasks, nodes))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// explainRelease prints the status of a stack's newest release. If that is a rollback, the failure before it is what the user looks for.
func explainRelease(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	history, err := c.Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: name})
	if err != nil && !errkind.Is(err, errkind.NotFound) { // a stack need not have releases
		return err
	}
	all := history.GetReleases()
	shown := all[max(0, len(all)-1):]
	if n := len(all); n > 1 && all[n-1].RollbackOf != 0 && hasFailed(all[n-2]) {
		shown = all[n-2:]
	}
	for _, r := range shown {
		text := releaseStatus(r)
		if r.RollbackOf != 0 {
			text += fmt.Sprintf(", as a rollback to release %d", r.RollbackOf)
		}
		if hasFailed(r) {
			text += ": " + r.Failure
		}
		if err := env.Printf("release %d: %s", r.Number, cli.Clean(text)); err != nil {
			return err
		}
	}
	return nil
}
