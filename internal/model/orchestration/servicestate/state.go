// Package servicestate summarizes the state of a service in one or two words. The web UI, ctl, the metrics and the outcomes of releases
// all use it, so that they agree.
//
//	task.Sort(tasks)
//	if state := servicestate.Of(service, tasks, nodes, time.Now()); state.Level() == servicestate.Failure {
//		fmt.Println(service.Spec.Annotations.Name, state)
//	}
//
// A state describes the present, and is never stored. Whether a spec has worked is the subject of package verdict.
package servicestate

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// State is the state of a service, as it is shown to users.
type State string

// The states, from the most urgent to the least.
const (
	UpdateFailed   State = "update failed"
	RollbackFailed State = "rollback failed"
	RunFailed      State = "run failed"
	Down           State = "down"
	Degraded       State = "degraded"
	Crashing       State = "keeps exiting"
	Canary         State = "canary"
	Paused         State = "paused"
	RollingBack    State = "rolling back"
	Updating       State = "updating"
	Starting       State = "starting"
	Running        State = "running"
	Scheduled      State = "scheduled"
	Complete       State = "complete"
	Stopped        State = "stopped"
	NoTasks        State = "no tasks"
)

// Level says how much attention a state needs.
type Level int

// The levels.
const (
	Idle Level = iota
	Good
	InProgress
	Warning
	Failure
)

// Level returns how much attention a service in this state needs.
func (s State) Level() Level {
	switch s {
	case UpdateFailed, RollbackFailed, RunFailed, Down:
		return Failure
	case Degraded, Crashing:
		return Warning
	case Canary, Paused, RollingBack, Updating, Starting:
		return InProgress
	case Running, Complete:
		return Good
	default:
		return Idle
	}
}

// Of returns the state of a service. The tasks must be sorted as by task.Sort. nodes has the nodes by ID.
func Of(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, now time.Time) State {
	short := shortfallOf(s, tasks, nodes)
	if short != troubled && Crashes(tasks, now) != "" {
		short = betweenCrashes
	}
	return stateOf(s, progress.ReplicasOf(s, slices.Values(tasks), nodes), short)
}

// OfCounts returns the state of a service from the numbers of its tasks, which is much faster than Of. It treats every missing task as
// failed, even if that task is only starting. If the result is Down or Degraded, Of may return a better state. It does
// not see tasks that run between two crashes.
func OfCounts(s *api.Service, r progress.Replicas) State {
	if r.Running < r.Desired {
		return stateOf(s, r, troubled)
	}
	return stateOf(s, r, none)
}

// shortfall says why a service has fewer tasks than it wants.
type shortfall int

const (
	none shortfall = iota // no task is missing, or the missing tasks have completed
	resting
	starting
	betweenCrashes // no task is missing at the moment
	troubled
)

// shortfallOf judges the tasks that stand for the slots now. The tasks must be sorted as by task.Sort.
func shortfallOf(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) shortfall {
	if servicespec.JobWaits(s) {
		return none
	}
	found := none
	for slot := range progress.Slots(tasks) {
		for i, t := range slot {
			node := nodes[t.NodeID]
			if task.Live(t) && task.Lost(t, node) {
				return troubled
			}
			if !progress.Counts(s, t, nodes) || task.Up(t, node) || progress.IsGood(s, t, nodes) {
				continue
			}
			if slices.ContainsFunc(slot[i+1:], func(o *api.Task) bool { return task.Wanted(o) && task.Up(o, nodes[o.NodeID]) }) {
				continue // it is to take over from a task that still does the slot's work
			}
			if i+1 < len(slot) && isResting(t, slot[i+1]) {
				found = max(found, resting)
				continue
			}
			followsFailure := i+1 < len(slot) && HasLetDown(s, slot[i+1], nodes)
			if t.Status.Err != "" || task.Ended(t) || followsFailure {
				return troubled
			}
			found = starting
		}
	}
	if progress.LacksSlots(s, tasks) && !servicespec.IsJob(&s.Spec) { // a job makes its slots one after the other
		return troubled
	}
	return found
}

// HasLetDown reports whether a task is being replaced because of a fault that its successor may have, too.
func HasLetDown(s *api.Service, t *api.Task, nodes map[string]*api.Node) bool {
	if servicespec.IsJob(&s.Spec) {
		return task.Failed(t) && task.OfRun(s, t)
	}
	hasExitedWithPresentSpec := task.Exited(t) && task.UpToDate(s, t)
	return hasExitedWithPresentSpec || task.Lost(t, nodes[t.NodeID])
}

// stateOf summarizes a service. A failure counts only while it is the last thing that has happened.
func stateOf(s *api.Service, r progress.Replicas, short shortfall) State {
	switch rollout := OfRollout(s); {
	case rollout.Level() == Failure, rollout == Stopped:
		return rollout
	case short == troubled && r.Running == 0:
		return Down
	case short == troubled:
		return Degraded
	case short == betweenCrashes:
		return Crashing
	case rollout != "":
		return rollout
	case short == starting:
		return Starting
	case short == resting && r.Running == 0:
		return Scheduled
	}
	return atRest(s, r)
}

func atRest(s *api.Service, r progress.Replicas) State {
	switch {
	case r.Running > 0:
		return Running
	case s.Spec.Schedule != nil:
		return Scheduled
	case r.Completed > 0 && (r.Desired > 0 || servicespec.IsJob(&s.Spec)):
		return Complete
	}
	return NoTasks
}
