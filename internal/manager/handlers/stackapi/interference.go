package stackapi

import (
	"holdfast/api"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// untried returns the spec that a release has left a service with, if somebody has changed the service since, and that spec's tasks had not
// stayed up by then. Otherwise it returns nil, as it does if that spec is no longer kept.
func untried(log store.Log, r *api.Release, s *api.Service) *api.ServiceSpec {
	deployedAt := r.Meta.CreatedVersion.Index
	if s.Meta.SpecVersion.Index <= deployedAt {
		return nil
	}
	old, _ := log.SpecAt(store.Services.AnyTable, s.ID, deployedAt)
	deployed, ok := old.(*api.Service)
	if !ok {
		return nil
	}
	for v := range log.Versions(store.Services.AnyTable, s.ID) {
		later, _ := v.Object.(*api.Service)
		// A later version counts too, because scaling and restarting also create one.
		isTrial := v.Number() >= deployed.Meta.Generation && !servicespec.Overwrites(&deployed.Spec, &later.Spec)
		if isTrial && progress.WasStable(s, v.Since()) {
			return nil
		}
	}
	return &deployed.Spec
}

// isOverwritten reports whether somebody has replaced what the release gave a service, before that was tried. Dropped canaries have an
// outcome of their own.
func (t *trial) isOverwritten(s *subject) bool {
	isReplaced := s.untried != nil && servicespec.Overwrites(s.untried, &s.Spec)
	return isReplaced && s.Spec.Schedule == nil && !hasDroppedCanaries(t.release, s.Service)
}

// mayStartAgain reports whether somebody has scaled a service to zero before it was tried, perhaps for a backup. After the deadline, it is
// like a service that was deployed without replicas.
func (t *trial) mayStartAgain(s *subject) bool {
	isStopped := s.untried != nil && s.untried.GetReplicated().GetReplicas() > 0 && s.Spec.GetReplicated().GetReplicas() == 0
	return isStopped && !t.over(store.Time(store.SpecAt(&s.Meta)).Add(defaultDeadline))
}
