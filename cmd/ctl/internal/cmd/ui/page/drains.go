package page

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

const (
	drainSample     = 2000 // tasks in one reply; a whole cluster can be drained at once
	maxDrainReasons = 5    // for one node
)

// drain is the unfinished drain of a node.
type drain struct {
	left    []*api.Task // of services, on the node; only some of them if many nodes are draining
	blocked []string    // why tasks cannot move
}

// drains has the unfinished drains by the IDs of their nodes.
type drains map[string]*drain

// readDrains finds the nodes with the availability "drain" that still have tasks of services. It reads no tasks if there is no such node.
func readDrains(ctx context.Context, q *request, nodes iter.Seq[*api.Node]) (drains, error) {
	var unseen []string
	byID, all := map[string]*api.Node{}, drains{}
	for n := range nodes {
		if kinds.IsWorker(n) && n.Spec.Availability == api.NodeSpec_DRAIN && n.Status.State == api.NodeStatus_READY {
			unseen, byID[n.ID] = append(unseen, n.ID), n
		}
	}
	onNode := []api.TaskState{
		api.TaskState_ASSIGNED, api.TaskState_ACCEPTED, api.TaskState_PREPARING, api.TaskState_READY, api.TaskState_STARTING,
		api.TaskState_RUNNING,
	}
	for len(unseen) > 0 {
		tasks, more, err := sampleTasks(ctx, q, holdfast.Selector{NodeIDs: unseen, States: onNode})
		if err != nil {
			return nil, err
		}
		before := len(unseen)
		all.add(tasks)
		// If the reply was cut off, a node that it does not mention may still have tasks.
		unseen = slices.DeleteFunc(unseen, func(id string) bool { return all[id] != nil })
		if !more || len(unseen) == before {
			break
		}
	}
	return all, all.readObstacles(ctx, q, byID)
}

func sampleTasks(ctx context.Context, q *request, selector holdfast.Selector) (tasks []*api.Task, more bool, _ error) {
	r, err := q.client.Objects().List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_TASK, Selector: selector, Limit: drainSample})
	for _, o := range r.GetObjects() {
		if t := o.GetTask(); t != nil {
			tasks = append(tasks, t)
		}
	}
	return tasks, r.GetContinue() != "", err
}

// add records tasks as left on their nodes. A drain does not move the network attachments of standalone containers.
func (all drains) add(tasks []*api.Task) {
	for _, t := range tasks {
		if t.ServiceID == "" {
			continue
		}
		if all[t.NodeID] == nil {
			all[t.NodeID] = &drain{}
		}
		all[t.NodeID].left = append(all[t.NodeID].left, t)
	}
}

// readObstacles finds out which of the tasks that are left have a successor that finds no node or fails.
func (all drains) readObstacles(ctx context.Context, q *request, nodes map[string]*api.Node) error {
	var services []string
	for _, d := range all {
		for _, t := range d.left {
			services = append(services, t.ServiceID)
		}
	}
	slices.Sort(services)
	if len(services) == 0 { // an empty selector would select the tasks of all services
		return nil
	}
	services = slices.Compact(services)
	var others []*api.Task
	// These are two requests, so that a long history of failures cannot crowd the pending tasks out of the sample.
	for _, states := range [][]api.TaskState{{api.TaskState_PENDING}, {api.TaskState_FAILED, api.TaskState_REJECTED}} {
		tasks, _, err := sampleTasks(ctx, q, holdfast.Selector{ServiceIDs: services, States: states})
		if err != nil {
			return err
		}
		others = append(others, tasks...)
	}
	all.explain(others, nodes)
	return nil
}

// explain records why tasks cannot move. others are pending and failed tasks of their services.
func (all drains) explain(others []*api.Task, nodes map[string]*api.Node) {
	type serviceSlot struct {
		service string
		number  uint64
	}
	newest := map[serviceSlot]*api.Task{}
	for _, t := range others {
		key := serviceSlot{t.ServiceID, t.Slot}
		if t.Slot != 0 && (newest[key] == nil || createdAfter(t, newest[key].Meta.CreatedAt)) { // global tasks have no successors
			newest[key] = t
		}
	}
	for id, d := range all {
		since := nodes[id].GetSpec().Drain.GetSince()
		for _, t := range d.left {
			switch next := newest[serviceSlot{t.ServiceID, t.Slot}]; {
			case next == nil || !task.Wanted(t):
			case task.Unplaced(next) && task.Wanted(next):
				d.blocked = append(d.blocked, taskName(t)+" cannot move: "+next.Status.Err)
			case task.Failed(next) && since != nil && createdAfter(next, since):
				d.blocked = append(d.blocked, taskName(t)+" cannot move, because its successor failed: "+next.Status.Err)
			}
		}
		slices.Sort(d.blocked)
	}
}

func createdAfter(t *api.Task, at *types.Timestamp) bool {
	return timeOf(t.Meta.CreatedAt).After(timeOf(at))
}

// state is nodeState, but calls a node drained only when its tasks have left.
func (all drains) state(n *api.Node) state {
	switch d := all[n.ID]; {
	case d == nil:
		return nodeState(n)
	case len(d.blocked) > 0:
		return state{warn, "drain stuck"}
	}
	return state{busy, "draining"}
}

// why returns what the drain of a node waits for, or nothing if the node is not draining.
func (all drains) why(q *request, n *api.Node) []string {
	d := all[n.ID]
	if d == nil {
		return nil
	}
	if len(d.blocked) == 0 {
		var names []string
		for _, t := range d.left {
			names = append(names, taskName(t))
		}
		slices.Sort(names)
		return []string{"tasks have yet to leave the node, such as " + strings.Join(first(names, maxDrainReasons).First, ", ")}
	}
	shown := first(d.blocked, maxDrainReasons)
	lines := slices.Clone(shown.First)
	if shown.More > 0 {
		lines = append(lines, fmt.Sprintf("at least %d more cannot move", shown.More))
	}
	if limit, err := types.DurationFromProto(n.Spec.Drain.GetDeadline()); err == nil && n.Spec.Drain.Since != nil {
		deadline := timestamp(timeOf(n.Spec.Drain.Since).Add(limit))
		return append(lines, "the remaining tasks are stopped at the drain's deadline, "+relative(deadline, q.At))
	}
	return append(lines, "the tasks keep running until they can move; to stop them: ctl node drain --force "+n.ID)
}
