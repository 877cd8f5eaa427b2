package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// ConfirmationLead is how long before the end of a monitor period a heartbeat may come that confirms it.
const ConfirmationLead = time.Second

// ConfirmationDue returns until when the engine of a running task must have reported, to confirm that the task outlasts the monitor period.
// The dispatcher can ask for that heartbeat only in its reply to an earlier one, so the time is zero for a shorter monitor period.
func ConfirmationDue(s *api.Service, t *api.Task, n *api.Node) time.Time {
	monitor := progress.Monitor(s)
	if heartbeat, _ := types.DurationFromProto(n.GetStatus().HeartbeatPeriod); monitor < heartbeat { // 0 if it is not known
		return time.Time{}
	}
	return timeOf(t.RunningAt).Add(monitor - ConfirmationLead)
}

// Evidence is what is known about the tasks of a service.
type Evidence struct {
	Tasks      []*api.Task // in any order
	Node       func(id string) *api.Node
	HasEngines bool
	FailedJob  string // the name of a failed job that the service depends on, or ""
	Now        time.Time

	// IsConfirmed reports whether the engine of a running task has confirmed that it outlasts the monitor period. If it is nil, all have.
	IsConfirmed func(*api.Task) bool
	// UnchangedSince is for a client, whose clock may differ from the managers'. If it is set, all tasks count as started at that time.
	UnchangedSince time.Time
}

// tally counts the tasks that stand for the reachable slots of a service.
type tally struct {
	outdated int
	unplaced int // no node has room for them, which says nothing about their program
	steady   int // they have stayed up, or have done their work
	crashing int
	waiting  int // they are starting, or have not run for long enough

	restarted  int  // those of the waiting tasks that follow a crash
	isComplete bool // all tasks that the service wants are steady
	hasEvicted bool // the present placement has stopped a task that ran
	lastError  string

	unsettled    int           // the tasks with the present spec that do not run, or have been restarted and have not stayed up since
	longestCrash time.Duration // how long a task has run before it crashed, which the others must outlast

	again time.Time // when the next task will have run for long enough
}

func (found *tally) slots() int { return found.outdated + found.unplaced + found.tried() }

func (found *tally) tried() int { return found.steady + found.crashing + found.waiting }

func (found *tally) mostlyCrash() bool { return found.crashing > found.tried()/2 }

// showsThatItWorks reports whether the present spec has replaced the older ones, and stays up. In a large service, some task is always
// restarting, so after the update a majority is enough.
func (found *tally) showsThatItWorks(s *api.Service) bool {
	hasMajority := found.steady > found.tried()/2 && !progress.IsUnfinished(s.UpdateStatus)
	return found.outdated == 0 && found.steady > 0 && (found.waiting == 0 || hasMajority)
}

func (found *tally) hasLostAllNodes(s *api.Service) bool {
	return s.Spec.GetGlobal() != nil && found.slots() == 0 && (found.hasEvicted || s.Verdict.GetCause() == api.Verdict_NO_NODE)
}

// HasOutdatedTask reports whether a reachable slot of a service is still to get the present spec.
func (e Evidence) HasOutdatedTask(s *api.Service) bool { return e.weigh(s).outdated > 0 }

// HasUnsettledTask reports whether a task with the present spec does not run, or may be between two crashes.
func (e Evidence) HasUnsettledTask(s *api.Service) bool { return e.weigh(s).unsettled > 0 }

// HasMostlyCrashed reports whether most slots with the present spec have crashed, and have not stayed up since.
func (e Evidence) HasMostlyCrashed(s *api.Service) bool {
	found := e.weigh(s)
	return found.crashing+found.restarted > found.tried()/2
}

func (e Evidence) weigh(s *api.Service) *tally {
	// A program that crashes after eight seconds must not pass in the first five of its next run.
	isNews := func(t *api.Task) bool { return t.Meta.Version.Index > s.Verdict.GetSince() || s.Verdict == nil }
	found := &tally{longestCrash: max(progress.LongestFailedRun(s, e.Tasks, isNews), time.Duration(s.Verdict.GetLongestCrash())*time.Second)}
	stay := progress.Monitor(s) + found.longestCrash
	isInLoop := func(t *api.Task) bool { return task.Current(t) && t.SlotState.GetCrashes() >= maxExits }
	if slices.ContainsFunc(e.Tasks, isInLoop) && !slices.ContainsFunc(e.Tasks, task.Failed) { // the history is too short to tell
		stay = max(stay, recoveryTime)
	}

	nodes := map[string]*api.Node{}
	for _, t := range e.Tasks {
		if _, isKnown := nodes[t.NodeID]; !isKnown {
			nodes[t.NodeID] = e.Node(t.NodeID)
		}

		switch {
		case !task.Current(t):
			found.addHistory(s, t)
		case task.Lost(t, nodes[t.NodeID]), !progress.Counts(s, t, nodes):
		case task.Unplaced(t):
			found.unplaced++
			if progress.HasPresentSpec(s, t) {
				found.unsettled++
			}
		case isOutdated(s, t) && !lacksOnlyRotation(s, t):
			found.outdated++
		default:
			e.add(found, s, t, stay)
		}
	}

	found.isComplete = found.steady == found.slots() && progress.Of(s, e.Tasks, nodes).Reached()

	// A client cannot tell whether the managers have created all tasks yet.
	if end := e.UnchangedSince.Add(progress.Monitor(s)); e.Now.Before(end) {
		found.isComplete, found.again = false, end
	}
	return found
}

