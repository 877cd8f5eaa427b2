package reconcile

import (
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules/jobrun"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// followSchedule begins a run of a job if one is due, in the given draft of its service. If several were due while there was no leader, it
// is one run. It returns when to look again, or zero.
func followSchedule(s *api.Service, c clock) (wakeAt time.Time) {
	schedule, due := s.Spec.Schedule, s.NextRun
	if schedule == nil || schedule.Suspended || c.distrusted {
		return time.Time{}
	}
	if !c.passed(store.Time(due)) {
		return store.Time(due)
	}
	switch {
	case due == nil: // only the time of the next run is missing
	case slices.ContainsFunc(s.JobRuns, func(r *api.JobRun) bool { return due.Equal(r.DueAt) }):
		// It has had its run, under a clock that was ahead.
	case !servicespec.JobRuns(s) || schedule.Overlap == api.Schedule_REPLACE:
		jobrun.Begin(s, due, c.now)
	case schedule.Overlap == api.Schedule_WAIT: // it stays due until the run that goes on has ended
		return time.Time{}
	default:
		jobrun.Add(s, &api.JobRun{Outcome: api.JobRun_SKIPPED, DueAt: due, Message: "the previous run was still in progress"})
	}
	// Writing this causes another pass, which sets the timer.
	s.NextRun = jobrun.Next(&s.Spec, c.now)
	return time.Time{}
}

// isDue reports whether the schedule of a job asks for a run now.
func isDue(s *api.Service, c clock) bool {
	active := s.Spec.Schedule != nil && !s.Spec.Schedule.Suspended && !c.distrusted
	return active && s.NextRun != nil && c.passed(store.Time(s.NextRun))
}
