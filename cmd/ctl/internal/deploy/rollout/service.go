package rollout

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/orchestration/verdict"
	"holdfast/internal/terminal/display"
)

const (
	// busyFactor and idleFactor say how many times --timeout a service may stay as it is, while an engine works on a task and otherwise.
	busyFactor, idleFactor = 10, 2

	// completionGrace is how long the managers get to record that an update is complete, once its tasks have stayed up. It is limited because
	// an update with a long delay completes much later.
	completionGrace = time.Second
)

// service is a service that is being waited for, with its tasks.
type service struct {
	name  string // or the ID, until the service is known
	now   *api.Service
	asked *api.Service // as the command has stored it, if its spec is what is waited for
	tasks map[string]*api.Task
	since uint64 // the revision at which waiting began

	leaves      []string  // the nodes that its tasks are to leave, if that is what is waited for
	scaled      bool      // during an update, which is not waited for
	rebalancing bool      // at some time since waiting began
	rollingBack bool      // when waiting began
	runs        bool      // when waiting began, a run of the job went on that somebody had asked for
	moved       time.Time // when something about it last changed
	needs       time.Time // when something about the services that it depends on last changed
	waits       bool      // for one of them, which ctl waits for, too
	completes   bool      // its tasks have stayed up, and only the managers' record of that is missing
	over        bool
	err         error // why it is over, if it does not run as wanted
}

func newService(id string, since uint64) *service {
	return &service{name: id, since: since, moved: time.Now(), tasks: map[string]*api.Task{}}
}

// count counts the tasks that are as wanted.
func (s *service) count(nodes map[string]*api.Node) progress.Count {
	count := progress.Of
	if s.scaled {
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
	return replicated != nil && replicated.Replicas == 0 && task.Up(t, nodes[t.NodeID])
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
	case s.isReplaced():
		s.end(errkind.New(errkind.Invalid, "another update has replaced this spec before its tasks had stayed up").On("service", s.name).
			WithHint("to see who made it: ctl service history %s", s.name))
		return now
	case s.isScheduled(), s.awaitsPromotion() && !s.scaled:
		s.end(nil)
		return now
	case servicespec.JobWaits(s.now) && verdict.OfRollout(s.now) == verdict.RunFailed:
		s.fail(nodes, "its run has failed")
		return now
	case servicespec.JobWaits(s.now):
		s.end(nil)
		return now
	}
	c := s.count(nodes)
	if c.Reached() && s.awaitsCanaryStage() {
		return time.Time{}
	}
	s.rebalancing = s.rebalancing || s.now.Rebalancing
	if !c.Reached() || s.now.Rebalancing {
		return s.judgeDelay(now, nodes, timeout)
	}
	if why := progress.Unmoved(s.sorted()); s.rebalancing && len(why) > 0 {
		s.end(errkind.New(errkind.Invalid, "could not be rebalanced: %s", strings.Join(why, "; ")).On("service", s.name).
			WithHint("to try again: ctl service rebalance %s", s.name))
		return now
	}
	if end := s.monitoredUntil(now, c); now.Before(end) {
		return end
	}
	if s.wasRolledBack() {
		s.fail(nodes, "its update was rolled back")
		return now
	}
	s.end(nil)
	return now
}

// monitoredUntil returns when tasks that are as wanted have stayed up for long enough.
func (s *service) monitoredUntil(now time.Time, c progress.Count) time.Time {
	status := s.now.UpdateStatus
	if s.scaled && !progress.IsPaused(status) { // the update monitors the tasks, and keeps changing them
		return now
	}
	stable := s.moved.Add(progress.Stay(s.now, c) + progress.LongestFailedRun(s.now, s.sorted(), s.hasChangedSince))
	// The managers' monitor period ends at the same moment. If the user's next change overtook their record, this version would never
	// count as rolled out, and an abort of that change would go back past it.
	s.completes = !now.Before(stable) && progress.IsUnfinished(status) && !progress.IsPaused(status)
	if s.completes {
		return stable.Add(completionGrace)
	}
	return stable
}

