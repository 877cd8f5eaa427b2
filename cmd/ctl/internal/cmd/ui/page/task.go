package page

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

type taskView struct {
	ID, Name, Image  string
	Container, Ports string
	Service, Node    link
	State            state
	Why              []string
	Steps            []step
	Engine           *engineView
	Usage            *usageView
	Log              *logsView
	AllLogs          string // the address of the view that searches and downloads them
}

// step is a state that a task has reached.
type step struct {
	Name string
	At   *types.Timestamp
}

func taskDetails(ctx context.Context, q *request) (v taskView, _ error) {
	q.Section = "services"
	t, err := resolve[*api.Task](ctx, q, kinds.Task(), "id")
	if err != nil {
		return v, err
	}
	q.Title = "Task " + taskName(t)

	var n *api.Node
	if t.NodeID != "" {
		found, err := command.FindAs[*api.Node](ctx, q.client, kinds.Node(), holdfast.Selector{IDs: []string{t.NodeID}})
		if err != nil {
			return v, err
		}
		if len(found) > 0 {
			n = found[0]
		}
	}

	tasks, nodes := []*api.Task{t}, map[string]*api.Node{t.NodeID: n}
	v = taskView{
		ID: t.ID, Name: taskName(t), Image: imageOf(&t.Spec), Node: nodeLink(t, n), State: taskState(t, n), Steps: stepsOf(t),
		Container: t.Status.GetContainer().GetContainerID(), Ports: hostPorts(t),
		Why:    append([]string{fateOf(t, n)}, diagnosis.Remedies(tasks, nodes)...),
		Engine: engineViewOf(ctx, q, t, n), Usage: usageOf(ctx, q, tasks, nodes, nil),
	}
	if task.Failed(t) { // lists show a past failure as history, but here it is the subject
		v.State.Level = bad
	}

	if t.ServiceID == "" {
		return v, nil
	}
	v.Service = link{t.ServiceAnnotations.Name, address("service", "name", t.ServiceAnnotations.Name)}
	if q.mayReadLogs() && mayHaveLogs(t) {
		v.AllLogs = address("logs", "service", t.ServiceID, "task", t.ID)
		v.Log = &logsView{Tail: logLines, Task: t.ID}
		v.Log.read(ctx, q, tasks)
	}
	return v, nil
}

// hostPorts lists each port once. An engine reports it for both IPv4 and IPv6.
func hostPorts(t *api.Task) string {
	return strings.Join(slices.Compact(strings.Split(docker.TaskPorts(t), ",")), ", ")
}

// fateOf says why a task has ended, or else how it stands.
func fateOf(t *api.Task, n *api.Node) string {
	switch {
	case task.Lost(t, n):
		return "its node is down, so its state is not known"
	case task.Exited(t):
		return "it " + progress.Ending(t)
	case t.Status.Err != "":
		return t.Status.Err
	case t.Status.State == api.TaskState_SHUTDOWN:
		return "the managers have stopped it, as they do for an update, a scaling or a drain"
	case task.Running(t):
		return "its container is running"
	}
	return cmp.Or(t.Status.Message, task.StateWord(t))
}

// stepsOf returns the states whose times a task stores, in their order.
func stepsOf(t *api.Task) []step {
	steps := []step{{"created", t.Meta.CreatedAt}, {"assigned", t.AssignedAt}, {"running", t.RunningAt}}
	steps = slices.DeleteFunc(steps, func(s step) bool { return s.At == nil })

	present := step{task.StateWord(t), kinds.InStateSince(t)}
	if !slices.ContainsFunc(steps, func(s step) bool { return s.Name == present.Name }) {
		steps = append(steps, present)
	}

	// A task that has exited is told to stop as well, but that is not why it has ended.
	if at := t.SlotState.GetStopRequestedAt(); at != nil && !task.Exited(t) {
		place := len(steps)
		if task.Ended(t) {
			place--
		}
		steps = slices.Insert(steps, place, step{"told to stop", at})
	}
	return steps
}
