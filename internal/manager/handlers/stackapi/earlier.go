package stackapi

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// withEarlierCredentials returns a spec of a rollback with the newest credentials that a service of its name has had in this stack for
// its registry. Releases do not store credentials, but the versions of specs do.
func (d *deployment) withEarlierCredentials(spec *api.ServiceSpec) *api.ServiceSpec {
	log, restored := d.tx.Committed(), *spec
	var versions []*api.Service
	if present := services().named(d.tx, spec.Annotations.Name); present != nil {
		versions = append(versions, present)
	}
	for id := range log.OnceNamed(store.Services.AnyTable, spec.Annotations.Name) {
		for v := range log.Versions(store.Services.AnyTable, id) {
			if s, ok := v.Object.(*api.Service); ok && services().belongsTo(d.stack, s) {
				versions = append(versions, s)
			}
		}
	}
	slices.SortFunc(versions, func(a, b *api.Service) int { return cmp.Compare(b.Meta.SpecVersion.Index, a.Meta.SpecVersion.Index) })
	for _, s := range versions {
		rules.KeepCredentials(&restored.Task, &s.Spec.Task)
	}
	return &restored
}

// forgetFailedSpec takes the previous spec from a service that an automatic rollback has just updated, as the rollback of a single service
// does. Otherwise docker service rollback would deploy the failed spec again.
func (d *deployment) forgetFailedSpec(s *api.Service) (*api.Service, error) {
	if !d.isAutomatic() || s.PreviousSpec == nil || s.Meta.SpecVersion.Index <= d.tx.Revision() {
		return s, nil
	}
	next := *s
	next.PreviousSpec = nil // see progress.WasRolledBack
	return store.Services.Update(d.tx, &next)
}
