package stack

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/terminal/cli"
)

type rmOptions struct {
	keepHistory, detach, yes bool
	services                 []string // IDs of those whose tasks are waited for
}

func newRm(env *command.Env) *cobra.Command {
	o := &rmOptions{}
	cmd := &cobra.Command{
		Use:     "rm [flags] NAME…",
		Aliases: []string{"remove", "down"},
		Short:   "Remove stacks",
		Long: `Remove stacks with all their objects and releases. Each stack is removed in one transaction.
Cluster volumes are never removed, and neither are the secrets that they need.

Pass --keep-history if you may want the stack back. You can then restore it with "ctl stack rollback --to NUMBER", and a
new deployment returns to the nodes that have its local volumes. Without the history, a new deployment can start on other
nodes, with empty volumes. On a terminal, the command asks before it removes the history of a stack with such volumes.`,
		Args: usage.MinArgs(1),
		RunE: env.RunThen(func(ctx context.Context, c *client.Client, args []string) error {
			return o.removeAll(ctx, env, c, args)
		}, func(ctx context.Context, c *client.Client, _ []string) error { return o.wait(ctx, env, c) }),
	}
	cmd.Flags().BoolVar(&o.keepHistory, "keep-history", false,
		"keep the releases, the secrets and configs that they use, and the record of which nodes have the local volumes")
	cmd.Flags().BoolVarP(&o.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().BoolVarP(&o.detach, "detach", "d", true, "do not wait for the tasks to stop; --detach=false waits up to --timeout")
	return cmd
}

// removeAll removes stacks. If that loses the record of where their data is, it first asks a user at a terminal.
func (o *rmOptions) removeAll(ctx context.Context, env *command.Env, c *client.Client, names []string) error {
	var withData []string
	for _, name := range names {
		if !o.keepHistory && warnOfForgottenHomes(ctx, env, c, name) {
			withData = append(withData, name)
		}
	}

	// A script can inherit a terminal as its input, so the output must be a terminal too.
	isInteractive := env.Streams.InIsTerminal() && cli.IsTerminal(env.Streams.Out) && env.HumanOutput()
	if len(withData) > 0 && isInteractive && !o.yes {
		env.Notef("To let a new deployment return to this data, answer no, and add --keep-history.")
		answered, cancel, err := env.AskMidway(ctx, "Remove "+strings.Join(withData, ", ")+" with all releases?")
		defer cancel()
		if err != nil {
			return err
		}
		ctx = answered
	}

	return verbs.Each(names, func(name string) error {
		err := runRm(ctx, env, c, o, name)
		if err == nil && slices.Contains(withData, name) && !env.Quiet() {
			env.Notef("The volumes of %s are still on their nodes, but its releases are gone, "+
				"and with them the record of which nodes those are.", name)
		}
		return err
	})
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
