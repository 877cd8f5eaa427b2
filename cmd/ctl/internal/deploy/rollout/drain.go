package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
)

// UntilEmpty waits until the tasks of services and the cluster volumes have left the nodes with these IDs, and shows what holds them up.
// It returns an error if nothing changes for long.
func UntilEmpty(ctx context.Context, env *command.Env, c *client.Client, nodes []string) error {
	if err := untilTasksLeft(ctx, env, c, nodes); err != nil {
		return err
	}
	return untilDetached(ctx, env, c, nodes)
}

func untilTasksLeft(ctx context.Context, env *command.Env, c *client.Client, nodes []string) error {
	tasks, err := TasksOf(ctx, c, holdfast.Selector{NodeIDs: nodes})
	if err != nil {
		return unknown(err)
	}
	services := map[string]bool{}
	for _, t := range tasks {
		if t.ServiceID != "" && task.OnNode(t) {
			services[t.ServiceID] = true
		}
	}
	if len(services) == 0 {
		return nil
	}
	w := newWaiter(env, slices.Collect(maps.Keys(services)), c.Revision())
	for _, s := range w.services {
		s.leaves = nodes
	}
	return w.run(ctx, c)
}

// left returns what holds up each task that has not left the nodes.
func (s *service) left(nodes map[string]*api.Node) (all []string) {
	for slot := range progress.Slots(s.sorted()) {
		for i, t := range slot {
			if !slices.Contains(s.leaves, t.NodeID) || !task.OnNode(t) {
				continue
			}
			name := s.name
			if t.Slot != 0 {
				name += fmt.Sprint(".", t.Slot)
			}
			if n := nodes[t.NodeID]; len(s.leaves) > 1 && n != nil {
				name += " on " + kinds.Node().Name(n)
			}
			all = append(all, name+" "+holdUp(t, slot[:i], nodes))
		}
	}
	return all
}

// holdUp returns why a task has not left its drained node. newer are the later tasks of its slot, the newest first.
func holdUp(t *api.Task, newer []*api.Task, nodes map[string]*api.Node) string {
	if !task.Wanted(t) {
		grace := 10 * time.Second // the default of engines
		if g := t.Spec.GetContainer().GetStopGracePeriod(); g != nil {
			if d, err := types.DurationFromProto(g); err == nil {
				grace = d
			}
		}
		return fmt.Sprintf("is stopping, with a grace period of %v", grace)
	}
	i := slices.IndexFunc(newer, task.Current)
	if i < 0 {
		return "keeps running until other tasks of the service run elsewhere"
	}
	next, where := newer[i], ""
	if n := nodes[next.NodeID]; n != nil {
		where = " on " + kinds.Node().Name(n)
	}
	switch {
	case !task.Assigned(next) && next.Status.Err != "":
		return "keeps running: its successor is " + next.Status.Message + ": " + strings.TrimPrefix(next.Status.Err, "no suitable node: ") +
			wayOut(nodes[t.NodeID])
	case task.Ended(next):
		return "keeps running: its successor has ended" + where + ": " + next.Status.Err
	case task.Held(next) && i+1 < len(newer) && task.Exited(newer[i+1]):
		return "keeps running: its successor failed, and will be retried: " + newer[i+1].Status.Err
	default:
		return "keeps running until its successor starts" + where + "; the successor is " + display.Word(next.Status.State)
	}
}

// drainDeadline returns when the tasks that are left on a node are stopped, if there is such a time.
func drainDeadline(n *api.Node) (time.Time, bool) {
	drain := n.GetSpec().Drain
	since, noStart := types.TimestampFromProto(drain.GetSince())
	limit, noLimit := types.DurationFromProto(drain.GetDeadline())
	return since.Add(limit), noStart == nil && noLimit == nil
}

// wayOut says what ends a task that cannot move from a drained node.
func wayOut(n *api.Node) string {
	if _, ok := drainDeadline(n); ok {
		return " (it stops at the deadline)"
	}
	return " (--deadline or --force stops it)"
}

// judgeLeaving decides whether waiting is over for tasks that are to leave their nodes.
func (s *service) judgeLeaving(now time.Time, nodes map[string]*api.Node, timeout time.Duration) time.Time {
	left := s.left(nodes)
	if len(left) == 0 {
		s.end(nil)
		return now
	}
	patience := idleFactor * timeout
	if slices.ContainsFunc(slices.Collect(maps.Values(s.tasks)), func(t *api.Task) bool {
		return task.Starting(t) || task.OnNode(t) && !task.Wanted(t)
	}) {
		patience = busyFactor * timeout
	}
	end := s.moved.Add(patience)
	for _, id := range s.leaves { // nothing has to change before a deadline
		if at, ok := drainDeadline(nodes[id]); ok && at.Add(patience).After(end) {
			end = at.Add(patience)
		}
	}
	switch {
	case timeout == 0:
		return time.Time{}
	case now.Before(end):
		return end
	}
	s.end(errkind.New(errkind.Invalid, "could not be moved off the node: there was no progress for %v; %s", patience,
		strings.Join(left, "; ")).On("service", s.name).
		WithHint("the nodes stay drained, and the tasks move when they can; to stop them: ctl node drain --deadline D or --force; " +
			"to cancel the drain: ctl node activate HOSTNAME"))
	return now
}

// leaving returns a line for each task that is still on the nodes, after one with their number.
func leaving(services []*service, nodes map[string]*api.Node) []string {
	lines := []string{""}
	for _, s := range services {
		lines = append(lines, s.left(nodes)...)
	}
	if n := len(lines) - 1; n == 0 {
		lines[0] = "no tasks are left"
	} else if n == 1 {
		lines[0] = "1 task is left"
	} else {
		lines[0] = fmt.Sprintf("%d tasks are left", n)
	}
	return lines
}
