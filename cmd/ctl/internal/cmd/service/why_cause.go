package service

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/cmd/ctl/internal/deploy/glance"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/task"
)

// Clues returns the end of a failed task's log, and the command that asks the engine if that may help. It starts no relay. It cannot fail,
// because the explanation before it is of use without it.
func Clues(ctx context.Context, c *client.Client, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) []string {
	suspects := diagnosis.Suspects(s, tasks, nodes, time.Now())
	if len(suspects) == 0 {
		return nil
	}

	lines := logLines(ctx, c, suspects[0])
	if !slices.ContainsFunc(suspects, diagnosis.EngineMayKnowMore) {
		return lines
	}

	clusters, err := command.FindAs[*api.Cluster](ctx, c, kinds.Cluster(), holdfast.Selector{})
	if err == nil && slices.ContainsFunc(clusters, diagnosis.CanAsk) {
		lines = append(lines, diagnosis.Hint(s.Spec.Annotations.Name))
	}
	return lines
}

// logLines returns the end of a task's log. A user who may not read logs is not told so each time.
func logLines(ctx context.Context, c *client.Client, t *api.Task) []string {
	log, err := diagnosis.LogEnd(ctx, c, t)
	if err == nil || errkind.Is(err, errkind.NotAllowed) {
		return log.Lines()
	}
	return append(log.Lines(), fmt.Sprintf("gave up reading the log of task %s: %v", kinds.Task().Name(t), err))
}

// askEngines prints what the engines know about the suspects of a service, or else about the task that has exited last.
func askEngines(
	ctx context.Context, env *command.Env, c *client.Client, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node,
) error {
	suspects := diagnosis.Suspects(s, tasks, nodes, time.Now())
	if len(suspects) == 0 {
		last := diagnosis.LastExited(tasks)
		if last == nil {
			const why = "no engine was asked, because no task has a container that has exited or is starting"
			return glance.PrintLines(env.Printer(), "", []string{why})
		}
		suspects = append(suspects, last)
	}

	var errs cli.Errors
	for _, t := range suspects {
		err := askEngine(ctx, env, c, t, nodes[t.NodeID])
		if err != nil {
			errs = append(errs, err)
		}
		if ctx.Err() != nil || errkind.Is(err, errkind.NotAllowed) { // the other tasks would repeat the error
			break
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return errs
}

func askEngine(ctx context.Context, env *command.Env, c *client.Client, t *api.Task, n *api.Node) error {
	node := t.NodeID
	if n != nil {
		node = kinds.Node().Name(n)
	}

	heading := fmt.Sprintf("task %s on node %s (%s, %s ago):",
		cmp.Or(kinds.SlotName(t, n), kinds.TaskName(t)), node, task.StateWord(t), display.Age(kinds.InStateSince(t), env.Clock()))
	if err := env.Printf("\n%s", cli.Clean(heading)); err != nil {
		return err
	}

	// The log comes first, so that the user has it even if the engine does not answer.
	if err := glance.PrintLines(env.Printer(), "  ", logLines(ctx, c, t)); err != nil {
		return err
	}

	findings, err := diagnosis.AskEngine(ctx, c.Containers(), t, func(text string) { env.Notef("%s", text) })
	if err != nil {
		return fmt.Errorf("could not ask the engine: %w", err)
	}

	var lines []string
	for _, f := range findings {
		lines = append(lines, f.Lines()...)
	}
	return glance.PrintLines(env.Printer(), "  ", lines)
}
