package rules

import (
	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/orchestration/progress"
	"holdfast/manager/internal/rules/versionrecord"
	"holdfast/manager/state/store"
)

// WorkingSpec returns the spec that a service really runs. That is the last one that was fully rolled out, if its update has failed or was
// not promoted. Then isEarlier is set.
func WorkingSpec(tx store.ReadTx, s *api.Service) (spec api.ServiceSpec, isEarlier bool) {
	if s.PreviousSpec == nil || isRollback(s.UpdateStatus) || servicespec.AsksForRolledOut(s) {
		return s.Spec, false
	}
	hasFailed := progress.HasFailed(s.UpdateStatus) || s.UpdateStatus.GetProgress().GetStalled()
	// tx may show the past, so the service is judged as of its own last change.
	earlierSpecRuns := hasFailed && s.RolledOut != nil && !hasSpread(tx, s, store.Time(s.Meta.UpdatedAt))
	if !earlierSpecRuns && !versionrecord.AwaitsPromotion(tx, s) {
		return s.Spec, false
	}
	spec, _ = lastRolledOut(s)
	return KeepRotations(s, spec), true
}
