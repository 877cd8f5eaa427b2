package past

import (
	"context"
	"slices"
	"strconv"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// showsTaskStates reports whether a history shows the states of a task. The names of the changed fields, which other kinds show, are the
// same in almost every row.
func showsTaskStates(env *command.Env, k *kinds.Kind) bool {
	return k.Number == holdfast.Kind_KIND_TASK && env.HumanOutput() && env.Printer().Fits()
}

// isTaskEvent reports whether a version of a task differs from the one before in a way that its row shows.
func isTaskEvent(v *holdfast.Version) bool {
	isShown := func(f holdfast.FieldDiff) bool {
		return slices.Contains([]string{"status.state", "status.err", "desiredState", "nodeId"}, f.Path)
	}
	return v.Action != holdfast.Action_ACTION_UPDATE || v.Compacted || slices.ContainsFunc(v.Fields, isShown)
}

func printTaskStates(ctx context.Context, env *command.Env, c *client.Client, found []*holdfast.Version) error {
	nodes, err := command.NodeKeys(ctx, c)
	if err != nil {
		return err
	}

	p := env.Printer()
	var rows [][]string
	for _, v := range found {
		t := v.Object.GetTask()
		node := p.ID(t.GetNodeID())
		if n := nodes[t.GetNodeID()]; n != nil {
			node = kinds.Node().Name(n)
		}

		state, message := "removed", ""
		if v.Action != holdfast.Action_ACTION_REMOVE && t != nil {
			state, message = task.StateWord(t), taskMessage(t)
		}
		rows = append(rows, []string{strconv.FormatUint(v.Revision, 10), display.Time(v.At), state, node, message})
	}
	p.Format = cli.Table
	headings := []cli.Heading{
		{Title: "REVISION"},
		{Title: "WHEN", Holds: holds.Time},
		{Title: "STATE", Holds: holds.Essential},
		{Title: "NODE", Holds: holds.Name},
		{Title: "MESSAGE", Holds: holds.Message},
	}
	return p.Table(headings, rows...)
}

// taskMessage returns what there is to say about a task besides its state.
func taskMessage(t *api.Task) string {
	switch {
	case task.Problem(t) != "":
		return task.Problem(t)
	case task.Ended(t):
		return ""
	case !task.Wanted(t):
		return "told to stop"
	case task.Held(t):
		return "may not start yet"
	case task.Assigned(t): // the message only repeats the state
		return ""
	}
	return t.Status.Message
}