// isCompletedBy reports whether a change of the service is the record that is waited for, so that the monitor period need not begin again.
func (s *service) isCompletedBy(changed *api.Service) bool {
	state := changed.UpdateStatus.GetState()
	return s.completes && (state == api.UpdateStatus_COMPLETED || state == api.UpdateStatus_ROLLBACK_COMPLETED)
}

// wasRolledBack reports whether the change that is waited for was taken back. The rollback of a stack looks like any other update, except
// in the records of the service's versions.
func (s *service) wasRolledBack() bool {
	isLaterRollback := func(r *api.VersionRecord) bool { return r.Rollback && r.Revision > s.since }
	byItsStatus := !s.rollingBack && progress.IsRollback(s.now.UpdateStatus)
	return !s.scaled && (byItsStatus || slices.ContainsFunc(s.now.VersionRecords, isLaterRollback))
}

// isReplaced reports whether somebody else's update has overtaken the one that is waited for. A rollback has an error of its own.
func (s *service) isReplaced() bool {
	if s.asked == nil || s.now.Meta.SpecVersion.Index <= s.asked.Meta.SpecVersion.Index || s.wasRolledBack() {
		return false
	}
	return servicespec.Overwrites(&s.asked.Spec, &s.now.Spec) && !progress.WasStable(s.now, s.asked.Meta.SpecVersion.Index)
}

func (s *service) awaitsPromotion() bool { return progress.AwaitsPromotion(s.now.GetUpdateStatus()) }

// awaitsCanaryStage reports whether an update is going to be held, even if its canaries are all the tasks that there are.
func (s *service) awaitsCanaryStage() bool {
	u := s.now.UpdateStatus
	hasCanaries := s.now.Spec.Update.GetCanary() > 0 && s.now.RolledOut != nil && !u.GetCanary().GetPromoted()
	return hasCanaries && u.GetState() == api.UpdateStatus_UPDATING && !s.scaled
}

// judgeDelay gives up a service that will not run as wanted, or that does not get on.
func (s *service) judgeDelay(now time.Time, nodes map[string]*api.Node, timeout time.Duration) time.Time {
	if progress.IsPaused(s.now.UpdateStatus) && !s.scaled {
		s.fail(nodes, "its update is paused")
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
	s.fail(nodes, fmt.Sprintf("there was no progress for %v", patience))
	return now
}

// keepsExiting reports whether too many tasks with the present spec have exited since waiting began.
func (s *service) keepsExiting() bool {
	return verdict.KeepsExiting(s.now, slices.Collect(maps.Values(s.tasks)), s.hasChangedSince)
}

// hasChangedSince reports whether a task has changed since waiting began.
func (s *service) hasChangedSince(t *api.Task) bool { return t.Meta.Version.Index > s.since }

// patience returns how long the service may stay as it is. It is not limited if timeout is 0, unless no controller will do anything more.
func (s *service) patience(nodes map[string]*api.Node, timeout time.Duration) (d time.Duration, limited bool) {
	if s.waits {
		return 0, false
	}
	d = idleFactor * timeout
	for _, t := range s.tasks {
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

// lines returns a line for each task that stands for its slot: its slot or node, and its state.
func (s *service) lines(nodes map[string]*api.Node) (all []string) {
	wanted := s.count(nodes).Wanted
	for slot := range progress.Slots(s.sorted()) {
		for i, t := range slot {
			if !task.Current(t) {
				continue
			}
			place := fmt.Sprintf("%d/%d", t.Slot, wanted)
			if t.Slot == 0 {
				place = t.NodeID
				if n := nodes[t.NodeID]; n != nil {
					place = kinds.Node().Name(n)
				}
			}
			line := place + ": " + display.Word(t.Status.State)
			runs := task.Up(t, nodes[t.NodeID]) && task.UpToDate(s.now, t)
			if why := progress.Reason(s.now, t, slot[i+1:], nodes); why != display.Word(t.Status.State) && !runs {
				line += ": " + why
			}
			all = append(all, line)
		}
	}
	return all
}
