package progress

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/terminal/display"
)

// maxReasons is how many reasons are listed. Each task may have one of its own, if it names a node or a container.
const maxReasons = 20

// outdatedReason is the reason of a task that runs, but not with the service's current spec.
const outdatedReason = "the task still runs the previous version"

// A cause is what the tasks of one line of Reasons have in common.
type cause struct {
	state  api.TaskState
	isLost bool // the state is the last one that the node reported before it went down
	reason string
}

// Reasons returns why tasks of a service do not run as its spec says: one sentence for each reason, with the number of tasks. The tasks
// must be sorted as by task.Sort. nodes has at least the nodes that are down, by ID.
func Reasons(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) []string {
	return reasonsOf(s, tasks, nodes, func(*api.Task) bool { return true })
}

// Obstacles is Reasons without the tasks that still run the previous version.
func Obstacles(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) []string {
	return reasonsOf(s, tasks, nodes, func(t *api.Task) bool { return !task.Up(t, nodes[t.NodeID]) })
}

func reasonsOf(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, counts func(*api.Task) bool) []string {
	groups := map[cause][]*api.Task{}
	var causes []cause
	for slot := range Slots(tasks) {
		for i, t := range slot {
			if !needsReason(s, t, slot[0], nodes) || !counts(t) {
				continue
			}
			c := cause{t.Status.State, task.Lost(t, nodes[t.NodeID]), reason(s, t, slot[i+1:], nodes)}
			if groups[c] == nil {
				causes = append(causes, c)
			}
			groups[c] = append(groups[c], t)
		}
	}
	var reasons []string
	for _, c := range causes {
		reasons = append(reasons, c.sentence(len(groups[c]))+nextStart(groups[c]...))
	}
	if more := len(reasons) - maxReasons; more > 1 {
		return append(reasons[:maxReasons], fmt.Sprintf("and %d more reasons: ctl service ps %s", more, s.Spec.Annotations.Name))
	}
	return reasons
}

// sentence says that n tasks have this cause.
func (c cause) sentence(n int) string {
	switch state := display.Word(c.state); {
	case c.reason == outdatedReason:
		return subject(n, "still runs", "still run") + " the previous version"
	case c.isLost:
		return subject(n, "was", "were") + " last reported as " + state + ": " + c.reason
	case c.reason == state: // an engine's message often only repeats the state
		return InState(n, c.state)
	}
	return InState(n, c.state) + ": " + c.reason
}

// InState returns a sentence such as "2 tasks are pending" or "1 task has failed".
func InState[N int | uint64](n N, state api.TaskState) string {
	switch state {
	case api.TaskState_FAILED:
		return subject(n, "has", "have") + " failed"
	case api.TaskState_REJECTED:
		return subject(n, "was", "were") + " rejected"
	case api.TaskState_SHUTDOWN:
		return subject(n, "was", "were") + " shut down"
	case api.TaskState_REMOVE:
		return subject(n, "is", "are") + " being removed"
	default:
		return subject(n, "is", "are") + " " + display.Word(state)
	}
}

// subject returns a number of tasks, followed by the form of a verb that agrees with it.
func subject[N int | uint64](n N, singular, plural string) string {
	if n == 1 {
		return "1 task " + singular
	}
	return fmt.Sprintf("%d tasks %s", n, plural)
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
		return !servicespec.IsJob(&s.Spec) && !task.UpToDate(s, t)
	}
	return !isDone(s, t)
}

// Reason returns why a task does not run as the spec says. older are the earlier tasks of its slot, the newest first.
func Reason(s *api.Service, t *api.Task, older []*api.Task, nodes map[string]*api.Node) string {
	return reason(s, t, older, nodes) + nextStart(t)
}

func reason(s *api.Service, t *api.Task, older []*api.Task, nodes map[string]*api.Node) string {
	switch node := nodes[t.NodeID]; {
	case task.Lost(t, node) && waitsForNode(s, t) && awaitsRestoredNode(s, t, node):
		return localdata.Unheard(kinds.Node().Name(node))
	case task.Lost(t, node) && waitsForNode(s, t):
		return awaits(node, nodes)
	case task.Lost(t, node):
		return fmt.Sprintf("node %s is down", kinds.Node().Name(node))
	case task.Running(t):
		return outdatedReason
	case task.StoppedServing(t):
		return EarlyExit(t) + "; the restart condition does not restart it"
	case task.Final(t):
		return reported(t) + "; " + whyFinal(t)
	case task.Ended(t):
		return reported(t)
	}
	if home := nodes[t.SlotState.GetHome()]; s.Spec.Sticky && task.Unplaced(t) && home.GetStatus().State == api.NodeStatus_DOWN {
		return awaits(home, nodes)
	}
	if IsPaused(s.UpdateStatus) && t.SlotState.GetWait() == api.SlotState_PREDECESSOR && slices.ContainsFunc(older, task.Live) {
		return "waiting for the update to continue, before the previous task is stopped"
	}
	return whyNotStarted(t, older, nodes)
}

