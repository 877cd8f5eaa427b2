package progress

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// maxReasons is how many reasons are listed. Each task may have one of its own, if it names a node or a container.
const maxReasons = 20

// Reasons returns why tasks of a service do not run as its spec says: one line for each reason, with the tasks that it concerns.
// The tasks must be sorted as by task.Sort. nodes has at least the nodes that are down, by ID.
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
			c := causeOf(s, t, slot[i+1:], nodes)
			if groups[c] == nil {
				causes = append(causes, c)
			}
			groups[c] = append(groups[c], t)
		}
	}

	var reasons []string
	for _, c := range causes {
		reasons = append(reasons, c.sentence(groups[c], nodes))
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
	case IsStopped(s):
		return false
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
	return causeOf(s, t, older, nodes).sentence([]*api.Task{t}, nodes)
}

func causeOf(s *api.Service, t *api.Task, older []*api.Task, nodes map[string]*api.Node) cause {
	switch {
	case task.Lost(t, nodes[t.NodeID]):
		return whyLost(s, t, nodes)
	case task.Running(t):
		return cause{one: "still runs the previous version", several: "still run the previous version"}
	case task.StoppedServing(t):
		return ending(t).then("The restart condition does not restart it", "The restart condition does not restart them")
	case task.Final(t):
		return whyFinal(t)
	case task.Ended(t):
		return ending(t)
	}

	if IsPaused(s.UpdateStatus) && t.SlotState.GetWait() == api.SlotState_PREDECESSOR && slices.ContainsFunc(older, task.Live) {
		return inState(t.Status.State).waiting("for the update to continue, before the previous task is stopped")
	}
	return whyNotStarted(s, t, older, nodes)
}

// whyLost describes a task whose node is down.
func whyLost(s *api.Service, t *api.Task, nodes map[string]*api.Node) cause {
	node, state := nodes[t.NodeID], display.Word(t.Status.State)
	c := cause{one: "was last reported as " + state, several: "were last reported as " + state}

	switch {
	case localdata.Waits(t):
		return c.because(t.Status.Err)
	case waitsForNode(s, t):
		return awaits(c, isBound(s, t), node, nodes)
	}
	c.rest = fmt.Sprintf(", but node %s is down", kinds.Node().Name(node))
	return c
}

// Ending says how a task has ended, as the predicate of a sentence, such as "has failed with exit code 1".
func Ending(t *api.Task) string {
	c := ending(t)
	return c.one + c.rest
}

