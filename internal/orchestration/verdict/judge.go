package verdict

import (
	"iter"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/internal/orchestration/task"
)

const (
	// maxSample is the number of slots by which a version is judged. A version is judged inside the transaction that replaces it, so the
	// cost must not grow with the service. The tasks come in the order of their random IDs.
	maxSample = 200
)

// OfVersion returns how the current version of a service's spec is doing, and the reason if it has failed. A version has failed if its
// update or its run has, or if most of its tasks keep exiting. It is stable if its update is over, none of its tasks keeps exiting, and
// most of them have been running for the monitor period.
func OfVersion(s *api.Service, tasks iter.Seq[*api.Task], now time.Time) (_ api.VersionRecord_Outcome, reason string) {
	if servicespec.IsJob(&s.Spec) {
		return ofJobVersion(s)
	}
	rollout := OfRollout(s)
	if rollout.Level() == Failure {
		return api.VersionRecord_FAILED, s.UpdateStatus.Message
	}
	found := sampleOf(s, tasks, now)
	switch {
	case found.crashing > found.upToDate/2:
		return api.VersionRecord_FAILED, "its tasks keep exiting" + found.cause
	case rollout == "" && found.outdated+found.crashing == 0 && found.steady > found.upToDate/2:
		return api.VersionRecord_STABLE, ""
	}
	return api.VersionRecord_UNKNOWN, ""
}

// ofJobVersion judges a job by its last run, unless that run began with an earlier spec.
func ofJobVersion(s *api.Service) (_ api.VersionRecord_Outcome, reason string) {
	run, changed := servicespec.LastJobRun(s), s.Meta.SpecAt
	if changed == nil {
		changed = s.Meta.UpdatedAt
	}
	switch {
	case run == nil, timeOf(run.StartedAt).Before(timeOf(changed)):
	case run.Outcome == api.JobRun_FAILED:
		return api.VersionRecord_FAILED, "its run has failed: " + run.Message
	case run.Outcome == api.JobRun_COMPLETE:
		return api.VersionRecord_STABLE, ""
	}
	return api.VersionRecord_UNKNOWN, ""
}

// sample counts tasks that stand for their slots. The crashing and the steady ones are among those that are up to date.
type sample struct {
	outdated, upToDate, crashing, steady int
	cause                                string // the error of a failed task, after a colon
}

func sampleOf(s *api.Service, tasks iter.Seq[*api.Task], now time.Time) (found sample) {
	for t := range tasks {
		if found.outdated+found.upToDate == maxSample {
			break
		}
		// A task has no ports until it is assigned.
		isUpToDate := task.UpToDate(s, t) || !task.Assigned(t) && servicespec.SameWork(&t.Spec, &s.Spec.Task)
		if isUpToDate && task.Failed(t) && t.Status.Err != "" {
			found.cause = ": " + t.Status.Err
		}
		switch {
		case !task.Current(t):
		case isUpToDate:
			found.add(s, t, now)
		default:
			found.outdated++
		}
	}
	return found
}

// add counts a task that has the current spec.
func (found *sample) add(s *api.Service, t *api.Task, now time.Time) {
	hasRunFor := func(d time.Duration) bool { return task.Running(t) && now.Sub(timeOf(t.RunningAt)) >= d }
	crashes := t.SlotState.GetCrashes()
	found.upToDate++
	switch {
	case task.Final(t) && task.Failed(t), task.StoppedServing(t), InCrashLoop(t, now):
		found.crashing++
	case task.Complete(t), hasRunFor(recoveryTime), crashes == 0 && hasRunFor(progress.Monitor(s)):
		found.steady++
	}
}

func timeOf(t *types.Timestamp) time.Time { return time.Unix(t.GetSeconds(), int64(t.GetNanos())) }
