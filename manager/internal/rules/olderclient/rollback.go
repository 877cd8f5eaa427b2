package olderclient

import (
	"holdfast/api"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// ExpectsScalingTakenBack reports whether the caller expects a rollback to take back the scaling that was the last change of a service.
//
// That is what the clients of 0.4.0 were written for, and they cannot show the warning that a scaling was skipped. They are the only ones
// that declare format 3. A caller that declares no format may have been written for a later release.
func ExpectsScalingTakenBack(tx *store.Tx, s *api.Service) bool {
	declaresFormat3 := tx.CallerKnows(store.FormatCanaries) && !tx.CallerKnows(store.FormatPromotions)
	// If the service was scaled during an update, the previous spec is the one before the update, and 0.4.0 has returned to that.
	return declaresFormat3 && s.PreviousSpec != nil && servicespec.SameButForReplicas(s.PreviousSpec, &s.Spec)
}
