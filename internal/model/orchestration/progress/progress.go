// Package progress says how far the tasks of a service are from what its spec asks for, and why.
//
//	task.Sort(tasks)
//	if !progress.Of(service, tasks, nodes).Reached() {
//		return progress.Reasons(service, tasks, nodes)
//	}
//
// A replicated service runs as it should when the wanted number of tasks with its present spec run, and no others are wanted. A global
// service has such a task on each node that gets new ones. The tasks of a job must be complete. A slot of periodic work also counts while
// it rests between two runs.
package progress

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// defaultMonitor is how long tasks must stay up if the update config of the service does not say it, as for Docker.
const defaultMonitor = 5 * time.Second

// Count is how many tasks of a service are as wanted.
type Count struct{ Good, Wanted, Others int }

// Reached reports whether all tasks are as wanted.
func (c Count) Reached() bool { return c.Good == c.Wanted && c.Others == 0 }

func (c Count) String() string { return fmt.Sprintf("%d out of %d tasks", c.Good, c.Wanted) }

// Of counts the tasks of a service. nodes has the nodes by ID.
func Of(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) (c Count) {
	if IsStopped(s) {
		return ofStopped(tasks, nodes)
	}
	if s.Spec.Schedule != nil && !servicespec.JobRuns(s) { // the job is as it should be, and runs when it is due
		return Count{}
	}
	hasGood := map[task.Slot]bool{} // a slot may have two tasks while one takes over from the other
	for _, t := range tasks {
		if !Counts(s, t, nodes) {
			continue
		}
		slot, isGood := task.SlotOf(t), IsGood(s, t, nodes) || rests(s, t)
		if !isGood {
			c.Others++
		} else if !hasGood[slot] {
			c.Good++
		}
		hasGood[slot] = hasGood[slot] || isGood
	}
	switch mode := s.Spec.Mode.(type) {
	case *api.ServiceSpec_Replicated:
		c.Wanted = int(mode.Replicated.GetReplicas()) //nolint:gosec // limited by the managers
	case *api.ServiceSpec_ReplicatedJob:
		c.Wanted = int(mode.ReplicatedJob.GetTotalCompletions()) //nolint:gosec // limited by the managers
	default:
		c.Wanted = len(hasGood)
	}
	if servicespec.LastJobRun(s).GetOutcome() == api.JobRun_COMPLETE { // it may have other tasks than that, after scaling or a rollback
		c.Good, c.Others = c.Wanted, 0
	}
	return c
}

// OfScaling counts the slots of a service that was scaled or started during a rolling update. A slot is good if it runs, with any spec.
func OfScaling(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) Count {
	slots, good := map[task.Slot]bool{}, map[task.Slot]bool{}
	for _, t := range tasks {
		if !Counts(s, t, nodes) {
			continue
		}
		slots[task.SlotOf(t)] = true
		if task.Up(t, nodes[t.NodeID]) || isDone(s, t) || rests(s, t) {
			good[task.SlotOf(t)] = true
		}
	}
	wanted := int(s.Spec.GetReplicated().GetReplicas()) //nolint:gosec // limited by the managers
	if s.Spec.GetGlobal() != nil {
		wanted = len(slots)
	}
	return Count{Good: len(good), Wanted: wanted, Others: len(slots) - len(good)}
}

// Counts reports whether it matters to the service how a task is. Tasks of a global service matter only on nodes that get new ones:
// elsewhere they end, or stay as they are.
func Counts(s *api.Service, t *api.Task, nodes map[string]*api.Node) bool {
	everywhere := s.Spec.GetGlobal() != nil || s.Spec.GetGlobalJob() != nil
	return task.Current(t) && (!everywhere || usable(nodes[t.NodeID])) &&
		(!servicespec.IsJob(&s.Spec) || task.OfRun(s, t))
}

// IsGood reports whether a task has the present spec of its service, and runs. Tasks of a job must be complete instead, and others may be
// if they are not to be started again then.
func IsGood(s *api.Service, t *api.Task, nodes map[string]*api.Node) bool {
	return task.Up(t, nodes[t.NodeID]) && !servicespec.IsJob(&s.Spec) && task.UpToDate(s, t) || isDone(s, t)
}

// isDone reports whether a task has done its work, and is not started again.
func isDone(s *api.Service, t *api.Task) bool {
	r := s.Spec.Task.Restart
	mayEnd := r != nil && r.Condition != api.RestartPolicy_ANY && !task.StoppedServing(t)
	return task.Complete(t) && (servicespec.IsJob(&s.Spec) || mayEnd && task.UpToDate(s, t))
}

