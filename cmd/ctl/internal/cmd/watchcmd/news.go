package watchcmd

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// The functions of this file say what is new about an object, or return "" if nothing is that people need to know.

// by returns who has made a change, and why. It is "" for what the managers do by themselves.
func by(ev client.Event) string {
	switch {
	case ev.Actor == "":
		return ""
	case ev.Message == "":
		return " by " + ev.Actor
	}
	return fmt.Sprintf(" by %s (%s)", ev.Actor, ev.Message)
}

// taskNews leaves out the states that a task passes through on its way. node may be nil.
func taskNews(ev client.Event, t *api.Task, node *api.Node) string {
	before := ev.Previous.GetTask().GetStatus()
	isNew := ev.Previous == nil || before.State != t.Status.State || before.Err != t.Status.Err
	if ev.Action == holdfast.Action_ACTION_REMOVE || !isNew || task.Parked(t) {
		return ""
	}

	image := display.ShortImage(t.Spec.GetContainer().GetImage())
	place := " (" + image[strings.LastIndex(image, "/")+1:] + ")"
	if node != nil {
		place = " on " + kinds.Node().Name(node) + place
	}

	switch state := task.StateWord(t); {
	case t.Status.State == api.TaskState_SHUTDOWN && ev.Type != client.Present && before.State < api.TaskState_STARTING:
		return "" // it has never run
	case t.Status.State == api.TaskState_SHUTDOWN:
		return "stopped" + place
	case state == task.WordUnhealthy:
		return "stopped as unhealthy" + place
	case task.Problem(t) != "":
		return state + place + ": " + display.PlainExits(task.Problem(t))
	case t.Status.State >= api.TaskState_RUNNING, ev.Type == client.Present:
		return state + place
	}
	return ""
}

// rolloutNews describes a change of a service that has left its spec alone.
func rolloutNews(ev client.Event, before, s *api.Service) string {
	if news := runNews(servicespec.LastJobRun(before), servicespec.LastJobRun(s)); news != "" {
		return news
	}

	was, is := servicestate.OfRollout(before), servicestate.OfRollout(s)
	hasEnded := before.UpdateStatus.GetState() != s.UpdateStatus.GetState() && !progress.IsUnfinished(s.UpdateStatus)
	switch {
	case hasEnded && s.UpdateStatus.GetState() == api.UpdateStatus_COMPLETED:
		return "update completed"
	case hasEnded && s.UpdateStatus.GetState() == api.UpdateStatus_ROLLBACK_COMPLETED:
		return "rollback completed"
	case was == is:
		return ""
	case is == servicestate.Canary:
		return "canaries are up, and wait for promotion"
	case is == servicestate.Paused:
		return "update paused" + by(ev)
	case is == servicestate.UpdateFailed, is == servicestate.RollbackFailed:
		return s.UpdateStatus.Message
	case was == servicestate.Canary:
		return "promoted" + by(ev)
	case progress.IsPaused(before.UpdateStatus) && !progress.IsPaused(s.UpdateStatus):
		return "update resumed" + by(ev)
	}
	return ""
}

// runNews describes the last run of a job. Either run may be nil.
func runNews(before, run *api.JobRun) string {
	isSame := before.GetIteration().Equal(run.GetIteration()) && before.GetOutcome() == run.GetOutcome()
	switch {
	case run == nil, before != nil && isSame:
		return ""
	case run.Outcome == api.JobRun_RUNNING:
		return "run started"
	case run.Outcome == api.JobRun_COMPLETE:
		return "run completed"
	}
	return strings.TrimSuffix("run "+display.Word(run.Outcome)+": "+run.Message, ": ")
}

// nodeNews describes the update of a node. changed names the fields of its spec that differ.
func nodeNews(ev client.Event, before, n *api.Node, changed string) string {
	was, is := before.ManagerStatus, n.ManagerStatus
	switch {
	case before.Spec.Availability != n.Spec.Availability:
		verbs := map[api.NodeSpec_Availability]string{
			api.NodeSpec_ACTIVE: "activated", api.NodeSpec_PAUSE: "paused", api.NodeSpec_DRAIN: "drained",
		}
		return verbs[n.Spec.Availability] + by(ev)
	case changed != "":
		return "updated (" + changed + ")" + by(ev)
	case is.GetLeader() && !was.GetLeader():
		return "is now the leader"
	case is != nil && is.Reachability != was.GetReachability():
		return "manager is " + display.Word(is.Reachability)
	case before.Status.State != n.Status.State:
		return "is " + display.Word(n.Status.State)
	}
	return ""
}

// deletionNews describes the start of a resource's deletion, and each step of it.
func deletionNews(ev client.Event, before, r *api.Resource) string {
	switch {
	case !kinds.IsDeleting(r):
		return ""
	case !kinds.IsDeleting(before):
		return "is being deleted" + by(ev) + command.AndWaitsFor(r)
	case command.WaitsFor(before) == command.WaitsFor(r):
		return ""
	case command.NamedFinalizers(before) == command.NamedFinalizers(r):
		return "has no children left" + command.AndWaitsFor(r)
	}

	released := before.Copy()
	released.Finalizers = slices.DeleteFunc(released.Finalizers, func(name string) bool { return slices.Contains(r.Finalizers, name) })
	return "was released from " + command.NamedFinalizers(released) + by(ev) + command.AndWaitsFor(r)
}

func releaseNews(before, r *api.Release) string {
	switch {
	case r.Failure != "" && before.Failure == "":
		return "failed: " + r.Failure
	case r.SucceededAt != nil && before.SucceededAt == nil:
		return "succeeded"
	}
	return ""
}
