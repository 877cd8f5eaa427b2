package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
)

// busyFactor and idleFactor say how many times --timeout a service may stay as it is, while an engine works on a task and otherwise.
const busyFactor, idleFactor = 10, 2

// completionGrace is how long managers without verdicts get to record that an update is complete, once its tasks have stayed up. If the
// user's next change overtook that record, a rollback would skip this version. An update with a long delay completes much later.
const completionGrace = time.Second

// service is a service that is being waited for, with its tasks.
type service struct {
	name  string // or the ID, until the service is known
	now   *api.Service
	asked *api.Service // as the command has stored it, if its spec is what is waited for
	tasks map[string]*api.Task
	since uint64 // the revision at which waiting began

	leaves      []string  // the nodes that its tasks are to leave, if that is what is waited for
	scaling     *scaling  // if only the tasks that a scaling adds or removes are waited for
	stops       bool      // the end of its tasks is what is waited for
	rebalancing bool      // at some time since waiting began
	rollingBack bool      // when waiting began
	runs        bool      // when waiting began, a run of the job went on that somebody had asked for
	moved       time.Time // when something about it last changed
	needs       time.Time // when something about the services that it depends on last changed
	waits       bool      // for one of them, which ctl waits for, too
	over        bool
	err         error // why it is over, if it does not run as wanted
}

func newService(id string, since uint64) *service {
	return &service{name: id, since: since, moved: time.Now(), tasks: map[string]*api.Task{}}
}

// count counts the tasks that are as wanted.
func (s *service) count(nodes map[string]*api.Node) progress.Count {
	count := progress.Of
	if s.scaling != nil && !progress.IsStopped(s.now) {
		count = progress.OfScaling
	}
	c := count(s.now, slices.Collect(maps.Values(s.tasks)), nodes)
	for _, t := range s.tasks {
		if s.awaitsStop(t, nodes) {
			c.Others++
		}
	}
	return c
}

// awaitsStop reports whether a task still runs, though its service is scaled to zero. A script may be about to copy its data.
func (s *service) awaitsStop(t *api.Task, nodes map[string]*api.Node) bool {
	replicated := s.now.Spec.GetReplicated()
	return replicated != nil && replicated.Replicas == 0 && !progress.IsStopped(s.now) && task.Up(t, nodes[t.NodeID])
}

// judge decides whether waiting is over. Otherwise it returns when to look again, if nothing happens until then.
func (s *service) judge(now time.Time, nodes map[string]*api.Node, timeout time.Duration) time.Time {
	if s.leaves != nil {
		return s.judgeLeaving(now, nodes, timeout)
	}
	if s.now == nil {
		s.end(errkind.New(errkind.NotFound, "was removed").On("service", s.name))
		return now
	}
	switch {
	case s.stops:
		return s.judgeStop(now, nodes, timeout)
	case progress.IsStopped(s.now):
		s.end(errStopped(s.now, "was stopped before its tasks had stayed up"))
	case s.isOverwritten() && progress.WasStable(s.now, s.asked.Meta.SpecVersion.Index):
		s.end(nil)
	case s.isOverwritten() && !s.wasRolledBack():
		s.end(s.replacedError())
	case s.isScheduled(), s.awaitsPromotion() && s.scaling == nil && !s.wasStopped():
		s.end(nil)
	case servicespec.JobWaits(s.now) && servicestate.OfRollout(s.now) == servicestate.RunFailed:
		s.fail(nodes, "its run has failed")
	case servicespec.JobWaits(s.now):
		s.end(nil)
	case s.scaling != nil:
		return s.awaitScaling(now, nodes, timeout)
	default:
		return s.awaitVerdict(now, nodes, timeout)
	}
	return now
}

// verdict returns what the managers have found. If they store no verdict, it is derived, and may change at the time again.
func (s *service) verdict(now time.Time, nodes map[string]*api.Node) (_ *api.Verdict, again time.Time) {
	since := s.moved
	if servicestate.OfRollout(s.now) == servicestate.Updating || servicestate.OfRollout(s.now) == servicestate.RollingBack {
		since = since.Add(completionGrace)
	}

	return verdict.Current(s.now, func() verdict.Evidence {
		e := s.evidence(now, nodes)
		e.UnchangedSince = since
		return e
	})
}

