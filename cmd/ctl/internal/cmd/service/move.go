package service

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
)

type moveOptions struct {
	request holdfast.MoveService
	image   *api.ContainerSpec
	wait    rollout.Wait
	moved   *localvolume.Moved // nil until the data has moved
}

func newMove(env *command.Env) *cobra.Command {
	o := &moveOptions{}
	cmd := &cobra.Command{
		Use:   "move [flags] SERVICE[.SLOT]",
		Short: "Move a task to another node, with its local volumes",
		Long: `Move a task to another node, with its local volumes. The command checks the constraints, the reservations, the image, the
bind mounts and the free disk space. It then stops the task, copies and verifies the volumes, and waits until the task
runs on the new node.

All tasks that use those volumes move too. A running job is never stopped. Bind mounts are not copied, so the command
asks first if a task can write to one. Anonymous volumes and caches start empty.

The old node keeps its volumes as earlier copies. If the copy fails or is interrupted, the task starts there again by
itself. If the task fails on the new node, the command prints the way back. A move never overwrites data on the new node,
except what an interrupted move has left.

` + localvolume.Needs,
		Example: `  ctl service move db --to worker-2
  ctl service move db.2 --to worker-2
  ctl service move db --to b --constraint-rm node.hostname==a --constraint-add node.hostname==b`,
		Args: cobra.MatchAll(usage.ExactArgs(1), func(*cobra.Command, []string) error {
			if o.request.Node == "" {
				return &cli.UsageError{Msg: "--to is missing", Hint: "name the new node, as in: ctl service move db --to worker-2"}
			}
			return nil
		}),
	}
	moveAndWait := o.wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error { return o.run(ctx, env, c, args[0]) })
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := moveAndWait(cmd, args)
		if o.moved == nil {
			return err
		}
		return o.moved.Conclude(err)
	}

	fs := cmd.Flags()
	fs.StringVar(&o.request.Node, "to", "", "the `NODE` that becomes the task's home")
	fs.StringArrayVar(&o.request.AddConstraints, "constraint-add", nil, "add a placement `CONSTRAINT` to the service in the same step")
	fs.StringArrayVar(&o.request.RemoveConstraints, "constraint-rm", nil, "remove a placement `CONSTRAINT` from the service in the same step")
	fs.BoolVar(&o.request.DryRun, "dry-run", false, "only show what would move; this does not ask the nodes")
	o.image = localvolume.AddImageFlag(fs)
	env.AddYes(fs, localvolume.AskLeaveData)
	o.wait.AddFlag(fs)
	return cmd
}

func (o *moveOptions) run(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	s, slot, err := resolveSlot(ctx, c, name)
	if err != nil {
		return err
	}
	to, err := command.ResolveOrSelf(ctx, c, kinds.Node(), o.request.Node, api.NodeRole_WORKER)
	if err != nil {
		return err
	}
	r, calls := &o.request, localvolume.Calls{Env: env, Client: c, Image: o.image}
	r.ServiceID, r.Slot, r.Node = s.ID, slot, to.GetID()

	planned, err := calls.Plan(ctx, r)
	if err != nil {
		return err
	}
	calls.Note(planned)
	switch {
	case len(planned.Moves) == 0:
		env.Donef("nothing to move: the task's home is node %s already", kinds.Node().Name(to))
		return command.PrintChanged(env, kinds.Service(), s)
	case r.DryRun:
		env.Warn(localvolume.Question(planned))
		return nil
	}

	ctx, cancel, err := env.Agree(ctx, localvolume.Question(planned))
	defer cancel()
	if err != nil {
		return err
	}
	o.moved, err = calls.Move(ctx, r, planned)
	if err != nil {
		return err
	}
	for _, id := range o.moved.Starting {
		o.wait.For(id)
	}
	return command.PrintChanged(env, kinds.Service(), s)
}

// resolveSlot returns the service and the slot of SERVICE[.SLOT]. The slot is 0 if there is none. A name can have a dot, too.
func resolveSlot(ctx context.Context, c *client.Client, name string) (s *api.Service, slot uint64, _ error) {
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
	dot := strings.LastIndexByte(name, '.')
	slot, _ = strconv.ParseUint(name[dot+1:], 10, 64) // 0 is no slot
	if !errkind.Is(err, errkind.NotFound) || dot <= 0 || slot == 0 {
		return s, 0, err
	}

	s, err = command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name[:dot])
	return s, slot, err
}
