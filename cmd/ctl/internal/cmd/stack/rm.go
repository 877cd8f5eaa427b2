package stack

import (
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
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli"
	"holdfast/internal/model/orchestration/task"
)

type rmOptions struct {
	keepHistory, detach bool
	services            []string // IDs of those whose tasks are waited for
}

func newRm(env *command.Env) *cobra.Command {
	o := &rmOptions{}
	cmd := &cobra.Command{
		Use:     "rm [flags] NAME…",
		Aliases: []string{"remove", "down"},
		Short:   "Remove stacks",
		Long: `Remove stacks with all their objects and releases. Each stack is removed in one transaction.
Cluster volumes are never removed, and neither are the secrets that they need.

Pass --keep-history if you may want the stack back. You can then restore it with "ctl stack rollback --to NUMBER".
Local volumes stay on their nodes in any case, and a new deployment returns to them.`,
		Args: usage.MinArgs(1),
		RunE: env.RunThen(func(ctx context.Context, c *client.Client, args []string) error {
			return verbs.Each(args, func(name string) error { return runRm(ctx, env, c, o, name) })
		}, func(ctx context.Context, c *client.Client, _ []string) error { return o.wait(ctx, env, c) }),
	}
	cmd.Flags().BoolVar(&o.keepHistory, "keep-history", false, "keep the releases, and the secrets and configs that they use")
	cmd.Flags().BoolP("yes", "y", false, "has no effect, since the command does not ask")
	cmd.Flags().BoolVarP(&o.detach, "detach", "d", true, "do not wait for the tasks to stop; --detach=false waits up to --timeout")
	return cmd
}

func runRm(ctx context.Context, env *command.Env, c *client.Client, o *rmOptions, name string) error {
	r, err := c.Stacks().Remove(ctx, &holdfast.RemoveStackRequest{Name: name, KeepHistory: o.keepHistory})
	if err != nil {
		return err
	}
	for _, change := range r.Changes {
		if !o.detach && change.Kind == holdfast.Kind_KIND_SERVICE {
			o.services = append(o.services, change.ID)
		}
	}
	defer noteKeptVolumes(ctx, env, c, name)
	if p := env.Printer(); p.Format == cli.JSON {
		return p.JSON(r)
	}
	if err := printChanges(env, r.Changes); err != nil || !env.HumanOutput() {
		return err
	}

	defer env.Donef("Removed stack %s.", name)
	if env.OnlyConfirms() {
		return nil
	}
	return env.Printf("revision %d", r.Revision)
}

// wait returns when no task of the removed services may run any more.
func (o *rmOptions) wait(ctx context.Context, env *command.Env, c *client.Client) error {
	const interval = 200 * time.Millisecond
	if env.Timeout() > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, env.Timeout())
		defer cancel()
	}
	runs := func(t *api.Task) bool { return t.NodeID != "" && !task.Ended(t) }
	for ids := range slices.Chunk(o.services, servicesPage) {
		for {
			tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{ServiceIDs: ids})
			if err != nil {
				return fmt.Errorf("the stack was removed, but its tasks may still run: %w", err)
			}
			if !slices.ContainsFunc(tasks, runs) {
				break
			}
			select {
			case <-time.After(interval):
			case <-ctx.Done(): // the next call reports it
			}
		}
	}
	return nil
}