// addHistory notes what a task says that no longer stands for its slot.
func (found *tally) addHistory(s *api.Service, t *api.Task) {
	if task.Failed(t) && t.Status.Err != "" && task.UpToDate(s, t) {
		found.lastError = ": " + t.Status.Err
	}

	wasStoppedSince := !timeOf(t.SlotState.GetStopRequestedAt()).Before(changedAt(s))
	found.hasEvicted = found.hasEvicted || (t.RunningAt != nil && wasStoppedSince && hasOtherPlacement(s, t))
}

// add counts a task that has the present spec, and must run for some time.
func (e Evidence) add(found *tally, s *api.Service, t *api.Task, stay time.Duration) {
	end := cmp.Or(e.UnchangedSince, timeOf(t.RunningAt)).Add(stay)
	hasStayedUp := task.Running(t) && !e.Now.Before(end)
	if task.Running(t) && !hasStayedUp && (found.again.IsZero() || end.Before(found.again)) {
		found.again = end
	}

	switch {
	case hasStayedUp && (e.IsConfirmed == nil || e.IsConfirmed(t)), isSteadyWithoutRunning(t):
		found.steady++
	case hasStayedUp:
		found.waiting++
	case t.SlotState.GetCrashes() >= maxExits, hasGivenUp(s, t):
		found.crashing++
	case t.SlotState.GetCrashes() > 0, task.Failed(t):
		found.waiting++
		found.restarted++
	default:
		found.waiting++
	}

	if !task.Running(t) || (t.SlotState.GetAttempts() > 0 && !hasStayedUp) {
		found.unsettled++
	}
	if task.Failed(t) && t.Status.Err != "" {
		found.lastError = ": " + t.Status.Err
	}
}

// isSteadyWithoutRunning reports whether a task has exited as it is meant to, or waits for the next run of periodic work.
func isSteadyWithoutRunning(t *api.Task) bool {
	if task.Complete(t) {
		return t.Spec.Restart != nil && t.Spec.Restart.Condition != api.RestartPolicy_ANY && !task.StoppedServing(t)
	}
	return task.Rests(t)
}

// hasGivenUp reports whether a slot has failed, and gets no other task. One such failure does not outweigh that a spec has been stable.
func hasGivenUp(s *api.Service, t *api.Task) bool {
	if s.Verdict.GetState() == api.Verdict_STABLE && t.SlotState.GetCrashes()+1 < maxExits {
		return false
	}
	return (task.Final(t) && task.Failed(t)) || task.StoppedServing(t)
}

func isOutdated(s *api.Service, t *api.Task) bool {
	// Other managers do not record that the node of a task meets a later placement, too.
	isRecorded := s.Verdict != nil || progress.IsUnfinished(s.UpdateStatus)
	return !progress.HasPresentSpec(s, t) || (isRecorded && task.Live(t) && hasOtherPlacement(s, t))
}

// lacksOnlyRotation reports whether a task belongs to a failed update, whose pause has since held back other secrets or configs. Such a
// task can still show that the update has recovered.
func lacksOnlyRotation(s *api.Service, t *api.Task) bool {
	wanted, before := s.Spec.Task.GetContainer(), s.RolledOut.GetTask()
	if !progress.HasFailed(s.UpdateStatus) || before == nil || wanted == nil || t.Spec.GetContainer() == nil || hasOtherPlacement(s, t) {
		return false
	}

	withWantedData := func(spec *api.TaskSpec) *api.TaskSpec {
		spec = spec.Copy()
		if c := spec.GetContainer(); c != nil {
			c.Secrets, c.Configs = wanted.Secrets, wanted.Configs
		}
		return spec
	}
	changesMoreThanData := !servicespec.SameWork(withWantedData(before), &s.Spec.Task)
	hasOtherData := !servicespec.SameWork(&t.Spec, &s.Spec.Task)
	return changesMoreThanData && hasOtherData && servicespec.SameWork(withWantedData(&t.Spec), &s.Spec.Task)
}

// CrashesSinceItsUpdate reports whether the history of tasks shows that the present spec has crashed from the start.
func (e Evidence) CrashesSinceItsUpdate(s *api.Service) (found bool) {
	for _, t := range e.Tasks {
		switch {
		case !task.Failed(t) || t.RunningAt == nil || !task.UpToDate(s, t):
		case task.RanFor(t) >= recoveryTime:
			return false
		case timeOf(t.RunningAt).Sub(timeOf(s.UpdateStatus.GetStartedAt())) < recoveryTime:
			found = true
		}
	}
	return found
}

func hasOtherPlacement(s *api.Service, t *api.Task) bool {
	met, wanted := cmp.Or(t.SlotState.GetPlacement(), t.Spec.Placement), s.Spec.Task.Placement
	return met.Size()+wanted.Size() > 0 && !met.Equal(wanted)
}

// changedAt returns when the spec of a service has last changed.
func changedAt(s *api.Service) time.Time { return timeOf(cmp.Or(s.Meta.SpecAt, s.Meta.UpdatedAt)) }

func timeOf(t *types.Timestamp) time.Time { return time.Unix(t.GetSeconds(), int64(t.GetNanos())) }
