package node

import (
	"context"
	"errors"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/engine"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
)

// noteBoundTasks names the tasks that cannot leave a node.
func noteBoundTasks(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), name)
	if err != nil {
		return err
	}
	bound, err := volumecheck.BoundTo(ctx, c, n)
	past.Warn(env, bound)
	return err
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
		Name:    localvolume.AskLeaveData,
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

	// The new node may have no task yet. It will need the image of one that waits for it.
	calls := localvolume.Calls{Env: env, Client: c}
	if len(data.Staying) > 0 {
		s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), data.Staying[0].ServiceID)
		if err != nil {
			return nil, err
		}
		calls.Image = s.Spec.Task.GetContainer()
	}

	nodes, err := calls.List(ctx, &holdfast.ListLocalVolumes{NodeIDs: []string{n.ID}})
	var found []string
	for _, node := range nodes {
		if node.Error != "" {
			return nil, errors.New(node.Error)
		}
		for _, v := range node.Volumes {
			if v.State != holdfast.ListedVolume_MISSING && slices.Contains(data.Volumes, v.Name) {
				found = append(found, v.Name)
			}
		}
	}
	return found, err
}

// noteWaiting says how to go on with the slots whose home is gone.
func noteWaiting(env *command.Env, slots []*holdfast.HomeMove) {
	for _, m := range slots {
		env.Notef("warning: task %s.%d waits for %s on that node; to continue without it, or with a copy on --node: ctl service home --accept %s",
			m.Service, m.Slot, localdata.Named(m.Volumes), display.ShellWord(m.Service))
	}
}
