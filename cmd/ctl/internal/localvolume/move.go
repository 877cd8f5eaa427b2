package localvolume

import (
	"context"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/terminal/display"
)

// AskLeaveData is the name of the question whether tasks may go on without some of their data.
const AskLeaveData = "leave-data"

// Plan returns what a move would do.
func (c Calls) Plan(ctx context.Context, r *holdfast.MoveService) (*holdfast.MovePlan, error) {
	r = r.Copy()
	r.DryRun = true
	return c.move(ctx, r)
}

// Question asks about the files that some moves do not copy.
func Question(plans ...*holdfast.MovePlan) command.Question {
	q := command.Question{Name: AskLeaveData, Prompt: "Move the tasks without these files?"}
	for _, p := range plans {
		q.Causes = append(q.Causes, p.LeftBehind...)
	}
	return q
}

// Note prints what a move is about to do.
func (c Calls) Note(p *holdfast.MovePlan) {
	for _, m := range p.Moves {
		with := ""
		if len(m.Volumes) > 0 {
			with = ", with " + localdata.Named(m.Volumes)
		}
		c.Env.Donef("task %s.%d moves from node %s to node %s%s", m.Service, m.Slot, m.From, m.To, with)
	}
	for _, name := range p.Constrained {
		c.Env.Donef("the constraints of service %s change", name)
	}
}

// Move carries out a move, to whose Question the user has agreed. It returns the IDs of the services whose tasks start on the new node.
func (c Calls) Move(ctx context.Context, r *holdfast.MoveService, planned *holdfast.MovePlan) (starting []string, _ error) {
	r = r.Copy()
	r.Node, r.LeaveData = planned.ToNodeID, len(planned.LeftBehind) > 0
	done, err := c.move(ctx, r)
	if err != nil || len(done.Moves) == 0 {
		return nil, err
	}
	c.confirm(done)

	var moved holdfast.Selector
	for _, m := range done.Moves {
		moved.IDs = append(moved.IDs, m.ServiceID)
	}
	ctx, cancel := c.Env.RestartTimeout(ctx) // the copy may have taken hours
	defer cancel()
	services, err := command.FindAs[*api.Service](ctx, c.Client, kinds.Service(), moved)
	for _, s := range services {
		if !servicespec.IsJob(&s.Spec) { // a job moves with its next run
			starting = append(starting, s.ID)
		}
	}
	return starting, err
}

func (c Calls) confirm(done *holdfast.MovePlan) {
	from, to := done.Moves[0].From, done.Moves[0].To
	c.Env.Donef("Moved %s to node %s.", display.Count(len(done.Moves), "task"), to)

	var names []string
	for _, name := range done.Volumes {
		names = append(names, display.ShellWord(name))
	}
	if len(names) > 0 {
		c.Env.Donef("node %s keeps an earlier copy; to delete it: ctl volume rm --node %s %s", from, display.ShellWord(from),
			strings.Join(names, " "))
	}
}
