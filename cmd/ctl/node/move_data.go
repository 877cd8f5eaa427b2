package node

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/internal/model/kinds"
)

// moveData moves all slots whose home is one of some nodes, with their volumes. It comes before the drain, because a task whose move fails
// must be able to start again where it was.
func moveData(ctx context.Context, env *command.Env, c *client.Client, names []string) error {
	var nodeIDs []string
	for _, name := range names {
		n, err := command.ResolveOrSelf(ctx, c, kinds.Node(), name, api.NodeRole_WORKER)
		if err != nil {
			return err
		}
		nodeIDs = append(nodeIDs, n.GetID())
	}

	// All are planned first, so that no task is stopped for a drain that cannot succeed.
	calls := localvolume.Calls{Env: env, Client: c}
	requests, plans, err := planMoves(ctx, calls, nodeIDs)
	if err != nil {
		return err
	}
	ctx, cancel, err := env.Agree(ctx, localvolume.Question(plans...))
	defer cancel()
	if err != nil {
		return err
	}

	for _, r := range requests {
		planned, err := calls.Plan(ctx, r) // the moves before it have taken some room
		if err != nil {
			return err
		}
		calls.Note(planned)
		starting, err := calls.Move(ctx, r, planned)
		if err != nil {
			return err
		}

		// The next task may be a replica of this one, and the two must not be down at the same time.
		if err := rollout.UntilRunning(env.WithoutDefaultTimeout(ctx), env, c, starting); err != nil {
			return err
		}
	}
	return nil
}

// planMoves returns one move for each group of slots that share volumes.
func planMoves(
	ctx context.Context, calls localvolume.Calls, nodeIDs []string,
) (requests []*holdfast.MoveService, plans []*holdfast.MovePlan, _ error) {
	var slots, covered []*holdfast.HomeMove
	for _, id := range nodeIDs {
		data, err := dataOn(ctx, calls.Client, id)
		if err != nil {
			return nil, nil, err
		}
		slots = append(slots, data.Staying...)
	}

	for _, slot := range slots {
		if slices.ContainsFunc(covered, func(m *holdfast.HomeMove) bool { return m.ServiceID == slot.ServiceID && m.Slot == slot.Slot }) {
			continue
		}
		r := &holdfast.MoveService{ServiceID: slot.ServiceID, Slot: slot.Slot, AvoidNodeIDs: nodeIDs}
		plan, err := calls.Plan(ctx, r)
		if err != nil {
			return nil, nil, err
		}
		requests, plans, covered = append(requests, r), append(plans, plan), append(covered, plan.Moves...)
	}
	return requests, plans, nil
}
