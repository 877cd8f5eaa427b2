package node

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/engine"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/rpc/containers"
	"holdfast/internal/terminal/display"
)

// noteBoundTasks names the tasks that cannot leave some nodes, and reports whether there are any.
func noteBoundTasks(ctx context.Context, env *command.Env, c *client.Client, names []string) (hasAny bool, _ error) {
	for _, name := range names {
		n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), name)
		if err != nil { // the command itself reports the error
			continue
		}
		bound, err := volumecheck.BoundTo(ctx, c, n)
		if err != nil {
			return false, err
		}
		for _, line := range bound {
			env.Notef("warning: %s", line)
		}
		hasAny = hasAny || len(bound) > 0
	}
	return hasAny, nil
}

// dataOn returns the slots whose home is a node, in Staying, and its volumes.
func dataOn(ctx context.Context, c *client.Client, nodeID string) (*holdfast.PassHomesResponse, error) {
	return c.Homes().PassHomes(ctx, &holdfast.PassHomesRequest{FromNodeID: nodeID, DryRun: true})
}

// passHomes repeats a request until nothing more moves, since one call moves only so much. It returns what is left.
func passHomes(
	ctx context.Context, env *command.Env, c *client.Client, r *holdfast.PassHomesRequest,
) (left *holdfast.PassHomesResponse, _ error) {
	for {
		next, err := c.Homes().PassHomes(ctx, r)
		if err != nil || (left != nil && len(next.Moves) == 0 && slices.Equal(next.Volumes, left.Volumes)) {
			return next, err
		}
		volumecheck.NoteMoves(env, next.Moves)
		left = next
	}
}

// inheritData gives a new node the homes of a former one, as far as its engine has their volumes, and asks about the others. It reports
// whether slots are left whose home is the former node. local is the new node's engine if it runs on this machine, and otherwise nil.
func inheritData(
	ctx context.Context, env *command.Env, c *client.Client, local *engine.Engine, former, next *api.Node,
) (areLeft bool, _ error) {
	data, err := dataOn(ctx, c, former.ID)
	if err != nil || len(data.Staying)+len(data.Volumes) == 0 {
		return false, err
	}

	r := &holdfast.PassHomesRequest{FromNodeID: former.ID, ToNodeID: next.ID}
	if local != nil { // this needs no image for the relay, and no label that names the engine's socket
		r.Volumes, err = local.Volumes(ctx)
		r.Volumes = slices.DeleteFunc(r.Volumes, func(name string) bool { return !slices.Contains(data.Volumes, name) })
	} else {
		r.Volumes, err = findVolumes(ctx, env, c, next, data)
	}
	if err != nil {
		env.Notef("warning: cannot ask the new node for its volumes: %v", err)
	}
	data, err = passHomes(ctx, env, c, r)
	if err != nil || len(data.Staying) == 0 {
		return false, err
	}

	for _, m := range data.Staying {
		env.Notef("nothing shows that the new node has %s of task %s.%d", localdata.Named(m.Volumes), m.Service, m.Slot)
	}
	ctx, cancel, err := env.Agree(ctx, command.Question{
		Name:    volumecheck.AskLeaveData,
		Causes:  []string{"some tasks may start without their data"},
		IsShown: true,
		Prompt:  "Start these tasks on the new node, with whatever is there?",
	})
	defer cancel()
	if err != nil {
		return true, nil //nolint:nilerr // these tasks keep waiting, which the caller reports
	}

	r.All = true
	_, err = passHomes(ctx, env, c, r)
	return false, err
}

// findVolumes returns which of some volumes the engine of a node has.
func findVolumes(ctx context.Context, env *command.Env, c *client.Client, n *api.Node, data *holdfast.PassHomesResponse) ([]string, error) {
	if len(data.Volumes) == 0 {
		return nil, nil
	}
	lender, err := imageLender(ctx, c, n, data.Staying)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	find := &holdfast.ContainerBegin_FindVolumes{FindVolumes: &holdfast.FindVolumes{NodeID: n.ID, Names: data.Volumes}}
	notice := func(text string) { env.Notef("%s", text) }
	s, err := containers.Open(ctx, c.Containers(), &holdfast.ContainerBegin{TaskID: lender.ID, Operation: find}, notice)
	if err != nil {
		return nil, err
	}

	var found strings.Builder
	_, err = s.Wait(&found, io.Discard)
	return strings.Fields(found.String()), err
}

// imageLender returns a task whose image a relay on a node can use: one that runs there, or else one that is about to.
func imageLender(ctx context.Context, c *client.Client, n *api.Node, slots []*holdfast.HomeMove) (*api.Task, error) {
	tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{NodeIDs: []string{n.ID}})
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return !task.Running(t) })
	for i := 0; i < len(slots) && len(tasks) == 0 && err == nil; i++ {
		tasks, err = command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{ServiceIDs: []string{slots[i].ServiceID}})
	}

	switch {
	case err != nil:
		return nil, err
	case len(tasks) == 0:
		return nil, errors.New("no task has an image in which the relay could run there")
	}
	return tasks[0], nil
}

// noteWaiting says how to go on with the slots whose home is gone.
func noteWaiting(env *command.Env, slots []*holdfast.HomeMove) {
	for _, m := range slots {
		env.Notef("warning: task %s.%d waits for %s on that node; to continue without it, or with a copy on --node: ctl service home --accept %s",
			m.Service, m.Slot, localdata.Named(m.Volumes), display.ShellWord(m.Service))
	}
}
