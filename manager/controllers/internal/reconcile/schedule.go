package reconcile

import (
	"time"

	"holdfast/api"
	"holdfast/internal/jobs"
	"holdfast/manager/internal/jobrun"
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
	case !jobs.Runs(s) || schedule.Overlap == api.Schedule_REPLACE:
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