// rests reports whether a slot has done its work with the present spec, and waits for the next run.
func rests(s *api.Service, t *api.Task) bool {
	return task.Live(t) && task.Rests(t) && !servicespec.IsJob(&s.Spec) && HasPresentSpec(s, t)
}

// IsStuck reports whether a task will never be as its service wants it, unless the controllers replace it at once. A task with an
// earlier spec never is: an update replaces it, even if that has to wait first.
func IsStuck(s *api.Service, t *api.Task, nodes map[string]*api.Node) bool {
	return (task.Unsupported(t) || task.Unreplaced(t)) && Counts(s, t, nodes) && !isDone(s, t) && HasPresentSpec(s, t)
}

// HasPresentSpec reports whether a task says anything about the present spec of its service, or about the last run of its job.
func HasPresentSpec(s *api.Service, t *api.Task) bool {
	switch {
	case servicespec.IsJob(&s.Spec):
		return task.OfRun(s, t)
	case task.Assigned(t):
		return task.UpToDate(s, t)
	}
	return servicespec.SameWork(&t.Spec, &s.Spec.Task) // it may have no ports yet
}

// usable reports whether a node gets new tasks.
func usable(n *api.Node) bool {
	return n != nil && n.Status.State == api.NodeStatus_READY && n.Spec.Availability == api.NodeSpec_ACTIVE
}

// IsRollback reports whether the tasks of a service get an earlier spec, or got it last.
func IsRollback(u *api.UpdateStatus) bool {
	return u.GetState() == api.UpdateStatus_ROLLBACK_STARTED || u.GetState() == api.UpdateStatus_ROLLBACK_COMPLETED
}

// RolledBack begins the message of an automatic rollback. These are SwarmKit's words, so they must not change.
const RolledBack = "update rolled back"

// WasRolledBack reports whether the last change of a service's spec was an automatic rollback. That removes the failed spec, as SwarmKit
// does, and leaves its version.
func WasRolledBack(s *api.Service) bool {
	return WasTakenBack(s) && !s.PreviousSpecAborted
}

// WasTakenBack reports whether the last change of a service's spec was an automatic rollback, or the abort of canaries. Another rollback
// would deploy what that has taken back, so the service has no previous spec.
func WasTakenBack(s *api.Service) bool {
	return s.GetPreviousSpec() == nil && s.GetPreviousSpecVersion() != nil
}

// WasStable reports whether the version of a service that a revision has made was stable when it was replaced.
func WasStable(s *api.Service, revision uint64) bool {
	return slices.ContainsFunc(s.VersionRecords, func(r *api.VersionRecord) bool {
		return r.Revision == revision && r.Outcome == api.VersionRecord_STABLE
	})
}

// IsPaused reports whether an update or a rollback has stopped: it has failed, or is held.
func IsPaused(u *api.UpdateStatus) bool {
	return u.GetState() == api.UpdateStatus_PAUSED || u.GetState() == api.UpdateStatus_ROLLBACK_PAUSED
}

// IsUnfinished reports whether an update or a rollback is under way or paused.
func IsUnfinished(u *api.UpdateStatus) bool {
	return IsPaused(u) || u.GetState() == api.UpdateStatus_UPDATING || u.GetState() == api.UpdateStatus_ROLLBACK_STARTED
}

// The messages of updates that a user has paused. The controllers give a reason instead.
const (
	UpdatePausedByUser   = "update paused by a user"
	RollbackPausedByUser = "rollback paused by a user"
)

// IsPausedByUser reports whether a user wants the tasks to stay as they are.
func IsPausedByUser(u *api.UpdateStatus) bool {
	return IsPaused(u) && u.PausedByUser
}

// AwaitsPromotion reports whether an update is held after its canaries.
func AwaitsPromotion(u *api.UpdateStatus) bool {
	return u.GetState() == api.UpdateStatus_PAUSED && u.Canary.GetHeldAt() != nil && !u.PausedByUser
}

// HadFailedCanary reports whether a canary with a service's spec has failed, perhaps before the update was resumed or deployed again.
func HadFailedCanary(s *api.Service) bool {
	return len(s.FailedCanary) > 0 && bytes.Equal(s.FailedCanary, servicespec.TaskDigest(&s.Spec.Task))
}

// IsHeld reports whether an update is paused on purpose: by a user, or after its canaries.
func IsHeld(u *api.UpdateStatus) bool { return IsPausedByUser(u) || AwaitsPromotion(u) }

