// Package taskexec holds the commands that reach the container of a task: exec, cp, top and stats. Services and tasks both have them.
package taskexec

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/containers"
)

// defaultParallel is how many tasks a command reaches at the same time.
const defaultParallel = 8

// ForServices returns the commands whose argument is a service, or a slot of one.
func ForServices(env *command.Env) []*cobra.Command {
	return noun{env: env, name: "service", placeholder: "SERVICE[.SLOT]", example: "web.2", lookUp: tasksOfService}.commands()
}

// ForTasks returns the commands whose argument is a task.
func ForTasks(env *command.Env) []*cobra.Command {
	return noun{env: env, name: "task", placeholder: "TASK", example: "x7k2p9", lookUp: oneTask}.commands()
}

// noun is the kind of argument by which the commands find their tasks.
type noun struct {
	env                        *command.Env
	name, placeholder, example string
	// lookUp returns at least one task, in the order in which they are preferred.
	lookUp func(ctx context.Context, c *client.Client, arg string, nodes map[string]*api.Node, orEnded bool) ([]*api.Task, error)
	// orEnded lets a task that has ended stand in if none is running.
	orEnded bool
}

func (n noun) commands() []*cobra.Command {
	return []*cobra.Command{command.WithoutOutput(n.newExec(), ""), command.WithoutOutput(n.newCp(), ""), n.newTop(), n.newStats()}
}

func (n noun) isService() bool { return n.name == "service" }

// target is a task that a command works on.
type target struct {
	id    string
	name  string // as SERVICE.SLOT
	node  string
	spec  *api.ContainerSpec
	ended bool
}

// find returns the tasks that an argument names. --timeout limits this step, but not the operation that follows.
func (n noun) find(ctx context.Context, c *client.Client, arg string) (all []target, _ error) {
	if limit := n.env.Timeout(); limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return nil, err
	}
	tasks, err := n.lookUp(ctx, c, arg, nodes, n.orEnded)
	for _, t := range tasks {
		all = append(all, target{
			id: t.ID, name: t.ServiceAnnotations.Name + "." + slotOf(t, nodes), node: nodeOf(t, nodes),
			spec: t.Spec.GetContainer(), ended: task.Ended(t),
		})
	}
	return all, err
}

// findOne returns the preferred task of an argument, and prints its name if the user did not choose a slot, or if it has ended.
func (n noun) findOne(ctx context.Context, c *client.Client, arg string) (target, error) {
	all, err := n.find(ctx, c, arg)
	if err != nil {
		return target{}, err
	}
	switch t := all[0]; {
	case !n.isService() || n.env.Quiet():
	case t.ended:
		n.env.Notef("using task %s.%s on node %s, which has ended", t.name, t.id, t.node)
	case t.name != arg:
		n.env.Notef("using task %s on node %s", t.name, t.node)
	}
	return all[0], nil
}

// open begins an operation on a task's container.
func (n noun) open(ctx context.Context, c *client.Client, t target, begin *holdfast.ContainerBegin) (*containers.Stream, error) {
	begin.TaskID = t.id
	return containers.Open(ctx, c.Containers(), begin, func(text string) { n.env.Notef("%s: %s", t.name, text) })
}

func nodeOf(t *api.Task, nodes map[string]*api.Node) string {
	if n := nodes[t.NodeID]; n != nil {
		return kinds.Node().Name(n)
	}
	return t.NodeID
}

// slotOf returns the number of a task's slot. In a global service, the slot is the node.
func slotOf(t *api.Task, nodes map[string]*api.Node) string {
	if t.Slot == 0 {
		return nodeOf(t, nodes)
	}
	return fmt.Sprint(t.Slot)
}

func oneTask(ctx context.Context, c *client.Client, arg string, _ map[string]*api.Node, _ bool) ([]*api.Task, error) {
	t, err := command.ResolveAs[*api.Task](ctx, c, kinds.Task(), arg)
	if err != nil {
		return nil, err
	}
	return []*api.Task{t}, nil
}

// tasksOfService returns the tasks of SERVICE or SERVICE.SLOT that have a container. The name of a service cannot contain a dot.
func tasksOfService(ctx context.Context, c *client.Client, arg string, nodes map[string]*api.Node, orEnded bool) ([]*api.Task, error) {
	name, slot, hasSlot := strings.Cut(arg, ".")
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
	if err != nil {
		return nil, err
	}
	tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{ServiceIDs: []string{s.ID}})
	if err != nil {
		return nil, err
	}
	tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return hasSlot && !inSlot(t, slot, nodes) })
	if chosen := choose(tasks, nodes, orEnded); len(chosen) > 0 {
		return chosen, nil
	}
	e := errkind.New(errkind.Refused, "has no running task")
	if hasSlot {
		e = errkind.New(errkind.NotFound, "has no running task in slot %q", slot)
	}
	return nil, e.On("service", s.Spec.Annotations.Name).
		WithHint("to see its tasks: ctl service ps %s", display.ShellWord(s.Spec.Annotations.Name))
}

func inSlot(t *api.Task, slot string, nodes map[string]*api.Node) bool {
	return slot == slotOf(t, nodes) || t.Slot == 0 && slot == t.NodeID
}

// choose returns the tasks whose container runs, lowest slot first. Tasks that are not healthy yet, are stopping, or are on a node that is
// down come last. With orEnded, it falls back to the last task that has ended.
func choose(all []*api.Task, nodes map[string]*api.Node, orEnded bool) []*api.Task {
	tasks := slices.DeleteFunc(slices.Clone(all), func(t *api.Task) bool {
		return !task.Running(t) && t.Status.State != api.TaskState_STARTING
	})
	if len(tasks) == 0 && orEnded {
		return lastEnded(all)
	}
	rank := func(t *api.Task) int {
		switch {
		case task.Lost(t, nodes[t.NodeID]):
			return 2
		case !task.Running(t) || !task.Wanted(t):
			return 1
		}
		return 0
	}
	slices.SortStableFunc(tasks, func(a, b *api.Task) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.Slot, b.Slot), cmp.Compare(nodeOf(a, nodes), nodeOf(b, nodes)))
	})
	// A lost task that already has a successor would only add an error to the output for all tasks.
	if len(tasks) > 0 && rank(tasks[0]) < 2 {
		tasks = slices.DeleteFunc(tasks, func(t *api.Task) bool { return rank(t) == 2 && !task.Wanted(t) })
	}
	return tasks
}

// lastEnded returns the newest task that has left a container in the lowest slot, if there is one. It reorders the tasks.
func lastEnded(tasks []*api.Task) []*api.Task {
	task.Sort(tasks)
	for _, t := range tasks {
		if task.Ended(t) && t.Status.GetContainer().GetContainerID() != "" {
			return []*api.Task{t}
		}
	}
	return nil
}
