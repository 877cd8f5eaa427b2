package page

import (
	"cmp"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// maxTasks is the number of rows in a table of tasks.
const maxTasks = 100

// taskTable lists the present tasks, those in trouble first, apart from those that are history.
type taskTable struct{ Present, Past some[taskRow] }

type taskRow struct {
	ID, Version, Error string
	Task, Node         link
	State              state
	Since              *types.Timestamp
	Logs               string // the address, if there are any
}

// isPresent reports whether a task in a state counts as one of its node or service, and not as history.
func isPresent(s state) bool { return s.Level != idle }

// tableOf returns the table of tasks. version names what a task runs.
func tableOf(
	q *request, tasks []*api.Task, nodes map[string]*api.Node, states func(*api.Task) state, version func(*api.Task) string,
) taskTable {
	var present, past []*api.Task
	var trouble int
	for _, t := range tasks {
		switch s := states(t); {
		case !isPresent(s):
			past = append(past, t)
		case s.Level != good && trouble < maxTasks:
			present, trouble = slices.Insert(present, trouble, t), trouble+1
		default:
			present = append(present, t)
		}
	}
	slices.SortStableFunc(past, func(a, b *api.Task) int { return timeOf(kinds.InStateSince(b)).Compare(timeOf(kinds.InStateSince(a))) })
	rows := func(all []*api.Task) some[taskRow] {
		shown := first(all, maxTasks)
		table := some[taskRow]{All: shown.All, More: shown.More}
		for _, t := range shown.First {
			row := taskRow{
				ID: t.ID, Task: taskLink(t), Version: version(t), Error: task.Problem(t),
				State: states(t), Since: kinds.InStateSince(t), Node: nodeLink(t, nodes[t.NodeID]),
			}
			if q.mayReadLogs() && mayHaveLogs(t) {
				row.Logs = address("logs", "service", t.ServiceID, "task", t.ID)
			}
			table.First = append(table.First, row)
		}
		return table
	}
	return taskTable{rows(present), rows(past)}
}

func taskLink(t *api.Task) link { return link{taskName(t), address("task", "id", t.ID)} }

// nodeLink returns the link to a task's node. n is nil if the task has no node, or if that was removed.
func nodeLink(t *api.Task, n *api.Node) link {
	if n == nil {
		return link{Text: shortID(t.NodeID)}
	}
	return link{nodeName(n), address("node", "id", n.ID)}
}

// taskName returns SERVICE.SLOT, or SERVICE for a task without a slot.
func taskName(t *api.Task) string {
	name := cmp.Or(t.ServiceAnnotations.Name, shortID(t.ID))
	if t.Slot == 0 {
		return name
	}
	return name + "." + decimal(t.Slot)
}

func mayHaveLogs(t *api.Task) bool {
	return t.Status.GetContainer().GetContainerID() != "" || task.Running(t)
}
