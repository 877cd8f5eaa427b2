package localvolume

import (
	"context"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/servicespec"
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

// Moved is a move whose tasks are starting on their new node.
type Moved struct {
	// Starting has the IDs of their services. A job moves only with its next run.
	Starting []string

	env     *command.Env
	request *holdfast.MoveService
	plan    *holdfast.MovePlan
}

// Move carries out a move, to whose Question the user has agreed. The caller waits for the tasks, and then calls Conclude.
func (c Calls) Move(ctx context.Context, r *holdfast.MoveService, planned *holdfast.MovePlan) (*Moved, error) {
	r = r.Copy()
	r.Node, r.LeaveData = planned.ToNodeID, len(planned.LeftBehind) > 0
	done, err := c.move(ctx, r)
	if err != nil {
		return nil, err
	}
	moved := &Moved{env: c.Env, request: r, plan: done}
	if len(done.Moves) == 0 {
		return moved, nil
	}
	c.Env.Donef("Moved %s to node %s.", display.Count(len(done.Moves), "task"), done.Moves[0].To)

	var selector holdfast.Selector
	for _, m := range done.Moves {
		selector.IDs = append(selector.IDs, m.ServiceID)
	}
	ctx, cancel := c.Env.RestartTimeout(ctx) // the copy may have taken hours
	defer cancel()
	services, err := command.FindAs[*api.Service](ctx, c.Client, kinds.Service(), selector)
	if err != nil {
		return nil, fmt.Errorf("the move is complete, but it is not known whether the tasks run: %w", err)
	}
	for _, s := range services {
		if !servicespec.IsJob(&s.Spec) {
			moved.Starting = append(moved.Starting, s.ID)
		}
	}
	return moved, nil
}

// Conclude says what the user can do next, given the result of the wait. The old copy is worth deleting only after a success.
func (m *Moved) Conclude(waited error) error {
	if len(m.plan.Moves) == 0 || len(m.plan.Volumes) == 0 {
		return waited
	}
	first := m.plan.Moves[0]
	from := display.ShellWord(first.From)

	if waited != nil {
		back := fmt.Sprintf("ctl service home --back --slot %d --node %s%s%s %s", first.Slot, from,
			asFlags("constraint-rm", m.request.AddConstraints), asFlags("constraint-add", m.request.RemoveConstraints),
			display.ShellWord(first.Service))
		return cli.Errors{waited, errkind.New(errkind.Refused, "the data has moved to node %s, but its tasks may not run there", first.To).
			WithHint("to go back to the copy on node %s, without what was written since: %s", first.From, back)}
	}

	for _, name := range m.plan.Constrained {
		m.env.Donef("if a Compose file declares service %s, change its constraints there too", name)
	}
	m.env.Donef("node %s keeps an earlier copy; to delete it: ctl volume rm --node %s%s", first.From, from, asFlags("", m.plan.Volumes))
	return nil
}

// asFlags returns some values for a command line, each after a space and a flag. Without a flag, they are arguments.
func asFlags(flag string, values []string) string {
	var line strings.Builder
	for _, value := range values {
		if flag != "" {
			line.WriteString(" --" + flag)
		}
		line.WriteString(" " + display.ShellWord(value))
	}
	return line.String()
}