func (s *service) evidence(now time.Time, nodes map[string]*api.Node) verdict.Evidence {
	return verdict.Evidence{Tasks: s.sorted(), Node: func(id string) *api.Node { return nodes[id] }, HasEngines: true, Now: now}
}

// awaitVerdict is judge for a service that is to converge.
func (s *service) awaitVerdict(now time.Time, nodes map[string]*api.Node, timeout time.Duration) time.Time {
	s.rebalancing = s.rebalancing || s.now.Rebalancing
	if !s.count(nodes).Reached() || s.now.Rebalancing || s.wasStopped() {
		return s.judgeDelay(now, nodes, timeout)
	}

	v, again := s.verdict(now, nodes)
	// A constraint alone is the way to switch a global service off.
	hasNewWork := s.asked.GetPreviousSpec() != nil && !servicespec.SameWork(&s.asked.PreviousSpec.Task, &s.asked.Spec.Task)
	needsNoVerdict := progress.WantsNoTasks(s.now) || (servicespec.IsJob(&s.now.Spec) && s.count(nodes).Wanted > 0)

	switch why := progress.Unmoved(s.sorted()); {
	case s.rebalancing && len(why) > 0:
		s.end(errkind.New(errkind.Invalid, "could not be rebalanced: %s", strings.Join(why, "; ")).On("service", s.name).
			WithHint("to try again: ctl service rebalance %s", s.name))
	case v.Cause == api.Verdict_NO_NODE && hasNewWork:
		s.fail(nodes, v.Reason)
	case !v.Converged && !needsNoVerdict:
		return s.awaitMonitoring(now, nodes, timeout, again)
	case s.wasRolledBack():
		s.fail(nodes, "its update was rolled back")
	default:
		s.end(nil)
	}
	return now
}

// awaitMonitoring is judge for tasks that run, and have yet to stay up. The managers may never say so, if their controllers are turned off.
func (s *service) awaitMonitoring(now time.Time, nodes map[string]*api.Node, timeout time.Duration, again time.Time) time.Time {
	if !again.IsZero() || timeout == 0 {
		return again
	}

	const longestCrash = time.Minute
	if end := s.moved.Add(progress.Monitor(s.now) + longestCrash + idleFactor*timeout); now.Before(end) {
		return end
	}
	return s.judgeDelay(now, nodes, timeout)
}

// isMovedBy reports whether a change of the service is progress. A verdict or the completion of an update only records what its tasks did.
func (s *service) isMovedBy(changed *api.Service) bool {
	if s.now == nil || s.now.Meta.SpecVersion.Index != changed.Meta.SpecVersion.Index {
		return true
	}

	completes := progress.IsUnfinished(s.now.UpdateStatus) && !progress.IsUnfinished(changed.UpdateStatus)
	return !completes && changed.Verdict.Equal(s.now.Verdict)
}

// wasStopped reports whether somebody else has scaled the service to zero before the spec that is waited for had worked.
func (s *service) wasStopped() bool {
	isOpen := s.now.Verdict != nil && s.now.Verdict.State != api.Verdict_STABLE
	return s.asked != nil && !progress.WantsNoTasks(s.asked) && progress.WantsNoTasks(s.now) && isOpen && !s.wasRolledBack()
}

// wasRolledBack reports whether the change that is waited for was taken back. The rollback of a stack looks like any other update, except
// in the records of the service's versions.
func (s *service) wasRolledBack() bool {
	isLaterRollback := func(r *api.VersionRecord) bool { return r.Rollback && r.Revision > s.since }
	byItsStatus := !s.rollingBack && progress.IsRollback(s.now.UpdateStatus)
	return s.scaling == nil && (byItsStatus || slices.ContainsFunc(s.now.VersionRecords, isLaterRollback))
}

// isOverwritten reports whether another update or a rollback has overtaken the spec that is waited for.
func (s *service) isOverwritten() bool {
	isLater := s.asked != nil && s.now.Meta.SpecVersion.Index > s.asked.Meta.SpecVersion.Index
	return isLater && servicespec.Overwrites(&s.asked.Spec, &s.now.Spec)
}

