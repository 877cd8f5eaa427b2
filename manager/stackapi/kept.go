package stackapi

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/leader"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// A release that was deployed without pruning has only a part of its stack. A rollback to it takes the other services from their own
// versions, as far as later releases have changed them.

// restoreKept undoes what the releases after the target of a rollback have done to the services that the target has only kept.
func (d *deployment) restoreKept(p *plan) error {
	if p.release.RollbackOf == 0 || !p.keepOthers || store.Verbatim(d.tx) {
		return nil
	}
	target, err := d.releases.numbered(d.stack, p.release.RollbackOf)
	if err != nil {
		return err
	}
	isKept := func(s *api.Service) bool {
		_, isListed := p.services.paths[strings.ToLower(s.Spec.Annotations.Name)]
		return !isListed && s.Spec.Annotations.Labels[store.StackLabel] == d.stack
	}
	// A user's rollback to such a release removes nothing. The automatic one must, or a new service that fails would make it fail too.
	isAutomatic := d.request.Caller == leader.Caller
	for _, s := range services().ofStack(d.tx, d.stack) {
		if isAutomatic && isKept(s) && d.undoes(s.Meta.CreatedVersion.Index) {
			d.forgetUnchanged(s.Spec.Annotations.Name)
			if err := services().removeObject(d, s); err != nil {
				return err
			}
		}
	}
	for _, id := range d.tx.Committed().ChangedSpecs(store.Services.AnyTable, target.Meta.CreatedVersion.Index) {
		if s := d.beforeLaterReleases(id, target); s != nil && isKept(s) {
			if err := d.restoreService(s.Spec.Copy()); err != nil {
				return err
			}
		}
	}
	return nil
}

// beforeLaterReleases returns the first version of a service that a release after the target has replaced or removed. It returns nil if
// there is none, or if the service is newer than the target.
func (d *deployment) beforeLaterReleases(id string, target *api.Release) *api.Service {
	for v := range d.tx.Committed().Versions(store.Services.AnyTable, id) {
		s, ok := v.Object.(*api.Service)
		hasEndedIt := func(r *api.Release) bool { return r.Number > target.Number && v.Until != 0 && d.isPartOf(r, v.Until) }
		if ok && s.Meta.CreatedVersion.Index <= target.Meta.CreatedVersion.Index && slices.ContainsFunc(d.releases, hasEndedIt) {
			return s
		}
	}
	return nil
}

// restoreService gives a service an earlier spec, which it may change. It creates the service and its networks if they were removed.
func (d *deployment) restoreService(spec *api.ServiceSpec) error {
	for _, ref := range references(spec) {
		if ref.noun == store.Networks.Noun() {
			if err := d.restoreNetwork(ref.id); err != nil {
				return err
			}
		}
	}
	if have := services().named(d.tx, spec.Annotations.Name); have != nil { // resetting the counter would restart the tasks
		spec.Task.ForceUpdate = have.Spec.Task.ForceUpdate
	}
	d.keepVolumes(spec)
	d.forgetUnchanged(spec.Annotations.Name)
	_, err := d.servicesFrom(rules.Earlier).applyObject(d, "", spec)
	return err
}

// restoreNetwork brings back a network of the stack that was removed, and corrects the ID in a reference to it.
func (d *deployment) restoreNetwork(id *string) error {
	if slices.ContainsFunc(d.networks().ofStack(d.tx, d.stack), func(n *api.Network) bool { return n.ID == *id }) {
		return nil
	}
	var last *api.Network
	for v := range d.tx.Committed().Versions(store.Networks.AnyTable, *id) {
		if n, ok := v.Object.(*api.Network); ok && n.Spec.Annotations.Labels[store.StackLabel] == d.stack {
			last = n
		}
	}
	if last == nil { // it is external
		return nil
	}
	name := last.Spec.Annotations.Name
	refs := d.refs[store.Networks.Noun()]
	if _, isApplied := refs[strings.ToLower(name)]; !isApplied {
		if err := d.applyNetworks(wanted[api.NetworkSpec]{items: []item[api.NetworkSpec]{{spec: last.Spec, name: name}}}); err != nil {
			return err
		}
	}
	*id = refs[strings.ToLower(name)].id
	return nil
}

// forgetUnchanged takes back the report that a kept service is unchanged.
func (d *deployment) forgetUnchanged(name string) {
	d.changes = slices.DeleteFunc(d.changes, func(c *holdfast.StackChange) bool {
		return c.Kind == holdfast.Kind_KIND_SERVICE && c.Action == holdfast.StackChange_UNCHANGED && strings.EqualFold(c.Name, name)
	})
}
