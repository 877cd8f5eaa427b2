package servicespec

import "holdfast/api"

// IsJob reports whether a service runs tasks until they are complete, and not for ever.
func IsJob(s *api.ServiceSpec) bool { return s.GetReplicatedJob() != nil || s.GetGlobalJob() != nil }

// LastJobRun returns the last run of a job that has begun, or nil.
func LastJobRun(s *api.Service) *api.JobRun {
	for _, r := range s.JobRuns {
		if r.Outcome != api.JobRun_SKIPPED {
			return r
		}
	}
	return nil
}

// JobRuns reports whether a run of a job goes on.
func JobRuns(s *api.Service) bool {
	r := LastJobRun(s)
	return r != nil && r.Outcome == api.JobRun_RUNNING
}

// JobWaits reports whether a job does nothing until it is due, or somebody runs it. Docker's managers keep no record of runs, so their jobs
// never do.
func JobWaits(s *api.Service) bool {
	return IsJob(&s.Spec) && !JobRuns(s) && (len(s.JobRuns) > 0 || s.JobStatus != nil && s.JobStatus.LastExecution == nil)
}

// JobAwaitsRetry reports whether a job has failed, and has no schedule that runs it again. The next deployment or update does.
func JobAwaitsRetry(s *api.Service) bool {
	return s.Spec.Schedule == nil && LastJobRun(s).GetOutcome() == api.JobRun_FAILED
}
