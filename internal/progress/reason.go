package progress

import (
	"cmp"
	"fmt"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
)

// maxReasons is how many reasons are listed. Each task may have one of its own, if it names a node or a container.
const maxReasons = 20

// Reasons returns why tasks of a service do not run as its spec says: the number of tasks and the reason, each reason once. The tasks must
// be sorted as by task.Sort. nodes has at least the nodes that are down, by ID.
func Reasons(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) []string {
	groups := map[string][]*api.Task{}
	var reasons []string
	for slot := range Slots(tasks) {
		for i, t := range slot {
			if !needsReason(s, t, slot[0], nodes) {
				continue
			}
			text := kinds.Word(t.Status.State) + ": " + reason(s, t, slot[i+1:], nodes)
			if groups[text] == nil {
				reasons = append(reasons, text)
			}
			groups[text] = append(groups[text], t)
		}
	}
	for i, text := range reasons {
		reasons[i] = fmt.Sprintf("%d %s%s", len(groups[text]), text, nextStart(groups[text]...))
	}
	if more := len(reasons) - maxReasons; more > 1 {
		return append(reasons[:maxReasons], fmt.Sprintf("and %d more reasons: ctl service ps %s", more, s.Spec.Annotations.Name))
	}
	return reasons
}

// needsReason reports whether a task is part of why its slot is not as it should be. newest is the slot's newest task.
func needsReason(s *api.Service, t, newest *api.Task, nodes map[string]*api.Node) bool {
	node := nodes[t.NodeID]
	switch {
	case !task.Current(t):
		return task.Lost(t, node) && task.Live(newest) && !task.Running(newest)
	case task.Ended(t) && ofEarlierRun(s, t):
		return false
	case task.Up(t, node):
		return !kinds.IsJob(&s.Spec) && !task.UpToDate(s, t)
	}
	return !isDone(s, t)
}

// Reason returns why a task does not run as the spec says. older are the earlier tasks of its slot, the newest first.
func Reason(s *api.Service, t *api.Task, older []*api.Task, nodes map[string]*api.Node) string {
	return reason(s, t, older, nodes) + nextStart(t)
}

func reason(s *api.Service, t *api.Task, older []*api.Task, nodes map[string]*api.Node) string {
	switch node := nodes[t.NodeID]; {
	case task.Lost(t, node) && waitsForNode(s, t):
		return awaits(node, nodes)
	case task.Lost(t, node):
		return fmt.Sprintf("its node %s is down", kinds.Node().Name(node))
	case task.Running(t):
		return "has an earlier spec, and is still to be replaced"
	case task.Final(t):
		return reported(t) + "; " + whyFinal(t)
	case task.Ended(t):
		return reported(t)
	}
	if home := nodes[t.SlotState.GetHome()]; s.Spec.Sticky && task.Unplaced(t) && home.GetStatus().State == api.NodeStatus_DOWN {
		return awaits(home, nodes)
	}
	return whyNotStarted(t, older, nodes)
}

// whyNotStarted returns what a task waits for.
func whyNotStarted(t *api.Task, older []*api.Task, nodes map[string]*api.Node) string {
	switch waitOf(t, older, nodes) {
	case api.SlotState_RESTART_DELAY:
		if len(older) > 0 && older[0].Status.Err != "" {
			return "starts again after a pause; the last one has ended: " + older[0].Status.Err
		}
		return "starts again after a pause"
	case api.SlotState_PREDECESSOR:
		return "starts when the task before it has ended"
	case api.SlotState_NODE_DOWN:
		for _, o := range older {
			if task.Lost(o, nodes[o.NodeID]) {
				return awaits(nodes[o.NodeID], nodes)
			}
		}
		return cmp.Or(t.Status.Err, "waits for a node that is down, where an earlier task may still run; see: ctl node ls")
	}
	return reported(t)
}

// waitOf returns why a task waits. Cluster format 1 and Docker's managers do not store that, so it is inferred from the predecessor.
func waitOf(t *api.Task, older []*api.Task, nodes map[string]*api.Node) api.SlotState_Wait {
	switch {
	case task.Unplaced(t) && t.SlotState.GetWait() != api.SlotState_PREDECESSOR: // that outlasts any delay, but a predecessor frees room
		return api.SlotState_PLACEMENT
	case t.SlotState != nil:
		return t.SlotState.Wait
	case !task.Held(t), t.Status.Err != "", len(older) == 0:
		return api.SlotState_NOTHING
	case task.Lost(older[0], nodes[older[0].NodeID]):
		return api.SlotState_NODE_DOWN
	case task.Exited(older[0]), older[0].Status.Err != "":
		return api.SlotState_RESTART_DELAY
	}
	return api.SlotState_PREDECESSOR
}

// waitsForNode reports whether a task gets no successor while its node is down.
func waitsForNode(s *api.Service, t *api.Task) bool {
	return task.Wanted(t) && (t.SlotState.GetWait() == api.SlotState_NODE_DOWN || s.Spec.NodeLoss.GetWait() || task.RunsOnce(t))
}

// awaits says that a task waits for a node. The command names the node by its ID if another one has the same hostname.
func awaits(n *api.Node, nodes map[string]*api.Node) string {
	name := kinds.Node().Name(n)
	argument := name
	for _, other := range nodes {
		if other.ID != n.ID && kinds.Node().Name(other) == name {
			argument = n.ID
		}
	}
	return fmt.Sprintf("waits for node %s, which is down (if it is gone for good: ctl node rm --force %s)", name, argument)
}

// whyFinal returns why a task that has ended gets no successor.
func whyFinal(t *api.Task) string {
	switch attempts := t.SlotState.GetAttempts(); {
	case !task.Exited(t): // it was stopped, or lost
		return "it is not started again"
	case task.RunsOnce(t), task.Complete(t) && t.Spec.Restart.GetCondition() == api.RestartPolicy_ON_FAILURE, attempts == 0:
		return "its restart policy allows no restart"
	case attempts == 1:
		return "gave up after 1 attempt to restart it"
	default:
		return fmt.Sprintf("gave up after %d attempts to restart it", attempts)
	}
}

func reported(t *api.Task) string {
	return cmp.Or(t.Status.Err, t.Status.Message, "no reason was given")
}

// nextStart returns the end of a reason: when the first restart delay of some tasks is over, if that is stored.
func nextStart(tasks ...*api.Task) string {
	var first *types.Timestamp
	for _, t := range tasks {
		delayed := t.SlotState.GetWait() == api.SlotState_RESTART_DELAY && !task.Unplaced(t)
		if at := t.SlotState.GetNextStart(); delayed && at != nil && (first == nil || at.Compare(first) < 0) {
			first = at
		}
	}
	if first == nil {
		return ""
	}
	return "; the next start is at " + kinds.FormatTime(first)
}
