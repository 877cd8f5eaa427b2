package node

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/engine"
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

func newReplace(env *command.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "replace [flags] HOSTNAME | FORMER NEW",
		Short: "Give a new node the labels of a former one, and the tasks whose volumes it has",
		Long: `Give the labels of a former node to a node that is ready. The command asks the new engine which of the former node's
local volumes it has, and moves the tasks whose volumes are all there. It asks you about the others. Then it removes the
former node, unless that is still ready, or tasks still wait for it.

An engine that leaves the cluster and joins again gets a new node without labels. It does not inherit them by its
hostname, because any machine with the join token can claim a hostname. With this command, you confirm that both nodes
are the same machine.

With one argument, two engines must have that hostname. Otherwise, pass the hostnames or IDs of both nodes. If
"ctl node join-engine" has already replaced the former node, the command changes nothing.
If both nodes have a label, the value of the new node is kept.`,
		Example: "  ctl node replace worker-1",
		Args:    cobra.MatchAll(usage.MinArgs(1), usage.MaxArgs(2)),
		RunE: env.Run(func(ctx context.Context, c *client.Client, args []string) error {
			pair, err := findPair(ctx, c, args)
			if err != nil {
				return err
			}
			if len(pair) == 1 { // runbooks run this command after join-engine, which may have done its work
				env.Notef("the engine's former node is already gone, so nothing was changed")
				return command.PrintChanged(env, kinds.Node(), pair[0])
			}
			n, err := replace(ctx, env, c, nil, pair[0], pair[1])
			if err != nil {
				return err
			}
			return command.PrintDone(env, kinds.Node(), n, "The former node %[2]s is replaced by %[1]s.", kinds.Node().Name(pair[0]))
		}),
	}
	env.AddYes(cmd.Flags(), localvolume.AskLeaveData)
	return cmd
}

// findPair returns the former node, if there is one, and the new one.
func findPair(ctx context.Context, c *client.Client, args []string) (pair []*api.Node, err error) {
	if len(args) == 1 {
		return namesakes(ctx, c, args[0])
	}
	for _, arg := range args {
		n, err := command.ResolveAs[*api.Node](ctx, c, kinds.Node(), arg)
		if err != nil {
			return nil, err
		}
		pair = append(pair, n)
	}
	return pair, nil
}

// namesakes returns the two engines that have a hostname, the older one first, or the only one if it has replaced the other.
func namesakes(ctx context.Context, c *client.Client, hostname string) ([]*api.Node, error) {
	nodes, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{Names: []string{hostname}})
	if err != nil {
		return nil, err
	}
	nodes = slices.DeleteFunc(nodes, func(n *api.Node) bool { return !kinds.IsWorker(n) })
	if isDone := len(nodes) == 1 && hasReplaced(ctx, c, nodes[0]); len(nodes) != 2 && !isDone {
		return nil, errkind.New(errkind.Refused, "two engines must have this hostname, but the number is %d", len(nodes)).
			On("node", hostname).WithHint("find both nodes with ctl node ls, and run: ctl node replace FORMER NEW")
	}
	slices.SortFunc(nodes, func(a, b *api.Node) int { return cmp.Compare(a.Meta.CreatedVersion.Index, b.Meta.CreatedVersion.Index) })
	return nodes, nil
}

// hasReplaced reports whether a ready engine had a former node when it joined. It is false if the history no longer says so.
func hasReplaced(ctx context.Context, c *client.Client, n *api.Node) bool {
	earlier, err := earlierNamesakes(client.ReadAt(ctx, n.Meta.CreatedVersion.Index), c, n)
	return isReady(n) && err == nil && len(earlier) > 0
}

// replace copies the labels first, so that the command can be repeated if it is interrupted. local is as for inheritData.
func replace(
	ctx context.Context, env *command.Env, c *client.Client, local *engine.Engine, former, next *api.Node,
) (*api.Node, error) {
	switch {
	case !kinds.IsWorker(former) || !kinds.IsWorker(next):
		return nil, errkind.New(errkind.Refused, "both nodes must be Docker Engines").
			WithHint("to replace a manager, use: managerd join --replace")
	case former.ID == next.ID:
		return nil, errkind.New(errkind.Refused, "cannot replace itself").On("node", former.ID)
	case !isReady(next):
		return nil, errkind.New(errkind.Refused, "is not ready, so it cannot be the new node").On("node", next.ID)
	}
	labels := maps.Clone(former.Spec.Annotations.Labels)
	maps.DeleteFunc(labels, func(key, _ string) bool {
		_, has := next.Spec.Annotations.Labels[key]
		return has
	})
	n, err := setOne(ctx, c, next.ID, edit{add: labels})
	if err != nil {
		return nil, err
	}

	areLeft, err := inheritData(ctx, env, c, local, former, n)
	switch {
	case err != nil:
	case areLeft:
		err = errkind.New(errkind.Refused, "is kept, because these tasks wait for it").On("node", former.ID).
			WithHint("copy their data, and then start them there: ctl node replace --yes=%s %s %s", localvolume.AskLeaveData, former.ID, n.ID)
	case isReady(former):
		env.Notef("the former node is kept, because it is still ready; once its engine has left: ctl node rm %s", former.ID)
	default:
		err = remove(ctx, env, c, former.ID, false)
	}
	if err != nil {
		return nil, err
	}

	if kinds.IsManagerEngine(former) && !kinds.IsManagerEngine(n) {
		env.Notef("the former node was a manager engine; to make the new node one: ctl node promote %s", n.ID)
	}
	return n, nil
}
