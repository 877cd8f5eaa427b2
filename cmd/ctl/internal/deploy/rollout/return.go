package rollout

import (
	"context"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/terminal/display"
)

// returnPoll is how often a Return looks at its service.
const returnPoll = 500 * time.Millisecond

// Return is the way of some slots back to the data that they have left.
type Return struct {
	ServiceID string
	Slots     []uint64
}

// Wait waits until the slots have run with their data. It fails if the scheduler has placed one elsewhere, or if that takes too long.
func (r *Return) Wait(ctx context.Context, env *command.Env, c *client.Client) error {
	for began := time.Now(); ; {
		s, err := command.ResolveAs[*api.Service](ctx, c, kinds.Service(), r.ServiceID)
		if err != nil {
			return unknown(err)
		}
		tasks, err := TasksOf(ctx, c, holdfast.Selector{ServiceIDs: []string{s.ID}})
		if err != nil {
			return unknown(err)
		}
		nodes, err := NodesByID(ctx, c)
		if err != nil {
			return unknown(err)
		}
		onTheWay, astray := r.count(s, tasks, nodes)
		patience := busyFactor * env.Timeout()
		if astray > 0 || onTheWay > 0 && patience > 0 && time.Since(began) >= patience {
			return errkind.New(errkind.Invalid, "is not back at its data: %s", display.OneLine(progress.Explain(s, tasks, nodes))).
				On(kinds.Service().Noun, s.Spec.Annotations.Name)
		}
		if onTheWay == 0 {
			r.warnOfNamesakes(env, s, tasks)
			return nil
		}
		select {
		case <-time.After(returnPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// count returns how many of the slots have not arrived yet, and how many run on another node although they were sent back. A vacant slot
// goes back when it is filled.
func (r *Return) count(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) (onTheWay, astray int) {
	for _, t := range localdata.Newest(tasks) {
		i := slices.IndexFunc(s.LeftData, func(d *api.LeftData) bool { return d.Slot == t.Slot })
		if i < 0 || !slices.Contains(r.Slots, t.Slot) {
			continue
		}
		d := s.LeftData[i]
		switch runsElsewhere := d.Decision == api.LeftData_UNDECIDED && task.Running(t) && t.NodeID != d.NodeID; {
		case !runsElsewhere:
			onTheWay++
		case !localdata.IsNamesake(nodes[t.NodeID], d): // on a namesake the slot has arrived, but its record stays
			astray++
		}
	}
	return onTheWay, astray
}

// warnOfNamesakes names the slots that have arrived on a new node with the hostname that they were sent to.
func (r *Return) warnOfNamesakes(env *command.Env, s *api.Service, tasks []*api.Task) {
	for _, t := range localdata.Newest(tasks) {
		i := slices.IndexFunc(s.LeftData, func(d *api.LeftData) bool { return d.Slot == t.Slot })
		if i >= 0 && slices.Contains(r.Slots, t.Slot) {
			env.Notef("warning: %s; after you have checked the data: ctl service home --accept --slot %d %s",
				localdata.Doubt(s, s.LeftData[i]), t.Slot, display.ShellWord(s.Spec.Annotations.Name))
		}
	}
}
