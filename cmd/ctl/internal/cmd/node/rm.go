package node

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/errkind"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
)

func newRm(env *command.Env) *cobra.Command {
	var force, forgetData bool
	cmd := verbs.NewRmBy(env, kinds.Node(), func(ctx context.Context, c *client.Client, id string) error {
		hidden, err := enginesHiddenBy(ctx, c, id)
		if err != nil {
			return err
		}
		if err := remove(ctx, env, c, id, force); err != nil {
			return err
		}
		if err := settleData(ctx, env, c, id, forgetData); err != nil {
			return err
		}
		for _, n := range hidden {
			env.Notef("the node of the former manager was removed, but the engine on %s has its own node; to remove that too: ctl node rm %s",
				n.Description.GetHostname(), n.ID)
		}
		return nil
	})
	cmd.Long = `Remove nodes that are down, and end their unfinished tasks. Tasks whose local volumes are on such a node keep
waiting for it. With --forget-data, they start on other nodes, without that data.

The cluster volumes of a removed node are detached without an unmount, so make sure that the machine is switched off or
has left the swarm. If the node is still connected, run "ctl node drain" first, which stops its tasks and waits until
its volumes are unmounted. --force does not wait for that.

Before you remove a manager's node, remove the manager from the Raft group with "ctl member rm". If the
machine's engine has the same hostname, this command removes the manager's node. In all other commands, the hostname
refers to the engine's node.`
	cmd.Flags().BoolVarP(&force, "force", "f", false, "also remove nodes that are not down")
	cmd.Flags().BoolVar(&forgetData, "forget-data", false,
		"give up the node's local volumes, so that their tasks start elsewhere with empty ones")
	return cmd
}

// settleData gives up the data of a node that was removed, or names the tasks that wait for it.
func settleData(ctx context.Context, env *command.Env, c *client.Client, id string, forget bool) error {
	if forget {
		_, err := passHomes(ctx, env, c, &holdfast.PassHomesRequest{FromNodeID: id, All: true})
		return err
	}
	data, _ := dataOn(ctx, c, id) // the node is gone in any case, and the tasks say why they wait
	noteWaiting(env, data.GetStaying())

	records, _ := command.FindAs[*api.LocalVolume](ctx, c, kinds.LocalVolume(), holdfast.Selector{NodeIDs: []string{id}})
	for _, v := range records {
		waitsForIt := func(m *holdfast.HomeMove) bool { return slices.Contains(m.Volumes, v.Annotations.Name) }
		if hasData(v) && !slices.ContainsFunc(data.GetStaying(), waitsForIt) {
			env.Notef("warning: the machine still has the volume %s, which was not moved; keep its disk if you need that", v.Annotations.Name)
		}
	}
	return nil
}

// enginesHiddenBy returns the engines that have the hostname of a node, if that node is a manager's.
func enginesHiddenBy(ctx context.Context, c *client.Client, id string) ([]*api.Node, error) {
	n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), id)
	if err != nil || kinds.IsWorker(n) || n.Description.GetHostname() == "" {
		return nil, err
	}
	nodes, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{Names: []string{n.Description.Hostname}})
	return slices.DeleteFunc(nodes, func(other *api.Node) bool { return !kinds.IsWorker(other) }), err
}

func remove(ctx context.Context, env *command.Env, c *client.Client, id string, force bool) error {
	volumes, err := volumesAt(ctx, c, id)
	if err != nil {
		return err
	}
	_, err = c.Control().RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: id, Force: force})
	isRefused := errkind.Is(err, errkind.Refused) // the user is about to try --force
	switch {
	case len(volumes) > 0 && isRefused:
		env.Notef("warning: the node has these cluster volumes: %s; to stop its tasks and unmount them first: ctl node drain %s",
			strings.Join(volumes, ", "), id)
	case err == nil:
		warnOfDetachment(env, volumes)
	}
	return err
}

func warnOfDetachment(env *command.Env, volumes []string) {
	if len(volumes) > 0 {
		env.Notef("warning: these cluster volumes are detached without waiting for an unmount: %s; "+
			"if the machine still runs their containers, switch it off now", strings.Join(volumes, ", "))
	}
}

// volumesAt returns the names of the cluster volumes that a node may have mounted.
func volumesAt(ctx context.Context, c *client.Client, id string) (names []string, _ error) {
	volumes, err := command.FindAs[*api.Volume](ctx, c, kinds.Volume(), holdfast.Selector{})
	for _, v := range volumes {
		if status := clustervolume.StatusOn(v, id); clustervolume.IsUsed(status) || clustervolume.IsRestored(status) {
			names = append(names, v.Spec.Annotations.Name)
		}
	}
	slices.Sort(names)
	return names, err
}
