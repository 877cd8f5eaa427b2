package node

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

func newDescribe(env *command.Env) *cobra.Command {
	return command.WithoutOutput(env.WithLocal(&cobra.Command{
		Use:   "describe [flags] HOSTNAME|ID…",
		Short: "Show the state, resources, tasks and last changes of nodes",
		Long: `Show the state of nodes, their reserved and free resources, their tasks and their last changes. The output is meant
for people, and may change. Scripts should use "ctl node inspect".`,
		Example: "  ctl node describe worker-1",
		Args:    usage.MinArgs(1),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			return glance.EachDescribed(env, args, func(env *command.Env, name string) error { return describe(ctx, env, c, name) })
		}),
	}), "ctl node inspect")
}

func describe(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	found, err := command.ResolveOrSelf(ctx, c, kinds.Node(), name, api.NodeRole_WORKER)
	if err != nil {
		return err
	}
	n, _ := found.(*api.Node)
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}
	tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{NodeIDs: []string{n.ID}})
	if err != nil {
		return err
	}

	p, hostname := env.Printer(), kinds.Node().Name(n)
	if err := p.Paragraph("", hostname+": "+stateOf(n)); err != nil {
		return err
	}
	if err := env.Printf(""); err != nil {
		return err
	}
	machine := byMachine([]*api.Node{n}, slices.Collect(maps.Values(nodes)))[0]
	if err := p.Fields(fieldsOf(p, n, machine.ManagerStatus, tasks)); err != nil {
		return err
	}

	if err := glance.PrintTasks(env, tasks, nodes, "ctl node ps "+display.ShellWord(hostname)); err != nil {
		return err
	}
	return glance.PrintChanges(ctx, env, c, kinds.Node(), n.ID)
}

// stateOf returns the status of a node, and whether it gets tasks.
func stateOf(n *api.Node) string {
	state := display.Word(n.Status.State)
	if n.Status.State != api.NodeStatus_READY && n.Status.Message != "" {
		state += " (" + n.Status.Message + ")"
	}

	switch {
	case !kinds.IsWorker(n):
		return state + ", runs no tasks"
	case n.Spec.Availability == api.NodeSpec_DRAIN:
		return state + ", drained"
	case n.Spec.Availability == api.NodeSpec_PAUSE:
		return state + ", paused, so it gets no new tasks"
	}
	return state
}

// fieldsOf describes a node. manager is the status of the manager on its machine, or nil.
func fieldsOf(p cli.Printer, n *api.Node, manager *api.ManagerStatus, tasks []*api.Task) []cli.Field {
	d := n.Description
	platform := ""
	if d.GetPlatform() != nil {
		platform = d.Platform.Os + "/" + d.Platform.Architecture
	}

	fields := []cli.Field{
		cli.Line("ID", p.ID(n.ID)),
		cli.Line("Role", roleOf(n, manager)),
		cli.Line("Manager", managerOf(manager)),
		cli.Line("Address", n.Status.Addr),
		cli.Line("Engine", engineOf(n)),
		cli.Line("Platform", platform),
	}
	if total := d.GetResources(); total != nil {
		cpus, memory := task.Reserved(tasks)
		const format = "%s (%s reserved, %s free)"
		fields = append(fields,
			cli.Line("CPU", fmt.Sprintf(format, display.CPUs(total.NanoCPUs), display.CPUs(cpus), display.CPUs(max(0, total.NanoCPUs-cpus)))),
			cli.Line("Memory", fmt.Sprintf(format,
				display.Size(total.MemoryBytes), display.Size(memory), display.Size(max(0, total.MemoryBytes-memory)))))
	}
	return append(fields,
		cli.Field{Label: "Labels", Lines: glance.Labels(n.Spec.Annotations.Labels)},
		cli.Field{Label: "Engine labels", Lines: glance.Labels(d.GetEngine().GetLabels())})
}

func roleOf(n *api.Node, manager *api.ManagerStatus) string {
	role := "worker"
	if kinds.IsManagerEngine(n) {
		role = "manager engine (accepts swarm commands)"
	}

	switch {
	case !kinds.IsWorker(n):
		return display.Word(n.Role)
	case manager != nil:
		return "manager and " + role
	}
	return role
}

func managerOf(status *api.ManagerStatus) string {
	switch {
	case status == nil:
		return ""
	case status.Leader:
		return "leader, at " + status.Addr
	}
	return display.Word(status.Reachability) + ", at " + status.Addr
}
