package service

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
	"holdfast/cmd/ctl/internal/command/usage"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/terminal/cli"
	"holdfast/internal/terminal/display"
)

type homeOptions struct {
	back, accept, detach bool
	slot                 uint64
	node                 string
}

func newHome(env *command.Env) *cobra.Command {
	o := &homeOptions{}
	var returning *rollout.Return
	cmd := &cobra.Command{
		Use:   "home [flags] NAME|ID",
		Short: "Send tasks back to the local volumes that they have left, or accept their new nodes",
		Long: `Show where the tasks of a service have their local volumes, and decide about those that have left their data.

With --back, such a task is stopped, and starts again on the node that has its earlier data. That node must be able to
run it. The command waits until the task runs there. A job goes back with its next run.

With --accept, the task stays where it is, and the service is no longer reported.

No data is copied or deleted. The volume that the task does not use stays on its node.

A service keeps at most 1,000 records of data that was left, and 4 for each slot. If a slot returns before another node
has become its home, what it wrote there is not reported.`,
		Example: "  ctl service home db\n  ctl service home --back db\n  ctl service home --accept --slot 2 db",
		Args:    cobra.MatchAll(usage.ExactArgs(1), func(*cobra.Command, []string) error { return o.check() }),
		RunE: env.RunThen(func(ctx context.Context, c *client.Client, args []string) (err error) {
			if !o.back && !o.accept {
				return listHomes(ctx, env, c, o.slot, args[0])
			}
			returning, err = o.choose(ctx, env, c, args[0])
			return err
		}, func(ctx context.Context, c *client.Client, _ []string) error {
			if returning == nil || o.detach {
				return nil
			}
			return returning.Wait(ctx, env, c)
		}),
	}
	fs := cmd.Flags()
	fs.BoolVar(&o.back, "back", false, "send the tasks back to the data that they have left")
	fs.BoolVar(&o.accept, "accept", false, "continue without the data that the tasks have left")
	fs.Uint64Var(&o.slot, "slot", 0, "only the task with this `NUMBER`")
	fs.StringVar(&o.node, "node", "", "with --back: the `NODE` to go back to, if a task has left data on several")
	fs.BoolVarP(&o.detach, "detach", "d", false, "do not wait until the tasks are back")
	return cmd
}

func (o *homeOptions) check() error {
	switch {
	case o.back && o.accept:
		return cli.Usagef("--back and --accept cannot be used together")
	case o.node != "" && !o.back:
		return cli.Usagef("--node requires --back")
	}
	return nil
}

// choose stores the decision. It returns what to wait for, or nil.
func (o *homeOptions) choose(ctx context.Context, env *command.Env, c *client.Client, name string) (*rollout.Return, error) {
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
	if err != nil {
		return nil, err
	}
	r, err := c.Homes().ChooseHome(ctx, &holdfast.ChooseHomeRequest{ServiceID: s.ID, Slot: o.slot, GoBack: o.back, Node: o.node})
	if err != nil {
		return nil, err
	}
	var returning *rollout.Return
	switch {
	case o.accept && len(r.Slots) == 0:
		env.Notef("nothing to accept: the tasks are where their data is")
	case o.accept:
		env.Donef("Accepted the new home of %s of service %s.", display.Count(len(r.Slots), "task"), s.Spec.Annotations.Name)
	case servicespec.IsJob(&s.Spec):
		env.Notef("the next run of %s goes back to its data", s.Spec.Annotations.Name)
	default:
		env.Donef("Sending %s of service %s back to the earlier data.", display.Count(len(r.Slots), "task"), s.Spec.Annotations.Name)
		returning = &rollout.Return{ServiceID: s.ID, Slots: r.Slots}
	}
	return returning, command.PrintChanged(env, kinds.Service(), s)
}

// slotHome is a row of "ctl service home".
type slotHome struct {
	Slot uint64 `json:"slot"`
	// Home is the node to which the slot returns, and Node is that of its current task.
	Home       string   `json:"home"`
	Node       string   `json:"node"`
	LeftDataOn []string `json:"leftDataOn"`
}

func listHomes(ctx context.Context, env *command.Env, c *client.Client, only uint64, name string) error {
	s, tasks, err := tasksOf(ctx, c, name)
	if err != nil {
		return err
	}
	nodes, err := rollout.NodesByID(ctx, c)
	if err != nil {
		return err
	}
	rows := slices.DeleteFunc(homeRows(s, tasks, nodes), func(row *slotHome) bool { return only != 0 && row.Slot != only })
	if err := printHomes(env, rows); err != nil {
		return err
	}
	switch left := localdata.Left(s); {
	case !localdata.HasHomes(&s.Spec) && len(rows) == 0:
		env.Notef("%s has no homes, because it is global or has no local named volume", s.Spec.Annotations.Name)
	case len(left) > 0 && env.HumanOutput():
		adviseOnLeftData(env, s, left)
	}
	return nil
}

// adviseOnLeftData explains the rows in which both nodes have the same hostname, and says what the user can do.
func adviseOnLeftData(env *command.Env, s *api.Service, left []*api.LeftData) {
	for _, d := range left {
		if d.OnNamesake {
			env.Notef("%s", localdata.Doubt(s, d))
		}
	}
	if localdata.MayHaveAll(left) {
		env.Notef("check the data, and then add --accept to end this report")
		return
	}
	env.Notef("to go back to the data that was left, add --back; to go on without it, add --accept")
}

func homeRows(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) []*slotHome {
	bySlot := map[uint64]*slotHome{}
	row := func(slot uint64) *slotHome {
		if bySlot[slot] == nil {
			bySlot[slot] = &slotHome{Slot: slot, LeftDataOn: []string{}}
		}
		return bySlot[slot]
	}
	if localdata.HasHomes(&s.Spec) {
		for _, h := range localdata.Homes(s, tasks) {
			row(h.Slot).Home = cmp.Or(nodes[h.NodeID].GetDescription().GetHostname(), h.Hostname, h.NodeID)
		}
		for _, t := range localdata.Newest(tasks) {
			row(t.Slot).Node = cmp.Or(nodes[t.NodeID].GetDescription().GetHostname(), t.NodeID)
		}
	}
	for _, d := range localdata.Left(s) {
		row(d.Slot).LeftDataOn = append(row(d.Slot).LeftDataOn, localdata.NodeName(d))
	}
	return slices.SortedFunc(maps.Values(bySlot), func(a, b *slotHome) int { return cmp.Compare(a.Slot, b.Slot) })
}

func printHomes(env *command.Env, rows []*slotHome) error {
	slot := func(row *slotHome) string { return fmt.Sprint(row.Slot) }
	return cli.PrintList(env.Printer(), cli.View[*slotHome]{
		ID: slot, Name: slot,
		Columns: []cli.Column[*slotHome]{
			{Title: "SLOT", Value: slot},
			{Title: "NODE", Value: func(row *slotHome) string { return row.Node }},
			{Title: "HOME", Value: func(row *slotHome) string { return row.Home }},
			{Title: "LEFT DATA ON", Value: func(row *slotHome) string { return strings.Join(row.LeftDataOn, ", ") }},
		},
	}, rows)
}
