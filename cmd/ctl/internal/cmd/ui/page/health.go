package page

import (
	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
)

// stateOf returns how the web UI shows the state of a service.
func stateOf(v servicestate.State) state {
	levels := map[servicestate.Level]level{
		servicestate.Failure: bad, servicestate.Warning: warn, servicestate.InProgress: busy, servicestate.Good: good, servicestate.Idle: idle,
	}
	return state{levels[v.Level()], string(v)}
}

// taskState sums a task up. One that no longer stands for its slot is history, whatever became of it.
func taskState(t *api.Task, node *api.Node) state {
	word := task.StateWord(t)
	switch {
	case task.Lost(t, node) && task.Current(t):
		return state{bad, "unknown"}
	case task.Lost(t, node):
		return state{idle, "unknown"}
	case task.Running(t) && !task.Wanted(t):
		return state{busy, "stopping"}
	case task.Parked(t): // it only keeps the slot of a stopped service
		return state{idle, "stopped"}
	case !task.Current(t):
		return state{idle, word}
	case word == task.WordUnhealthy:
		return state{bad, word}
	case word == task.WordExited:
		return state{warn, word}
	case task.Running(t), task.Complete(t):
		return state{good, word}
	case task.Ended(t):
		return state{bad, word}
	case t.Status.Err != "":
		return state{warn, word}
	}
	return state{busy, word}
}

// taskStates is taskState for the sorted tasks of a service. A failure is not history while its successor waits for the restart delay.
func taskStates(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) func(*api.Task) state {
	justFailed := map[*api.Task]bool{}
	for slot := range progress.Slots(tasks) {
		if len(slot) > 1 && task.Live(slot[0]) && !task.Running(slot[0]) && task.Exited(slot[1]) {
			justFailed[slot[1]] = servicestate.HasLetDown(s, slot[1], nodes)
		}
	}
	return func(t *api.Task) state {
		if justFailed[t] {
			return state{bad, task.StateWord(t)}
		}
		return taskState(t, nodes[t.NodeID])
	}
}

// nodeState sums a node up without regard to its tasks. drains.state also knows whether a drain has finished.
func nodeState(n *api.Node) state {
	switch {
	case n.Status.State == api.NodeStatus_DOWN && n.Spec.Availability == api.NodeSpec_DRAIN: // as planned
		return state{idle, "down, drained"}
	case n.Status.State == api.NodeStatus_DOWN:
		return state{bad, "down"}
	case n.Status.State != api.NodeStatus_READY:
		return state{busy, display.Word(n.Status.State)}
	case n.Spec.Availability == api.NodeSpec_DRAIN:
		return state{idle, "drained"}
	case n.Spec.Availability == api.NodeSpec_PAUSE:
		return state{idle, "paused"}
	}
	return state{good, "ready"}
}