// HasFailed reports whether an update or a rollback is paused because it has failed.
func HasFailed(u *api.UpdateStatus) bool { return IsPaused(u) && !IsHeld(u) }

// IsDismissed reports whether an update has failed, but no longer concerns Docker's clients, because its service was scaled since.
func IsDismissed(u *api.UpdateStatus) bool { return HasFailed(u) && u.Dismissed }

// WantsNoTasks reports whether a service is stopped, or is scaled to zero.
func WantsNoTasks(s *api.Service) bool {
	return IsStopped(s) || (s.Spec.GetReplicated() != nil && s.Spec.GetReplicated().Replicas == 0)
}

// IsBlocked reports whether the update of a service has failed, or waits for a job that has.
func IsBlocked(s *api.Service) bool {
	return HasFailed(s.UpdateStatus) || s.Verdict.GetCause() == api.Verdict_FAILED_JOB
}

// IsHidden reports whether an update is blocked, but does not concern Docker's clients, because its service was scaled since.
func IsHidden(s *api.Service) bool { return IsBlocked(s) && s.UpdateStatus.GetDismissed() }

// ShownTasks returns the earlier tasks that Docker's clients see in the place of a hidden update, or nil. New slots get those.
func ShownTasks(s *api.Service) *api.RolledOut {
	isForward := s.UpdateStatus.GetState() == api.UpdateStatus_PAUSED || s.UpdateStatus.GetState() == api.UpdateStatus_UPDATING
	isWithheld := s.Verdict != nil && s.Verdict.State != api.Verdict_STABLE && s.RolledOut.GetTask() != nil
	if !IsHidden(s) || !isForward || !isWithheld {
		return nil
	}
	return s.RolledOut
}

// Resumed returns the status of a paused update or rollback that continues. It has no start time, because it begins anew: earlier
// failures do not count.
func Resumed(paused *api.UpdateStatus) *api.UpdateStatus {
	u := paused.Copy()
	u.State, u.Message = api.UpdateStatus_UPDATING, "update in progress"
	if paused.State == api.UpdateStatus_ROLLBACK_PAUSED {
		u.State, u.Message = api.UpdateStatus_ROLLBACK_STARTED, "rollback resumed by a user"
	}
	u.PausedByUser, u.Dismissed, u.StartedAt = false, false, nil
	return u
}

// Promoted returns the status of an update that was held after its canaries, and may now replace the other tasks.
func Promoted(held *api.UpdateStatus) *api.UpdateStatus {
	u := held.Copy()
	u.State, u.Message, u.Canary = api.UpdateStatus_UPDATING, "update in progress", &api.CanaryStatus{Promoted: true}
	return u
}

// Failures returns the most tasks with the present spec that have ended in one place, of those for which counts is true.
func Failures(s *api.Service, tasks []*api.Task, counts func(*api.Task) bool) (most int) {
	in := map[task.Slot]int{}
	for _, t := range tasks {
		if task.Exited(t) && !ofEarlierRun(s, t) && counts(t) && task.UpToDate(s, t) {
			in[task.SlotOf(t)]++
			most = max(most, in[task.SlotOf(t)])
		}
	}
	return most
}

// Stay returns how long the tasks of a service must stay up, once all are as wanted. Nothing has to if no tasks are wanted, or if a job is
// complete.
func Stay(s *api.Service, c Count) time.Duration {
	if c.Wanted == 0 && s.Spec.GetReplicated() != nil || c.Wanted > 0 && servicespec.IsJob(&s.Spec) {
		return 0
	}
	return Monitor(s)
}

// LongestFailedRun returns the longest time for which a task with the present spec has run before it failed, of those for which counts is
// true. Tasks show that they stay up only by outlasting that. A task that ran for more than a minute did not fail at its start.
func LongestFailedRun(s *api.Service, tasks []*api.Task, counts func(*api.Task) bool) (longest time.Duration) {
	for _, t := range tasks {
		if ran := task.RanFor(t); task.Failed(t) && ran <= time.Minute && counts(t) && !servicespec.IsJob(&s.Spec) && task.UpToDate(s, t) {
			longest = max(longest, ran)
		}
	}
	return longest
}

// Monitor returns how long the tasks of a service must stay up.
func Monitor(s *api.Service) time.Duration {
	if m := s.Spec.Update.GetMonitor(); m != nil {
		if d, err := types.DurationFromProto(m); err == nil {
			return d
		}
	}
	return defaultMonitor
}
