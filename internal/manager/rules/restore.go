package rules

import (
	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Restore gives an object the spec of an earlier version. An object that was removed comes back with its ID. With rollback, a service
// rolls its tasks back as its rollback config says.
func Restore(tx *store.Tx, t *store.AnyTable, version state.Object, rollback bool) (state.Object, error) {
	name := t.Describe().Name(version)
	old := t.Get(tx, version.GetID())
	service, isService := version.(*api.Service)
	resource, isResource := version.(*api.Resource)
	now, _ := old.(*api.Service)
	if isService {
		if err := checkNotOneOff(service); err != nil {
			return nil, err
		}
	}

	switch {
	case rollback && !isService:
		return nil, errkind.Field("rollback", "only services can be rolled back").On(t.Noun(), name)
	case rollback && old == nil:
		return nil, errkind.New(errkind.NotFound, "was removed").On(t.Noun(), name).WithHint("restore it: ctl service restore %s", name)
	case rollback:
		return untyped(Earlier.rollBack(tx, now, service.Spec, &api.Version{Index: service.Meta.SpecVersion.Index}))
	case isService && old == nil:
		again := service.Copy()
		again.Meta = api.Meta{}
		return untyped(Earlier.createService(tx, again))
	case isService:
		return untyped(Earlier.replaceSpec(tx, now.ID, &now.Meta.Version, &service.Spec, Earlier.storeAlone))
	case isResource:
		return untyped(restoreResource(tx, resource))
	case old == nil && t.Kind() == holdfast.Kind_KIND_NODE:
		return nil, errkind.New(errkind.Refused, "was removed").On(t.Noun(), name).WithHint("join the node to the cluster again")
	case old == nil:
		again := t.Describe().Copy(version)
		again.SetMeta(api.Meta{})
		return rulesOf(t).create(tx, again)
	}
	next := t.Describe().Copy(old)
	next.TakeSpec(version)
	return Update(tx, next, true)
}
