package node

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/listing"
	"holdfast/internal/cli"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/kinds"
)

func newLs(env *command.Env) *cobra.Command {
	cmd := listing.Ls{Kind: kinds.Node(), Print: printNodes, Computed: computeVotes}.New(env)
	cmd.Long = `List nodes.

A manager and the engine on its machine are two nodes. The table shows them in one row, with the ID of the engine's
node. All other output formats list both nodes. The column VOTES says whether a machine counts towards the quorum.`
	return cmd
}

func printNodes(ctx context.Context, env *command.Env, c *client.Client, objects []kinds.Object) error {
	if !env.HumanOutput() || env.Template() != "" {
		return command.PrintList(ctx, env, c, kinds.Node(), objects)
	}
	members, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		return err
	}
	nodes := make([]*api.Node, len(objects))
	for i, o := range objects {
		nodes[i], _ = o.(*api.Node)
	}
	noteHeld(env, nodes, members.Members)

	all, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{})
	if err != nil {
		return err
	}
	var rows []kinds.Object
	for _, n := range byMachine(nodes, all) {
		rows = append(rows, n)
	}
	view := command.ViewOf(kinds.Node())
	view.Columns = append(view.Columns, votesColumn(members.Members), cli.Column[kinds.Object]{
		Title: "ENGINE", Value: command.Of(engineOf), Fit: cli.Fit{Where: cli.OnlyFitted},
	})
	return cli.PrintList(env.Printer(), view, rows)
}

// computeVotes implements listing.Ls.Computed.
func computeVotes(ctx context.Context, c *client.Client, _ []kinds.Object) ([]cli.Column[kinds.Object], error) {
	members, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	return []cli.Column[kinds.Object]{votesColumn(members.GetMembers())}, err
}

func votesColumn(members []*holdfast.Member) cli.Column[kinds.Object] {
	return cli.Column[kinds.Object]{Title: "VOTES", Value: command.Of(func(n *api.Node) string {
		if votes(n, members) {
			return "yes"
		}
		return "no"
	})}
}

// engineOf returns the version of a machine's engine. A manager without one looks like any other node, but runs no tasks.
func engineOf(n *api.Node) string {
	if version := n.Description.GetEngine().GetEngineVersion(); version != "" || kinds.IsWorker(n) {
		return version
	}
	return "none"
}

// noteHeld explains the status of the nodes that have not connected since the takeover.
func noteHeld(env *command.Env, nodes []*api.Node, members []*holdfast.Member) {
	status := &holdfast.StatusResponse{Members: members}
	for _, n := range nodes {
		if kinds.IsHeld(n) {
			status.AwaitedNodes = append(status.AwaitedNodes, kinds.Node().Name(n))
		}
	}
	if len(status.AwaitedNodes) > 0 {
		env.Notef("%s", cli.Clean(clusterstate.AwaitedIn(status)))
	}
}

// byMachine returns the rows for some of all nodes. A manager and the engine on its machine have one row, whichever of them is selected:
// the node of the engine, with the status of the manager.
func byMachine(selected, all []*api.Node) (rows []*api.Node) {
	machines, engines := map[string]*api.Node{}, slices.Clone(all)
	for _, manager := range all {
		if manager.ManagerStatus == nil {
			continue
		}
		if e := engineBeside(manager, engines); e >= 0 {
			machine := *engines[e]
			machine.ManagerStatus, machine.ManagerEngine = manager.ManagerStatus, nil
			machines[manager.ID], machines[machine.ID], engines[e] = &machine, &machine, nil
		}
	}

	for _, n := range selected {
		machine := cmp.Or(machines[n.ID], n)
		isShownAsEngine := machine.ID != n.ID && slices.ContainsFunc(selected, func(e *api.Node) bool { return e.ID == machine.ID })
		if !isShownAsEngine {
			rows = append(rows, machine)
		}
	}
	return rows
}

// engineBeside returns the position of the engine on a manager's machine, or -1. A machine may also have the node of an engine that
// has left.
func engineBeside(manager *api.Node, nodes []*api.Node) int {
	hostname, best, bestRank := manager.Description.GetHostname(), -1, -1
	for i, n := range nodes {
		if n == nil || !kinds.IsWorker(n) || !kinds.SameMachine(n, hostname, manager.ManagerStatus.Addr) {
			continue
		}
		rank := 0
		if n.Status.State == api.NodeStatus_READY {
			rank += 2
		}
		if n.Description.GetHostname() == hostname {
			rank++
		}
		if rank > bestRank {
			best, bestRank = i, rank
		}
	}
	return best
}

// votes reports whether a machine counts towards the quorum. The managers of a followed swarm have only their role to show it.
func votes(n *api.Node, members []*holdfast.Member) bool {
	if n.ManagerStatus == nil {
		return n.Role == api.NodeRole_MANAGER && n.ManagerEngine == nil
	}
	return !slices.ContainsFunc(members, func(m *holdfast.Member) bool { return m.RaftID == n.ManagerStatus.RaftID && m.Role == "learner" })
}
