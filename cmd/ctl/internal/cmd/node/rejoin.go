package node

import (
	"cmp"
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/engine"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/host/hostaddr"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/constraint"
)

// succeedFormerNodes replaces the nodes that an engine has left behind with its present node, and returns that node. The engine has joined
// whatever happens here, so errors are only warnings.
func succeedFormerNodes(ctx context.Context, env *command.Env, c *client.Client, e *engine.Engine, n *api.Node) *api.Node {
	earlier, err := earlierNamesakes(ctx, c, n)
	if err != nil {
		env.Notef("warning: cannot look for a former node of this engine: %v", err)
	}
	for _, former := range earlier {
		byHand := "ctl node replace " + former.ID + " " + n.ID
		// Another machine may have the same hostname, and be switched off. The removal of its node would lock it out.
		if !sameAddress(former, n) {
			if !isReady(former) {
				env.Notef("a node with this hostname and another address is down; if it was this engine's, run: %s", byHand)
			}
			continue
		}
		if next, err := succeed(ctx, env, c, e, former, n); err != nil {
			env.Notef("warning: a node with this hostname and address is kept: %v; if it was this engine's, run: %s", err, byHand)
		} else {
			n = next
		}
	}
	return n
}

// earlierNamesakes returns the engines that joined before n with its hostname. The newest is first, so that its labels win.
func earlierNamesakes(ctx context.Context, c *client.Client, n *api.Node) ([]*api.Node, error) {
	hostname := n.Description.GetHostname()
	nodes, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{Names: []string{hostname}})
	joined := func(n *api.Node) uint64 { return n.Meta.CreatedVersion.GetIndex() }
	nodes = slices.DeleteFunc(nodes, func(other *api.Node) bool {
		return !kinds.IsWorker(other) || other.Description.GetHostname() != hostname || joined(other) >= joined(n)
	})
	slices.SortFunc(nodes, func(a, b *api.Node) int { return cmp.Compare(joined(b), joined(a)) })
	return nodes, err
}

func sameAddress(a, b *api.Node) bool {
	return a.Status.Addr != "" && a.Status.Addr == b.Status.Addr || hostaddr.IsLoopback(a.Status.Addr) && hostaddr.IsLoopback(b.Status.Addr)
}

// succeed replaces one former node, and returns the new node.
func succeed(ctx context.Context, env *command.Env, c *client.Client, e *engine.Engine, former, n *api.Node) (*api.Node, error) {
	if isReady(former) {
		env.Notef("waiting until the engine's former node %s is down", former.ID)
	}
	former, err := untilDown(ctx, c, former.ID)
	if err != nil {
		return nil, err
	}
	env.Notef("the engine's new node replaces its former node %s", former.ID)
	defer notePinned(ctx, env, c, former.ID, n.ID)
	return replace(ctx, env, c, e, former, n)
}

// untilDown waits until a node is down, and returns it. An engine leaves without notice, so its node stays ready for three heartbeats.
// Only the silence proves that the node is not that of a second engine behind the same address.
func untilDown(ctx context.Context, c *client.Client, id string) (*api.Node, error) {
	const patience = 25 * time.Second
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for ev, err := range c.Watch(ctx, client.WatchOptions{
		Kinds: []holdfast.Kind{holdfast.Kind_KIND_NODE}, Selector: holdfast.Selector{IDs: []string{id}}, Initial: true,
	}) {
		if errkind.Is(err, errkind.DeadlineReached) {
			break
		}
		if n := ev.Object.GetNode(); err != nil || n != nil && n.Status.State == api.NodeStatus_DOWN {
			return n, err
		}
	}
	return nil, errkind.New(errkind.Refused, "is not down yet").On("node", id)
}

// notePinned names the services that can run only on a former node. CapRover constrains its services in this way.
func notePinned(ctx context.Context, env *command.Env, c *client.Client, formerID, nextID string) {
	services, err := command.FindAs[*api.Service](ctx, c, kinds.Service(), holdfast.Selector{})
	if err != nil {
		env.Notef("warning: cannot tell whether services are constrained to the former node: %v", err)
	}
	for _, s := range services {
		for _, text := range s.Spec.Task.Placement.GetConstraints() {
			if parsed, _ := constraint.Parse(text); parsed == (constraint.Constraint{Key: "node.id", Value: formerID}) {
				env.Notef("warning: a service can run only on the former node; to move it: "+
					"ctl service update --constraint-rm %s --constraint-add node.id==%s %s",
					cli.Clean(display.ShellWord(text)), nextID, cli.Clean(display.ShellWord(s.Spec.Annotations.Name)))
			}
		}
	}
}
