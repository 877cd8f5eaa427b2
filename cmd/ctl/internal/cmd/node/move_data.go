package node

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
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
	question := localvolume.Question(plans...)
	for _, id := range nodeIDs {
		staying, err := unmovedData(ctx, c, id, plans)
		if err != nil {
			return err
		}
		question.Causes = append(question.Causes, staying...)
	}
	question.WayOut = "to copy a volume yourself, use ctl volume save and ctl volume load"
	ctx, cancel, err := env.Agree(ctx, question)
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
		moved, err := calls.Move(ctx, r, planned)
		if err != nil {
			return err
		}

		// The next task may be a replica of this one, and the two must not be down at the same time.
		if err := moved.Conclude(rollout.UntilRunning(env.WithoutDefaultTimeout(ctx), env, c, moved.Starting)); err != nil {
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

// unmovedData describes the data on a node that belongs to no slot with a home, and that no move takes along. The user may be about to
// discard the machine.
func unmovedData(ctx context.Context, c *client.Client, nodeID string, plans []*holdfast.MovePlan) (lines []string, _ error) {
	onNode := holdfast.Selector{NodeIDs: []string{nodeID}}
	records, err := command.FindAs[*api.LocalVolume](ctx, c, kinds.LocalVolume(), onNode)
	if err != nil {
		return nil, err
	}
	plans = slices.DeleteFunc(slices.Clone(plans), func(p *holdfast.MovePlan) bool { return p.FromNodeID != nodeID })
	for _, v := range records {
		moves := slices.ContainsFunc(plans, func(p *holdfast.MovePlan) bool { return slices.Contains(p.Volumes, v.Annotations.Name) })
		if !moves && hasData(v) {
			lines = append(lines, fmt.Sprintf("the volume %s stays on node %s, because only a global service uses it, or none",
				v.Annotations.Name, kinds.NodeOfCopy(v)))
		}
	}

	tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), onNode)
	for _, t := range tasks {
		isPlanned := slices.ContainsFunc(plans, func(p *holdfast.MovePlan) bool {
			return slices.ContainsFunc(p.Moves, func(m *holdfast.HomeMove) bool { return m.ServiceID == t.ServiceID && m.Slot == t.Slot })
		})
		if task.Live(t) && t.Slot != 0 && !isPlanned { // the task of a global service does not start elsewhere
			lines = append(lines, unnamedData(t)...)
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines), err
}

// unnamedData describes the bind mounts and the anonymous volumes to which a task can write.
func unnamedData(t *api.Task) (lines []string) {
	for _, m := range t.Spec.GetContainer().GetMounts() {
		isAnonymous := m.GetType() == api.Mount_VOLUME && m.Source == ""
		if (isAnonymous || m.GetType() == api.Mount_BIND) && !m.GetReadonly() {
			lines = append(lines, fmt.Sprintf("the files in %s of task %s.%d are not copied", m.GetTarget(), t.ServiceAnnotations.Name, t.Slot))
		}
	}
	return lines
}

// hasData reports whether a record is that of a current copy which was written.
func hasData(v *api.LocalVolume) bool { return len(v.Writers) > 0 && !v.Earlier && !v.Incomplete }
