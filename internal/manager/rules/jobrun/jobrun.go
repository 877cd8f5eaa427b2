// Package jobrun begins, ends and records the runs of a job. The functions change a service, which may be a shallow copy.
package jobrun

import (
	"slices"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/orchestration/schedule"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// maxRuns is the number of runs that are kept of a job.
const maxRuns = 20

// Next returns when a job is due first after another time, or nil if its schedule does not say so.
func Next(spec *api.ServiceSpec, after time.Time) *types.Timestamp {
	if spec.Schedule == nil || spec.Schedule.Suspended {
		return nil
	}
	s, err := schedule.Of(spec.Schedule)
	if err != nil { // impossible: the rules have checked it, and all managers know the same time zones
		return nil
	}
	if at := s.Next(after); !at.IsZero() {
		return store.Timestamp(at)
	}
	return nil
}

// Begin lets a job run now. due is when its schedule wanted that, or nil if somebody wants it. A run that goes on is replaced.
func Begin(s *api.Service, due *types.Timestamp, now time.Time) {
	why := "the service was changed"
	if due != nil {
		why = "the next run was due"
	}
	End(s, api.JobRun_REPLACED, why, now)
	s.JobStatus = &api.JobStatus{
		JobIteration: &api.Version{Index: s.JobStatus.GetJobIteration().GetIndex() + 1}, LastExecution: store.Timestamp(now),
	}
	Add(s, &api.JobRun{Iteration: s.JobStatus.JobIteration, DueAt: due, StartedAt: s.JobStatus.LastExecution})
}

// End ends the run of a job, if one goes on.
func End(s *api.Service, outcome api.JobRun_Outcome, why string, now time.Time) {
	if servicespec.JobRuns(s) {
		run := servicespec.LastJobRun(s)
		next := run.Copy()
		next.Outcome, next.Message, next.EndedAt = outcome, why, store.Timestamp(now)
		Change(s, run, next)
	}
}

// Change replaces the record of a run.
func Change(s *api.Service, from, to *api.JobRun) {
	s.JobRuns = slices.Clone(s.JobRuns)
	s.JobRuns[slices.Index(s.JobRuns, from)] = to
}

// Add records a run. The oldest ones are forgotten, but not the last one that has begun.
func Add(s *api.Service, run *api.JobRun) {
	s.JobRuns = append([]*api.JobRun{run}, s.JobRuns...)
	if last := len(s.JobRuns) - 1; last == maxRuns {
		if s.JobRuns[last] == servicespec.LastJobRun(s) {
			last--
		}
		s.JobRuns = slices.Delete(s.JobRuns, last, last+1)
	}
}
