package node

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/rollout"
	"holdfast/cmd/ctl/internal/verbs"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
)

func newRm(env *command.Env) *cobra.Command {
	var force bool
	cmd := verbs.NewRmBy(env, kinds.Node(), func(ctx context.Context, c *client.Client, id string) error {
		lost, err := stickySlotsAt(ctx, c, id)
		if err != nil {
			return err
		}
		if _, err := c.Control().RemoveNode(ctx, &api.RemoveNodeRequest{NodeID: id, Force: force}); err != nil {
			if errkind.Is(err, errkind.Refused) && len(lost) > 0 { // the user is about to try --force
				env.Notef("warning: removing the node would start these sticky tasks without their data: %s", strings.Join(lost, ", "))
			}
			return err
		}
		if len(lost) > 0 {
			env.Notef("warning: these sticky tasks will start on another node, without their data: %s", strings.Join(lost, ", "))
		}
		return nil
	})
	cmd.Long = `Remove nodes that are down, and end their unfinished tasks. Sticky tasks then start on another node without their
data, unless a ready node has the same hostname as the removed node.

Before you remove a manager's node, remove the manager from the Raft group with "ctl member rm".`
	cmd.Flags().BoolVarP(&force, "force", "f", false, "also remove nodes that are not down")
	return cmd
}

// stickySlotsAt returns the slots of sticky services, such as db.1, that lose their data when a node is removed.
func stickySlotsAt(ctx context.Context, c *client.Client, id string) (names []string, _ error) {
	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{})
	services = slices.DeleteFunc(services, func(s *api.Service) bool { return !s.Spec.Sticky })
	if err != nil || len(services) == 0 {
		return nil, err
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return nil, err
	}
	hostname := nodes[id].GetDescription().GetHostname()
	maps.DeleteFunc(nodes, func(_ string, n *api.Node) bool { return n.ID == id || !kinds.IsWorker(n) })
	if task.Heir(nil, hostname, maps.Values(nodes)) != nil {
		return nil, nil
	}
	for _, s := range services {
		tasks, err := command.FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{ServiceIDs: []string{s.ID}})
		if err != nil {
			return nil, err
		}
		for _, t := range tasks {
			if task.Current(t) && t.Slot != 0 && cmp.Or(t.SlotState.GetHome(), t.NodeID) == id {
				names = append(names, fmt.Sprintf("%s.%d", s.Spec.Annotations.Name, t.Slot))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
