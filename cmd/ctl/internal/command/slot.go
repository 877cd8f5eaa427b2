package command

import (
	"context"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// NodeKeys returns all nodes by their IDs, with only their names.
func NodeKeys(ctx context.Context, c *client.Client) (map[string]*api.Node, error) {
	nodes := map[string]*api.Node{}
	for o, err := range Find(ctx, c, kinds.Node(), &holdfast.ListRequest{KeysOnly: true}) {
		if err != nil {
			return nil, err
		}
		nodes[o.GetID()], _ = o.(*api.Node)
	}
	return nodes, nil
}

// TasksNamed returns the tasks for a name as tables and logs print it: SERVICE.SLOT for all tasks of a slot, or SERVICE.SLOT.ID with the
// beginning of an ID for one. The newest comes first. It returns none, and no error, if the name is not of that form or matches nothing.
func TasksNamed(ctx context.Context, c *client.Client, name string) ([]*api.Task, error) {
	name, _, _ = strings.Cut(name, "@") // logs add the node
	service, _, hasSlot := strings.Cut(name, ".")
	if !hasSlot || service == "" {
		return nil, nil
	}

	s, err := c.Resolve(ctx, holdfast.Kind_KIND_SERVICE, service)
	if errkind.Is(err, errkind.NotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	tasks, err := FindAs[*api.Task](ctx, c, kinds.Task(), holdfast.Selector{ServiceIDs: []string{s.GetService().GetID()}})
	if err != nil {
		return nil, err
	}
	nodes, err := NodeKeys(ctx, c)
	if err != nil {
		return nil, err
	}

	task.Sort(tasks)
	return slices.DeleteFunc(tasks, func(t *api.Task) bool { return !hasName(t, nodes[t.NodeID], name) }), nil
}

func hasName(t *api.Task, n *api.Node, name string) bool {
	for _, slot := range []string{kinds.SlotName(t, n), strings.TrimSuffix(kinds.TaskName(t), "."+t.ID)} {
		idPrefix, hasID := strings.CutPrefix(name, slot+".")
		if name == slot {
			return true
		}
		if hasID && idPrefix != "" && strings.HasPrefix(t.ID, idPrefix) {
			return true
		}
	}
	return false
}

// resolveSlot returns the task that a name from TasksNamed stands for: the one that runs, or else the newest. It returns notFound if
// there is none.
func resolveSlot(ctx context.Context, c *client.Client, name string, notFound error) (kinds.Object, error) {
	tasks, err := TasksNamed(ctx, c, name)
	switch {
	case err != nil:
		return nil, err
	case len(tasks) == 0:
		return nil, notFound
	}

	runs := func(t *api.Task) bool { return task.Wanted(t) && task.Running(t) }
	return tasks[max(0, slices.IndexFunc(tasks, runs))], nil
}
