package past

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
)

// outagesHelp explains the end of a node's history.
const outagesHelp = `Below the table are the node's last outages: when the managers noticed each one, why, and when it ended. They are
stored in the node, so compaction does not remove them. They include those of a manager with the same hostname. In a
pipe, they go to standard error. Scripts can read them with "ctl node inspect".`

// outage is a period in which a node was down. It has no end if the node is still down.
type outage struct {
	api.Outage
	node      string
	isRemoved bool // it has ended because the node was removed
}

// printOutages prints the newest outages of the nodes in a history, or all if newest is 0.
func printOutages(ctx context.Context, env *command.Env, c *client.Client, history []*holdfast.Version, newest uint64) error {
	last := map[string]*holdfast.Version{}
	for _, v := range history {
		if n := v.Object.GetNode(); n != nil {
			last[n.ID] = v
		}
	}
	if len(last) == 0 || !env.HumanOutput() {
		return nil
	}

	// The versions in a history are those of the spec, so they lack the later outages.
	nodes, err := withManagers(ctx, c, slices.Sorted(maps.Keys(last)))
	if err != nil {
		return err
	}
	var all []outage
	for _, n := range nodes {
		all = append(all, outagesOf(n, nil)...)
	}
	for _, id := range slices.Sorted(maps.Keys(last)) {
		if v := last[id]; v.Action == holdfast.Action_ACTION_REMOVE {
			all = append(all, outagesOf(v.Object.GetNode(), v.At)...)
		}
	}

	slices.SortStableFunc(all, func(a, b outage) int { return a.Since.Compare(b.Since) })
	if newest > 0 && newest < uint64(len(all)) {
		all = all[uint64(len(all))-newest:]
	}
	return showOutages(env, all)
}

// withManagers returns some nodes, and the managers with their hostnames. A manager and the engine on its machine are two nodes, and the
// hostname selects only the engine.
func withManagers(ctx context.Context, c *client.Client, ids []string) ([]*api.Node, error) {
	nodes, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{IDs: ids})
	if err != nil || len(nodes) == 0 {
		return nil, err
	}

	var hostnames []string
	for _, n := range nodes {
		hostnames = append(hostnames, cmp.Or(kinds.Node().Name(n), n.ID))
	}
	named, err := command.FindAs[*api.Node](ctx, c, kinds.Node(), holdfast.Selector{Names: hostnames})
	named = slices.DeleteFunc(named, func(n *api.Node) bool { return n.ManagerStatus == nil || slices.Contains(ids, n.ID) })
	return append(nodes, named...), err
}

// outagesOf returns the outages of a node, including the present one. removedAt is nil if the node exists.
func outagesOf(n *api.Node, removedAt *types.Timestamp) (all []outage) {
	name := kinds.Node().Name(n)
	for _, o := range n.Outages {
		all = append(all, outage{Outage: *o, node: name})
	}
	if n.Status.State == api.NodeStatus_DOWN {
		present := api.Outage{Since: n.Status.Since, Until: removedAt, Reason: n.Status.Message}
		all = append(all, outage{Outage: present, node: name, isRemoved: removedAt != nil})
	}
	return all
}

func showOutages(env *command.Env, all []outage) error {
	p := env.Printer()
	if p.Width == 0 { // scripts rely on the columns of standard output
		for _, o := range all {
			env.Notef("%s", o.sentence(env))
		}
		return nil
	}
	if len(all) == 0 {
		return nil
	}

	var rows [][]string
	for _, o := range all {
		rows = append(rows, []string{cmp.Or(display.Time(o.Since), "unknown"), o.end(), o.length(env.Clock()), o.Reason})
	}
	if err := env.Printf("\nOutages:"); err != nil {
		return err
	}
	headings := []cli.Heading{
		{Title: "DOWN", Holds: holds.Time},
		{Title: "BACK", Holds: holds.Time},
		{Title: "FOR"},
		{Title: "REASON"},
	}
	return p.Table(headings, rows...)
}

func (o outage) end() string {
	if o.isRemoved {
		return "removed"
	}
	return cmp.Or(display.Time(o.Until), "not yet")
}

func (o outage) length(now time.Time) string {
	if until, err := types.TimestampFromProto(o.Until); err == nil {
		now = until
	}
	return display.Age(o.Since, now)
}

func (o outage) sentence(env *command.Env) string {
	when := func(t *types.Timestamp) string {
		if at, err := types.TimestampFromProto(t); err == nil {
			return env.TimeInNote(at)
		}
		return "an unknown time"
	}

	since := when(o.Since)
	text := fmt.Sprintf("%s was down from %s until %s", o.node, since, when(o.Until))
	switch {
	case o.Until == nil:
		text = fmt.Sprintf("%s has been down since %s", o.node, since)
	case o.isRemoved:
		text += ", when it was removed"
	}

	if o.Reason == "" {
		return text
	}
	return text + ": " + o.Reason
}
