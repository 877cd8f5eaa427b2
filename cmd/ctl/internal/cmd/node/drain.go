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
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/cli"
	"holdfast/internal/cli/duration"
	"holdfast/internal/model/kinds"
)

type drainOptions struct {
	detach, wait       bool
	force, hasDeadline bool
	moveData           bool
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

A task cannot leave the node that has its local volumes. The command names such tasks, and asks whether to stop them
until the node is active again. --yes does that, and --deadline and --force stop them together with all others.

--move-data first moves each such task with its volumes, as "ctl service move" does, to the eligible node with the fewest
tasks. That includes jobs and stopped services. If a move fails, the nodes are not drained. The command asks first if data
would stay behind: bind mounts, anonymous volumes, and the volumes of global and removed services.

If there is no progress for twice the --timeout, the command reports what is blocking the tasks, and fails. While an
engine is working on a task, the limit is 10 times the --timeout. The nodes stay drained even if the command fails.

A task that cannot be placed on another node keeps running, unless --deadline or --force stops it. If a node is
already draining, the command replaces its deadline. Without --deadline or --force, the drain has no deadline.`,
		Example: "  ctl node drain worker-1\n  ctl node drain --deadline 5m worker-1\n  ctl node drain --move-data worker-1\n" +
			"  ctl node activate worker-1",
		Args: cobra.MatchAll(usage.MinArgs(1), func(cmd *cobra.Command, _ []string) error {
			o.hasDeadline = cmd.Flags().Changed("deadline")
			return o.check()
		}),
	}
	fs := cmd.Flags()
	fs.BoolVarP(&o.detach, "detach", "d", false, "do not wait until the nodes are empty")
	fs.BoolVar(&o.wait, "wait", true, "wait until the nodes are empty")
	duration.Var(fs, &o.deadline, "deadline", 0, "stop the remaining tasks after this time, even if they cannot be placed on another node")
	fs.BoolVar(&o.force, "force", false, "stop all tasks now, like --deadline 0")
	fs.BoolVar(&o.moveData, "move-data", false, "first move the tasks that have local volumes, with their data")
	cmd.RunE = env.RunThen(func(ctx context.Context, c *client.Client, args []string) (err error) {
		if o.moveData {
			if err := moveData(ctx, env, c, args); err != nil {
				return err
			}
			var cancel context.CancelFunc
			ctx, cancel = env.RestartTimeout(ctx)
			defer cancel()
		}
		ids, err = o.begin(ctx, env, c, args)
		return err
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		if o.detach || !o.wait || len(ids) == 0 {
			return nil
		}
		return rollout.UntilEmpty(ctx, env, c, ids)
	})
	env.AddYes(fs, volumecheck.AskStop, localvolume.AskLeaveData)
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

// begin drains some nodes, and returns the IDs of those that it has changed.
func (o *drainOptions) begin(ctx context.Context, env *command.Env, c *client.Client, names []string) ([]string, error) {
	var nodes []*api.Node
	for _, name := range names {
		if n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), name); err == nil { // setAvailability reports the error
			nodes = append(nodes, n)
		}
	}

	e := o.edit()
	planned, err := change.PlanDrain(ctx, c, nodes, e.drain)
	if err != nil {
		return nil, err
	}
	e.drain = planned.Drain
	past.Warn(env, planned.Warnings)

	ctx, cancel, err := env.Agree(ctx, planned.Question)
	defer cancel()
	if err != nil {
		return nil, err
	}
	return setAvailability(ctx, env, c, e, names, "Draining %s.")
}

// edit returns the change that drains a node.
func (o *drainOptions) edit() edit {
	e := edit{availability: new(api.NodeSpec_DRAIN), drain: &api.Drain{}}
	if o.force || o.hasDeadline {
		e.drain.Deadline = types.DurationProto(o.deadline)
	}
	return e
}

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
