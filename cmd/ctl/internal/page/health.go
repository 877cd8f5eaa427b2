package page

import (
	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/progress"
	"holdfast/internal/task"
)

// shortfall says why a service has fewer tasks than it wants.
type shortfall int

const (
	complete shortfall = iota // it has not, or those that are missing have done their work
	starting
	troubled
)

// shortfallOf judges the tasks that stand for the slots now. The tasks must be sorted as by task.Sort.
func shortfallOf(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) shortfall {
	if kinds.Waits(s) {
		return complete
	}
	found := complete
	for slot := range progress.Slots(tasks) {
		for i, t := range slot {
			node := nodes[t.NodeID]
			if task.Live(t) && task.Lost(t, node) {
				return troubled
			}
			if !progress.Counts(s, t, nodes) || task.Up(t, node) || progress.IsGood(s, t, nodes) {
				continue
			}
			if t.Status.Err != "" || task.Ended(t) || i+1 < len(slot) && hasLetDown(s, slot[i+1], nodes) {
				return troubled
			}
			found = starting
		}
	}
	if progress.LacksSlots(s, tasks) && !kinds.IsJob(&s.Spec) { // a job makes its slots one after the other
		return troubled
	}
	return found
}

// hasLetDown reports whether a task is being replaced because of a fault that its successor may have, too.
func hasLetDown(s *api.Service, t *api.Task, nodes map[string]*api.Node) bool {
	if kinds.IsJob(&s.Spec) {
		return task.Failed(t) && task.OfRun(s, t)
	}
	return task.Exited(t) && task.UpToDate(s, t) || task.Lost(t, nodes[t.NodeID])
}

// stateOf sums a service up. A failure counts only while it is the last thing that has happened.
func stateOf(s *api.Service, r progress.Replicas, short shortfall) state {
	u, job := s.UpdateStatus, kinds.IsJob(&s.Spec)
	switch {
	case u.GetState() == api.UpdateStatus_PAUSED && progress.HasFailed(u):
		return state{bad, "update failed"}
	case progress.HasFailed(u):
		return state{bad, "rollback failed"}
	case job && kinds.LastRun(s).GetOutcome() == api.JobRun_FAILED:
		return state{bad, "run failed"}
	case short == troubled && r.Running == 0:
		return state{bad, "down"}
	case short == troubled:
		return state{warn, "degraded"}
	case progress.AwaitsPromotion(u):
		return state{busy, "canary"}
	case progress.IsPaused(u):
		return state{busy, "paused"}
	case u.GetState() == api.UpdateStatus_ROLLBACK_STARTED:
		return state{busy, "rolling back"}
	case u.GetState() == api.UpdateStatus_UPDATING:
		return state{busy, "updating"}
	case short == starting:
		return state{busy, "starting"}
	}
	return atRest(s, r)
}

func atRest(s *api.Service, r progress.Replicas) state {
	switch {
	case r.Running > 0:
		return state{good, "running"}
	case s.Spec.Schedule != nil:
		return state{idle, "scheduled"}
	case r.Completed > 0 && (r.Desired > 0 || kinds.IsJob(&s.Spec)):
		return state{good, "complete"}
	}
	return state{idle, "no tasks"}
}

// taskState sums a task up. One that no longer stands for its slot is history, whatever became of it.
func taskState(t *api.Task, node *api.Node) state {
	word := kinds.Word(t.Status.State)
	switch {
	case task.Lost(t, node) && task.Current(t):
		return state{bad, "unknown"}
	case task.Lost(t, node):
		return state{idle, "unknown"}
	case task.Running(t) && !task.Wanted(t):
		return state{busy, "stopping"}
	case !task.Current(t):
		return state{idle, word}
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
			justFailed[slot[1]] = hasLetDown(s, slot[1], nodes)
		}
	}
	return func(t *api.Task) state {
		if justFailed[t] {
			return state{bad, kinds.Word(t.Status.State)}
		}
		return taskState(t, nodes[t.NodeID])
	}
}

func nodeState(n *api.Node) state {
	switch {
	case n.Status.State == api.NodeStatus_DOWN && n.Spec.Availability == api.NodeSpec_DRAIN: // as planned
		return state{idle, "down, drained"}
	case n.Status.State == api.NodeStatus_DOWN:
		return state{bad, "down"}
	case n.Status.State != api.NodeStatus_READY:
		return state{busy, kinds.Word(n.Status.State)}
	case n.Spec.Availability == api.NodeSpec_DRAIN:
		return state{idle, "drained"}
	case n.Spec.Availability == api.NodeSpec_PAUSE:
		return state{idle, "paused"}
	}
	return state{good, "ready"}
}
