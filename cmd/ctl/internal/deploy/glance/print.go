package glance

import (
	"cmp"
	"context"
	"io"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/cmd/ctl/internal/objects/verbs"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/cli/holds"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// A description shows so many tasks and changes. It names the command that lists the others.
const (
	describedTasks   = 20
	describedChanges = 5
)

func imageOf(spec *api.TaskSpec) string { return display.ShortImage(spec.GetContainer().GetImage()) }

// PrintTasks prints the section of a description with the tasks that stand for their slots, those that do not run first. listAll is the
// command that lists all tasks.
func PrintTasks(env *command.Env, tasks []*api.Task, nodes map[string]*api.Node, listAll string) error {
	name := func(t *api.Task) string { return cmp.Or(kinds.SlotName(t, nodes[t.NodeID]), kinds.TaskName(t)) }
	rank := func(t *api.Task) int { return slices.Index([]bool{false, true}, task.Up(t, nodes[t.NodeID])) }
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t *api.Task) bool { return !task.Current(t) && !task.Up(t, nodes[t.NodeID]) })
	slices.SortStableFunc(tasks, func(a, b *api.Task) int { return cmp.Or(rank(a)-rank(b), display.CompareNames(name(a), name(b))) })
	if len(tasks) == 0 {
		return nil
	}

	var rows [][]string
	for _, t := range tasks[:min(len(tasks), describedTasks)] {
		node, state := "", task.StateWord(t)
		if n := nodes[t.NodeID]; n != nil {
			node = kinds.Node().Name(n)
		}
		switch {
		case task.Lost(t, nodes[t.NodeID]):
			state = "unknown"
		case !task.Wanted(t) && task.Running(t):
			state = "stopping"
		case task.Held(t) && t.Status.State == api.TaskState_READY: // "ready" would read as "serving"
			state = "waiting to start"
		}
		rows = append(rows, []string{name(t), node, state, display.Age(kinds.InStateSince(t), env.Clock()), imageOf(&t.Spec)})
	}

	if err := env.Printf("\nTasks:"); err != nil {
		return err
	}
	headings := []cli.Heading{
		{Title: "NAME", Holds: holds.Name | holds.Essential},
		{Title: "NODE", Holds: holds.Name},
		{Title: "STATE", Holds: holds.Essential},
		{Title: "SINCE", Holds: holds.Essential},
		{Title: "IMAGE", Holds: holds.Image},
	}
	err := env.Printer().Table(headings, rows...)
	if more := len(tasks) - len(rows); err == nil && more > 0 {
		return env.Printf("To see the other %d: %s", more, listAll)
	}
	return err
}

// PrintChanges prints the section of a description with the last changes of an object.
func PrintChanges(ctx context.Context, env *command.Env, c *client.Client, k *kinds.Kind, id string) error {
	if err := env.Printf("\nLast changes:"); err != nil {
		return err
	}
	return past.PrintLastChanges(ctx, env, c, k, id, describedChanges)
}

// PrintLines prints the lines of an explanation after an indent. On a terminal, they are sentences. It escapes control characters,
// because the lines may come from a container.
func PrintLines(p cli.Printer, indent string, lines []string) error {
	for _, line := range lines {
		shown := p
		if cli.IsQuoted(line) {
			shown.Width = 0 // a container's line is not ours to break
		} else if p.Width > 0 {
			line = display.Sentence(p.Prose(line))
		}

		if err := shown.Paragraph(indent, line); err != nil {
			return err
		}
	}
	return nil
}

// Labels returns labels as KEY=VALUE, without those that say which stack an object belongs to.
func Labels(labels map[string]string) (all []string) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		if !strings.HasPrefix(key, "com.docker.stack.") {
			all = append(all, key+"="+labels[key])
		}
	}
	return all
}

// EachDescribed calls describe for each name, with an empty line between the descriptions. It continues after an error.
func EachDescribed(env *command.Env, names []string, describe func(env *command.Env, name string) error) error {
	separator := ""
	return verbs.Each(names, func(name string) error {
		// A description has only one form, and appears whole or not at all.
		page := &cli.Frame{Width: env.Streams.TerminalWidth()}
		if err := describe(env.ForPeople(page), name); err != nil {
			return err
		}

		_, err := io.WriteString(env.Streams.Out, separator+page.String())
		separator = "\n"
		return err
	})
}
