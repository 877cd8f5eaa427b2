package node

import (
	"context"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/model/kinds"
	"holdfast/internal/terminal/cli"
	"holdfast/internal/terminal/duration"
)

type drainOptions struct {
	detach, wait       bool
	force, hasDeadline bool
	deadline           time.Duration
}

func newDrain(env *command.Env) *cobra.Command {
	o := &drainOptions{}
	var ids []string
	cmd := &cobra.Command{
		Use:   "drain [flags] HOSTNAME|ID…",
		Short: "Move all tasks off nodes, and wait until the nodes are empty",
		Long: `Move all tasks off nodes, for example before maintenance, and wait until the nodes are empty.

A task stops only when another node is ready to take over. Services with --update-order start-first keep their full
capacity during the drain. For other services, --update-parallelism sets how many tasks are replaced at a time.
Tasks of global services stop without being replaced. The command also waits until all cluster volumes are detached.

Local volumes stay on their nodes. If a task would leave such a volume, the command warns, and asks on a terminal.

If there is no progress for twice the --timeout, the command reports what is blocking the tasks, and fails. While an
engine is working on a task, the limit is 10 times the --timeout. The nodes stay drained even if the command fails.

A task that cannot be placed on another node keeps running, unless --deadline or --force stops it. If a node is
already draining, the command replaces its deadline. Without --deadline or --force, the drain has no deadline.`,
		Example: "  ctl node drain worker-1\n  ctl node drain --deadline 5m worker-1\n  ctl node activate worker-1",
		Args:    usage.MinArgs(1),
	}
	fs := cmd.Flags()
	fs.BoolVarP(&o.detach, "detach", "d", false, "do not wait until the nodes are empty")
	fs.BoolVar(&o.wait, "wait", true, "wait until the nodes are empty")
	duration.Var(fs, &o.deadline, "deadline", 0, "stop the remaining tasks after this time, even if they cannot be placed on another node")
	fs.BoolVar(&o.force, "force", false, "stop all tasks now, like --deadline 0")
	cmd.RunE = env.RunThen(func(ctx context.Context, c *client.Client, args []string) (err error) {
		ids, err = setAvailability(ctx, env, c, o.edit(), args, "Draining %s.")
		return err
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		if o.detach || !o.wait || len(ids) == 0 {
			return nil
		}
		return rollout.UntilEmpty(ctx, env, c, ids)
	})
	fs.BoolP("yes", "y", false, "do not ask for confirmation before tasks leave their local volumes")
	confirmDepartures(env, cmd, func() (edit, error) {
		o.hasDeadline = fs.Changed("deadline")
		return edit{availability: new(api.NodeSpec_DRAIN)}, o.check()
	})
	return cmd
}

func (o *drainOptions) check() error {
	switch {
	case o.force && o.hasDeadline:
		return cli.Usagef("--force and --deadline cannot be used together")
	case o.deadline < 0:
		return cli.Usagef("--deadline: %v is negative", o.deadline)
	}
	return nil
}

// edit returns the change that drains a node.
func (o *drainOptions) edit() edit {
	e := edit{availability: new(api.NodeSpec_DRAIN), drain: &api.Drain{}}
	if o.force || o.hasDeadline {
		e.drain.Deadline = types.DurationProto(o.deadline)
	}
	return e
}

// limited reports whether a drain stops tasks that no other node has taken over.
func limited(d *api.Drain) bool { return d.GetDeadline() != nil || d.GetEvict() }

func newActivate(env *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "activate HOSTNAME|ID…",
		Short: "Make nodes available for tasks again",
		Long: `Make drained or paused nodes available for tasks again. Running tasks are not moved. To move some of them to the
activated nodes, run "ctl service rebalance NAME…".`,
		Example: "  ctl node activate worker-1",
		Args:    usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			_, err := setAvailability(ctx, env, c, edit{availability: new(api.NodeSpec_ACTIVE)}, args, "Activated %s.")
			return err
		}),
	}
}

// setAvailability changes the nodes one by one, and continues after an error. It returns the IDs of those that it has changed.
func setAvailability(
	ctx context.Context, env *command.Env, c *client.Client, e edit, args []string, sentence string,
) (ids []string, err error) {
	err = verbs.Each(args, func(arg string) error {
		n, err := setOne(ctx, c, arg, e)
		if err != nil {
			return err
		}
		ids = append(ids, n.ID)
		return command.PrintDone(env, kinds.Node(), n, sentence)
	})
	return ids, err
}
