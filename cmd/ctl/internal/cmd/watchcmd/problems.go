package watchcmd

import (
	"cmp"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// problemIn returns what has gone wrong in an event, or "". A problem that the object had before is none of this event.
func problemIn(ev client.Event) string {
	if ev.Action == holdfast.Action_ACTION_REMOVE {
		return ""
	}
	if now := problemOf(ev.Object); now != problemOf(ev.Previous) || isAnotherRun(ev) {
		return now
	}
	return ""
}

// isAnotherRun reports whether the last run of a job is a new one. It may have failed just as the one before it did.
func isAnotherRun(ev client.Event) bool {
	before, now := ev.Previous.GetService(), ev.Object.GetService()
	return before != nil && now != nil && !servicespec.LastJobRun(before).GetIteration().Equal(servicespec.LastJobRun(now).GetIteration())
}

// problemOf returns what is wrong with an object, or "". o may be nil.
func problemOf(o *holdfast.Object) string {
	switch v := o.Value().(type) {
	case *api.Task:
		return problemOfTask(v)
	case *api.Service:
		return problemOfService(v)
	case *api.Node:
		return problemOfNode(v)
	case *api.Release:
		return v.Failure
	}
	return ""
}

func problemOfTask(t *api.Task) string {
	hasEndedBadly := task.Failed(t) || task.NeverHealthy(t) || task.StoppedServing(t) || t.Status.State == api.TaskState_ORPHANED
	switch {
	case hasEndedBadly, task.Unplaced(t):
		return display.PlainExits(cmp.Or(task.Problem(t), t.Status.Message, task.StateWord(t)))
	case task.Complete(t) && task.ShouldKeepRunning(t):
		return "it has exited with code 0, although it should keep running"
	case task.MayHaveFailedCheck(t):
		return task.Problem(t)
	}
	return ""
}

func problemOfService(s *api.Service) string {
	if run := servicespec.LastJobRun(s); run.GetOutcome() == api.JobRun_FAILED {
		return cmp.Or(run.Message, "its run has failed")
	}
	if state := servicestate.OfRollout(s); state == servicestate.UpdateFailed || state == servicestate.RollbackFailed {
		return s.UpdateStatus.Message
	}
	return ""
}

func problemOfNode(n *api.Node) string {
	switch {
	case n.ManagerStatus.GetReachability() == api.RaftMemberStatus_UNREACHABLE:
		return "its manager is unreachable"
	case n.Status.State == api.NodeStatus_DOWN:
		return cmp.Or(n.Status.Message, "it is down")
	}
	return ""
}
