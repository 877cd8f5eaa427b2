// Package jobs tells whether a service is a job, and how its runs stand. It only reads: managers and ctl both use it.
package jobs

import "holdfast/api"

// IsJob reports whether a service runs tasks until they are complete, and not for ever.
func IsJob(s *api.ServiceSpec) bool { return s.GetReplicatedJob() != nil || s.GetGlobalJob() != nil }

// LastRun returns the last run of a job that has begun, or nil.
func LastRun(s *api.Service) *api.JobRun {
	for _, r := range s.JobRuns {
		if r.Outcome != api.JobRun_SKIPPED {
			return r
		}
	}
	return nil
}

// Runs reports whether a run of a job goes on.
func Runs(s *api.Service) bool {
	r := LastRun(s)
	return r != nil && r.Outcome == api.JobRun_RUNNING
}

// Waits reports whether a job does nothing until it is due, or somebody runs it. Docker's managers keep no record of runs, so their jobs never do.
func Waits(s *api.Service) bool {
	return IsJob(&s.Spec) && !Runs(s) && (len(s.JobRuns) > 0 || s.JobStatus != nil && s.JobStatus.LastExecution == nil)
}

// AwaitsRetry reports whether a job has failed, and has no schedule that runs it again. The next deployment or update does.
func AwaitsRetry(s *api.Service) bool {
	return s.Spec.Schedule == nil && LastRun(s).GetOutcome() == api.JobRun_FAILED
}