func ending(t *api.Task) cause {
	code, rest, hasCode := display.ExitCode(t.Status.Err)
	switch {
	case task.NeverHealthy(t), display.IsUnhealthy(t.Status.Err):
		return cause{one: "failed its health check and was stopped", several: "failed their health checks and were stopped"}
	case task.StoppedServing(t):
		return did(EarlyExit(t))
	case task.MayHaveFailedCheck(t):
		return did("exited with code 0, by itself or because a health check failed")
	case task.Complete(t) && t.Status.Err == "":
		return did("exited with code 0")
	case task.Failed(t) && hasCode:
		c := inState(t.Status.State)
		c.rest = " with exit code " + code + rest
		return c
	}
	return asReported(t)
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
func whyNotStarted(s *api.Service, t *api.Task, older []*api.Task, nodes map[string]*api.Node) cause {
	c := inState(t.Status.State)
	switch waitOf(t, older, nodes) {
	case api.SlotState_RESTART_DELAY:
		// People think of a slot as one task that starts again, so what has happened to the previous task is the news.
		if len(older) > 0 && task.Exited(older[0]) {
			return ending(older[0]).then("It starts again after the restart delay", "They start again after the restart delay")
		}
		return c.waiting("for the restart delay")
	case api.SlotState_PREDECESSOR:
		return c.waiting("for the previous task to stop")
	case api.SlotState_NODE_DOWN:
		for _, o := range older {
			if task.Lost(o, nodes[o.NodeID]) {
				return awaits(c, isBound(s, o), nodes[o.NodeID], nodes)
			}
		}
		return c.because(cmp.Or(t.Status.Err, "waiting for a node that is down, where an earlier task may still run; see: ctl node ls"))
	}
	return whyEngineWaits(t, older)
}

// whyEngineWaits returns what a task waits for that the managers do not hold back.
func whyEngineWaits(t *api.Task, older []*api.Task) cause {
	// An engine reports a task as running only once its container is healthy. It waits for that even if it cannot run the check.
	isStarting := t.Status.State == api.TaskState_STARTING
	test := t.Spec.GetContainer().GetHealthcheck().GetTest()
	isUnknownTest := len(test) > 0 && !slices.Contains([]string{"CMD", "CMD-SHELL", "NONE"}, test[0])

	switch c := inState(t.Status.State); {
	case t.Status.Err != "":
		return c.because(t.Status.Err)
	case isStarting && isUnknownTest:
		return c.because(fmt.Sprintf("the health check never runs, because its test begins with %q instead of CMD, CMD-SHELL or NONE", test[0]))
	case t.SlotState.GetReplaces() != "" && task.Assigned(t):
		return c.waiting("for the image and the container, before the previous task is stopped")
	case isStarting && len(test) == 0:
		return afterFailure(c.waiting("for the container to start, and to pass the image's health check if there is one"), t, older)
	case isStarting && test[0] != "NONE":
		return afterFailure(c.waiting("for the health check to pass"), t, older)
	}
	return asReported(t)
}

// afterFailure adds how a task's predecessor has failed, if that had the same spec. A service that never becomes healthy spends most of
// its time starting.
func afterFailure(c cause, t *api.Task, older []*api.Task) cause {
	if len(older) == 0 || !task.Failed(older[0]) || older[0].Status.Err == "" || !older[0].Spec.Equal(&t.Spec) {
		return c
	}
	end := ending(older[0])
	return c.then("The previous task "+end.one+end.rest, "The previous tasks "+end.several+end.rest)
}

// waitOf returns why a task waits. Docker's managers do not store that, so for their tasks it is inferred from the predecessor.
func waitOf(t *api.Task, older []*api.Task, nodes map[string]*api.Node) api.SlotState_Wait {
	switch {
	case localdata.Waits(t):
		return api.SlotState_PLACEMENT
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

// isBound reports whether the slot of a task waits for the task's node, however long that is down.
func isBound(s *api.Service, t *api.Task) bool {
	isGlobal := s.Spec.GetGlobal() != nil || s.Spec.GetGlobalJob() != nil
	return isGlobal || s.Spec.NodeLoss.GetWait() || task.RunsOnce(t) || localdata.Binds(&s.Spec, &t.Spec)
}

// awaits adds that tasks wait for a node. Only a wait without an end calls for the node's removal. That command names the node by its ID
// if another one has the same hostname.
func awaits(c cause, isEndless bool, n *api.Node, nodes map[string]*api.Node) cause {
	name := kinds.Node().Name(n)
	c = c.waiting("for node " + name + ", which is down")
	if !isEndless {
		return c.then("It moves to another node unless that one returns in time", "They move to other nodes unless that one returns in time")
	}

	argument := name
	for _, other := range nodes {
		if other.ID != n.ID && kinds.Node().Name(other) == name {
			argument = n.ID
		}
	}

	wayOut := "If the node is gone for good: ctl node rm --force " + argument
	return c.then(wayOut, wayOut)
}

// whyFinal returns how a task has ended, and why it gets no successor.
func whyFinal(t *api.Task) cause {
	attempts := t.SlotState.GetAttempts()
	isDone := task.Complete(t) && t.Spec.Restart.GetCondition() == api.RestartPolicy_ON_FAILURE

	switch {
	case !task.Exited(t): // it was stopped, or lost
		return ending(t).then("It will not be restarted", "They will not be restarted")
	case task.RunsOnce(t), isDone, attempts == 0:
		const why = "The restart policy does not allow a restart"
		return ending(t).then(why, why)
	}
	why := "The managers gave up after " + display.Count(attempts, "restart attempt")
	return ending(t).then(why, why)
}

// asReported returns the state of a task, with its error or its message.
func asReported(t *api.Task) cause {
	c, state := inState(t.Status.State), display.Word(t.Status.State)

	if t.Status.State == api.TaskState_READY && t.Status.Message == "prepared" && t.Status.Err == "" { // it is what "ready" means
		return c
	}

	// A message often only repeats the state, as in "preparing" or "assigned to worker1".
	if more, repeats := strings.CutPrefix(t.Status.Message, state); repeats && t.Status.Err == "" {
		c.rest = more
		return c
	}
	return c.because(cmp.Or(t.Status.Err, t.Status.Message))
}

// isDelayed reports whether only the restart delay holds a task back.
func isDelayed(t *api.Task) bool {
	return t.SlotState.GetWait() == api.SlotState_RESTART_DELAY && !task.Unplaced(t)
}
