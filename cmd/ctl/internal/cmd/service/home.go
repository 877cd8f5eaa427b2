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
	"holdfast/cmd/ctl/internal/localvolume"
	"holdfast/cmd/ctl/internal/volumecheck"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/servicespec"
)

type homeOptions struct {
	back, accept bool
	request      holdfast.ChooseHomeRequest
	wait         rollout.Wait
}

func newHome(env *command.Env) *cobra.Command {
	o := &homeOptions{}
	cmd := &cobra.Command{
		Use:   "home [flags] NAME|ID",
		Short: "Show which nodes have the data of a service's tasks, or move the tasks",
		Long: `Show which nodes have the local volumes of a service's tasks. A task runs only on that node, its home, or waits for it.

With --accept, the tasks that wait continue without their data. With --node, they go to a node where you have put a copy.
With --slot, or with --node for a service with one task, this also moves a task that runs. The command asks first.
The volume that was left is marked as an earlier copy, and the services that have used it there move too.

With --back, tasks return to an earlier copy, and the volume that they have used since becomes the earlier one.

No data is copied or deleted; "ctl service move" copies it. The command waits until the tasks run.
A job that has ended moves with its next run.`,
		Example: `  ctl service home db
  ctl service home --accept db
  ctl service home --accept --node b --constraint-rm node.hostname==a --constraint-add node.hostname==b db
  ctl service home --back db`,
		Args: cobra.MatchAll(usage.ExactArgs(1), func(*cobra.Command, []string) error { return o.check() }),
		RunE: o.wait.Run(env, func(ctx context.Context, c *client.Client, args []string) error {
			if !o.back && !o.accept {
				return listHomes(ctx, env, c, o.request.Slot, args[0])
			}
			return o.choose(ctx, env, c, args[0])
		}),
	}
	fs := cmd.Flags()
	fs.BoolVar(&o.back, "back", false, "send the tasks back to an earlier copy of their data")
	fs.BoolVar(&o.accept, "accept", false, "let the tasks continue without their data, or with your copy on --node")
	fs.Uint64Var(&o.request.Slot, "slot", 0, "only the task with this `NUMBER`")
	fs.StringVar(&o.request.Node, "node", "", "the `NODE` that becomes the home")
	fs.StringArrayVar(&o.request.AddConstraints, "constraint-add", nil, "add a placement `CONSTRAINT` to the service in the same step")
	fs.StringArrayVar(&o.request.RemoveConstraints, "constraint-rm", nil, "remove a placement `CONSTRAINT` from the service in the same step")
	env.AddYes(fs, localvolume.AskLeaveData)
	o.wait.AddFlag(fs)
	return cmd
}

func (o *homeOptions) check() error {
	switch r := &o.request; {
	case o.back && o.accept:
		return cli.Usagef("--back and --accept cannot be used together")
	case !o.back && !o.accept && (r.Node != "" || len(r.AddConstraints)+len(r.RemoveConstraints) > 0):
		return cli.Usagef("--node, --constraint-add and --constraint-rm require --accept or --back")
	}
	return nil
}

// choose shows what would move, asks, and moves it.
func (o *homeOptions) choose(ctx context.Context, env *command.Env, c *client.Client, name string) error {
	s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), name)
	if err != nil {
		return err
	}
	r := &o.request
	r.ServiceID, r.GoBack, r.DryRun = s.ID, o.back, true
	planned, err := c.Homes().ChooseHome(ctx, r)
	if err != nil {
		return err
	}
	if len(planned.Moves)+len(r.AddConstraints)+len(r.RemoveConstraints) == 0 {
		env.Notef("nothing to accept: no task waits for its data")
		return command.PrintChanged(env, kinds.Service(), s)
	}

	volumecheck.NoteMoves(env, planned.Moves)
	r.DryRun, r.LeaveData = false, len(planned.Moves) > 0
	ctx, cancel, err := env.Agree(ctx, command.Question{
		Name:    localvolume.AskLeaveData,
		Causes:  command.CauseIf(r.LeaveData && !o.back, "the tasks move, and their data is not copied"),
		IsShown: true,
		Prompt:  "Move these tasks? Their data is not copied.",
	})
	defer cancel()
	if err != nil {
		return err
	}

	done, err := c.Homes().ChooseHome(ctx, r)
	if err != nil {
		return err
	}
	if !servicespec.IsJob(&s.Spec) {
		o.wait.For(s.ID)
	}
	followers := ""
	if n := len(done.Moves) - len(done.Slots); n > 0 {
		followers = ", and " + display.Count(n, "task") + " of other services"
	}
	env.Donef("Moved %s of service %s%s.", display.Count(len(done.Slots), "task"), s.Spec.Annotations.Name, followers)
	return command.PrintChanged(env, kinds.Service(), s)
}

// slotHome is a row of "ctl service home".
type slotHome struct {
	Slot uint64 `json:"slot"`
	// Home is the node to which the slot returns, and Node is that of its current task.
	Home string `json:"home"`
	Node string `json:"node"`
	// LeftDataOn has the nodes with an earlier copy.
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
	byWriter := holdfast.Selector{Where: ".writer=" + s.Spec.Annotations.Name}
	records, err := command.FindAs[*api.LocalVolume](ctx, c, kinds.LocalVolume(), byWriter)
	if err != nil {
		return err
	}

	rows := slices.DeleteFunc(homeRows(s, tasks, nodes, records), func(row *slotHome) bool { return only != 0 && row.Slot != only })
	if err := printHomes(env, rows); err != nil {
		return err
	}
	switch {
	case !localdata.HasHomes(&s.Spec):
		env.Notef("%s has no homes, because it is global, or keeps no data in local volumes", s.Spec.Annotations.Name)
	case env.HumanOutput() && slices.ContainsFunc(rows, func(row *slotHome) bool { return len(row.LeftDataOn) > 0 }):
		env.Notef("to go back to an earlier copy, add --back")
	}
	for _, t := range localdata.Newest(tasks) {
		if localdata.Waits(t) && env.HumanOutput() && (only == 0 || t.Slot == only) {
			env.Notef("task %d waits: %s", t.Slot, t.Status.Err)
		}
	}
	return nil
}

func homeRows(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, records []*api.LocalVolume) []*slotHome {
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
	for _, v := range records {
		for _, w := range v.Writers {
			isOwn := v.Earlier && w.Service == s.Spec.Annotations.Name && w.Slot != 0
			if isOwn && !slices.Contains(row(w.Slot).LeftDataOn, kinds.NodeOfCopy(v)) {
				row(w.Slot).LeftDataOn = append(row(w.Slot).LeftDataOn, kinds.NodeOfCopy(v))
			}
		}
	}
	return slices.SortedFunc(maps.Values(bySlot), func(a, b *slotHome) int { return cmp.Compare(a.Slot, b.Slot) })
}

func printHomes(env *command.Env, rows []*slotHome) error {
	slot := func(row *slotHome) string { return fmt.Sprint(row.Slot) }
	return cli.PrintList(env.Printer(), cli.View[*slotHome]{
		ID: slot, Name: slot,
		Columns: []cli.Column[*slotHome]{
			{Title: "SLOT", Value: slot},
			{Title: "NODE", Holds: holds.Name, Value: func(row *slotHome) string { return row.Node }},
			{Title: "HOME", Value: func(row *slotHome) string { return row.Home }},
			{Title: "EARLIER COPIES", Value: func(row *slotHome) string { return strings.Join(row.LeftDataOn, ", ") }},
		},
	}, rows)
}