// EarlyExit says why it is a failure that a task has exited with 0, for a task that has stopped serving.
func EarlyExit(t *api.Task) string {
	switch {
	case task.NeverHealthy(t):
		return t.Status.Err
	case task.ExitedTooSoon(t): // the image may have a health check, of which the managers know nothing
		return "exited with code 0 within the monitor period, by itself or because a health check failed"
	}
	return "exited with code 0 although it publishes ports"
}

// whyNotStarted returns what a task waits for.
func whyNotStarted(t *api.Task, older []*api.Task, nodes map[string]*api.Node) string {
	switch waitOf(t, older, nodes) {
	case api.SlotState_RESTART_DELAY:
		if len(older) > 0 && older[0].Status.Err != "" {
			return "waiting for the restart delay; the previous task ended with: " + older[0].Status.Err
		}
		return "waiting for the restart delay"
	case api.SlotState_PREDECESSOR:
		return "waiting for the previous task to stop"
	case api.SlotState_NODE_DOWN:
		for _, o := range older {
			if task.Lost(o, nodes[o.NodeID]) {
				return awaits(nodes[o.NodeID], nodes)
			}
		}
		return cmp.Or(t.Status.Err, "waiting for a node that is down, where an earlier task may still run; see: ctl node ls")
	}
	return whyEngineWaits(t, older)
}

// whyEngineWaits returns what a task waits for that the managers do not hold back.
func whyEngineWaits(t *api.Task, older []*api.Task) string {
	// An engine reports a task as running only once its container is healthy. It waits for that even if it cannot run the check.
	isStarting := t.Status.State == api.TaskState_STARTING
	test := t.Spec.GetContainer().GetHealthcheck().GetTest()
	isUnknownTest := len(test) > 0 && !slices.Contains([]string{"CMD", "CMD-SHELL", "NONE"}, test[0])

	switch {
	case t.Status.Err != "":
		return t.Status.Err
	case isStarting && isUnknownTest:
		return fmt.Sprintf("its health check never runs, because the test begins with %q instead of CMD, CMD-SHELL or NONE", test[0])
	case t.SlotState.GetReplaces() != "" && task.Assigned(t):
		return "waiting for its image and its container, before the previous task is stopped"
	case isStarting && len(test) == 0:
		return "waiting for its container to start, and to pass the image's health check if there is one" + afterFailure(t, older)
	case isStarting && test[0] != "NONE":
		return "waiting for its health check to pass" + afterFailure(t, older)
	}
	return reported(t)
}

// afterFailure returns the error of a task's predecessor, if that had the same spec. A service that never becomes healthy spends most of
// its time starting.
func afterFailure(t *api.Task, older []*api.Task) string {
	if len(older) == 0 || !task.Failed(older[0]) || older[0].Status.Err == "" || !older[0].Spec.Equal(&t.Spec) {
		return ""
	}
	return "; the previous task ended with: " + older[0].Status.Err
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

// awaitsRestoredNode reports whether a restore is the only reason why a task waits for its node. Only then does a drain end the wait.
func awaitsRestoredNode(s *api.Service, t *api.Task, n *api.Node) bool {
	waitsAnyway := s.Spec.Sticky || s.Spec.NodeLoss.GetWait() || task.RunsOnce(t)
	return n.GetStatus().Unheard && localdata.Matters(&s.Spec) && !waitsAnyway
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
	return fmt.Sprintf("waiting for node %s, which is down (if it is gone for good: ctl node rm --force %s)", name, argument)
}

// whyFinal returns why a task that has ended gets no successor.
func whyFinal(t *api.Task) string {
	switch attempts := t.SlotState.GetAttempts(); {
	case !task.Exited(t): // it was stopped, or lost
		return "the task will not be restarted"
	case task.RunsOnce(t), task.Complete(t) && t.Spec.Restart.GetCondition() == api.RestartPolicy_ON_FAILURE, attempts == 0:
		return "the restart policy does not allow a restart"
	case attempts == 1:
		return "gave up after 1 restart attempt"
	default:
		return fmt.Sprintf("gave up after %d restart attempts", attempts)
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
	return "; the next start is at " + display.Time(first)
}