func (s *service) replacedError() error {
	return errkind.New(errkind.Invalid, "another update has replaced this spec before its tasks had stayed up").On("service", s.name).
		WithHint("to see who made it: ctl service history %s", s.name)
}

func (s *service) awaitsPromotion() bool { return progress.AwaitsPromotion(s.now.GetUpdateStatus()) }

// judgeDelay gives up a service that will not run as wanted, or that does not get on.
func (s *service) judgeDelay(now time.Time, nodes map[string]*api.Node, timeout time.Duration) time.Time {
	if progress.IsPaused(s.now.UpdateStatus) && !s.awaitsPromotion() && s.scaling == nil {
		why := "its update is paused"
		if progress.HasFailed(s.now.UpdateStatus) {
			why += ", because it has failed"
		}
		s.fail(nodes, why)
		return now
	}
	if s.keepsExiting() {
		s.fail(nodes, "its tasks keep exiting")
		return now
	}
	patience, limited := s.patience(nodes, timeout)
	if !limited {
		return time.Time{}
	}
	last := s.moved
	if s.needs.After(last) {
		last = s.needs
	}
	if end := last.Add(patience); now.Before(end) {
		return end
	}
	why := fmt.Sprintf("there was no progress for %v", patience)
	if s.wasStopped() {
		why = "it was scaled to 0 before its tasks had stayed up"
	}
	s.fail(nodes, why)
	return now
}

// keepsExiting reports whether too many tasks with the present spec have exited since waiting began.
func (s *service) keepsExiting() bool {
	return verdict.KeepsExiting(s.now, s.awaited(), s.hasChangedSince)
}

// hasChangedSince reports whether a task has changed since waiting began.
func (s *service) hasChangedSince(t *api.Task) bool { return t.Meta.Version.Index > s.since }

// patience returns how long the service may stay as it is. It is not limited if timeout is 0, unless no controller will do anything more.
func (s *service) patience(nodes map[string]*api.Node, timeout time.Duration) (d time.Duration, limited bool) {
	if s.waits {
		return 0, false
	}
	d = idleFactor * timeout
	for _, t := range s.awaited() {
		switch {
		case s.awaitsStop(t, nodes):
			d = max(d, busyFactor*timeout+time.Duration(t.Spec.GetContainer().GetStopGracePeriod().GetSeconds())*time.Second)
		case !task.Current(t):
		case servicespec.IsJob(&s.now.Spec) && task.Up(t, nodes[t.NodeID]): // it may take any time
			return 0, false
		case progress.IsStuck(s.now, t, nodes) && (!servicespec.IsJob(&s.now.Spec) || task.Unsupported(t)): // a job goes on with its other tasks
			return progress.Monitor(s.now), true
		case task.Held(t), task.Starting(t):
			d = busyFactor * timeout
		}
	}
	return d, timeout > 0
}

func (s *service) end(err error) { s.over, s.err = true, err }

func (s *service) sorted() []*api.Task {
	var all []*api.Task
	for _, t := range s.tasks {
		all = append(all, t)
	}
	task.Sort(all)
	return all
}

// lines returns a sentence for each task that stands for its slot.
func (s *service) lines(nodes map[string]*api.Node) (all []string) {
	for slot := range progress.Slots(s.sorted()) {
		for i, t := range slot {
			isAsWanted := progress.IsGood(s.now, t, nodes) || (task.Up(t, nodes[t.NodeID]) && task.UpToDate(s.now, t))
			switch {
			case !task.Current(t), progress.IsStopped(s.now):
			case isAsWanted && task.StateWord(t) != task.WordExited:
				all = append(all, cmp.Or(kinds.SlotName(t, nodes[t.NodeID]), "1 task")+" is "+display.Word(t.Status.State)+".")
			default:
				all = append(all, progress.Reason(s.now, t, slot[i+1:], nodes))
			}
		}
	}

	// The slots of a global service are sorted by the IDs of their nodes so far.
	slices.SortStableFunc(all, func(a, b string) int {
		nameA, _, _ := strings.Cut(a, " ")
		nameB, _, _ := strings.Cut(b, " ")
		return display.CompareNames(nameA, nameB)
	})
	return all
}
