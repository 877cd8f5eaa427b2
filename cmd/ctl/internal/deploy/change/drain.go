package change

import (
	"context"
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/specwarn"
	"holdfast/internal/model/orchestration/task"
)

// DrainPlan is what a user must know before some nodes are drained.
type DrainPlan struct {
	Drain    *api.Drain // for SetDrain, once the user has agreed to Question
	Warnings []string   // about the tasks that will not leave
	Question command.Question
}

// PlanDrain completes the settings of a drain, and finds the tasks that it cannot move.
func PlanDrain(ctx context.Context, c *client.Client, nodes []*api.Node, asked *api.Drain) (DrainPlan, error) {
	p := DrainPlan{Drain: asked.Copy()}
	for _, n := range nodes {
		bound, err := volumecheck.BoundTo(ctx, c, n)
		if err != nil {
			return p, err
		}
		p.Warnings = append(p.Warnings, bound...)
	}
	if asked.Deadline != nil { // it stops whatever is left
		return p, nil
	}

	p.Drain.StopBoundTasks = len(p.Warnings) > 0
	p.Question = command.Question{
		Name:    volumecheck.AskStop,
		Causes:  command.CauseIf(p.Drain.StopBoundTasks, "some tasks cannot leave their data, and stop until their node is active again"),
		IsShown: true,
		WayOut:  "to take their data along instead, add --move-data",
		Prompt:  "Stop these tasks until their node is active again?",
	}

	stuck, err := stuckServices(ctx, c, nodes)
	p.Warnings = append(p.Warnings, stuck...)
	return p, err
}

// SetDrain gives a node the settings of a drain. Repeating a plain drain changes nothing.
func SetDrain(spec *api.NodeSpec, d *api.Drain) {
	if isLimited(d) || isLimited(spec.Drain) || spec.Drain == nil {
		spec.Drain = d
	}
}

// isLimited reports whether a drain stops tasks that no other node has taken over.
func isLimited(d *api.Drain) bool {
	return d.GetDeadline() != nil || d.GetEvict() || d.GetStopBoundTasks()
}

// stuckServices describes the services whose running tasks would find no other node, and so would keep a drain from finishing.
func stuckServices(ctx context.Context, c *client.Client, drained []*api.Node) (stuck []string, _ error) {
	var nodeIDs, serviceIDs []string
	for _, n := range drained {
		if n.Status.State == api.NodeStatus_READY {
			nodeIDs = append(nodeIDs, n.ID)
		}
	}
	if len(nodeIDs) == 0 { // an empty selector would select all tasks
		return nil, nil
	}

	running := []api.TaskState{api.TaskState_RUNNING}
	leaving, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{NodeIDs: nodeIDs, States: running})
	for _, t := range leaving {
		if t.ServiceID != "" && task.Wanted(t) {
			serviceIDs = append(serviceIDs, t.ServiceID)
		}
	}
	if err != nil || len(serviceIDs) == 0 {
		return nil, err
	}
	slices.Sort(serviceIDs)

	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{IDs: slices.Compact(serviceIDs)})
	if err != nil {
		return nil, err
	}
	nodes, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{})
	if err != nil {
		return nil, err
	}

	for _, s := range services {
		// The tasks of global services stop, those of jobs end by themselves, and those with data have their own warning.
		isBound := func(t *api.Task) bool { return t.ServiceID == s.ID && t.SlotState.GetHome() == t.NodeID }
		if s.Spec.GetReplicated() == nil || (localdata.HasHomes(&s.Spec) && slices.ContainsFunc(leaving, isBound)) {
			continue
		}
		if why := specwarn.WithoutNodes(&s.Spec, nodes, nodeIDs); why != "" {
			const text = "service %s: %s, so the drain gets stuck; tasks that cannot move keep running, unless --deadline or --force stops them"
			stuck = append(stuck, fmt.Sprintf(text, s.Spec.Annotations.Name, why))
		}
	}
	slices.Sort(stuck)
	return stuck, nil
}
