package servicestate

import (
	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
)

// OfRollout returns the state that a service's update or its last run is in, or "" if neither needs attention. Whoever waits for a service
// has nothing more to expect in a state with the level Failure. Both rest while the service is Stopped.
func OfRollout(s *api.Service) State {
	switch u := s.UpdateStatus; {
	case progress.IsStopped(s):
		return Stopped
	case progress.HasFailed(u) && s.Verdict.GetCause() == api.Verdict_RECOVERED:
		return ""
	case u.GetState() == api.UpdateStatus_PAUSED && progress.HasFailed(u):
		return UpdateFailed
	case progress.HasFailed(u):
		return RollbackFailed
	case servicespec.IsJob(&s.Spec) && servicespec.LastJobRun(s).GetOutcome() == api.JobRun_FAILED:
		return RunFailed
	case progress.AwaitsPromotion(u):
		return Canary
	case progress.IsPaused(u):
		return Paused
	case u.GetState() == api.UpdateStatus_ROLLBACK_STARTED:
		return RollingBack
	case u.GetState() == api.UpdateStatus_UPDATING:
		return Updating
	}
	return ""
}
