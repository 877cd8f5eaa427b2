package objectapi

import (
	"context"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/progress"
	"holdfast/internal/servicespec"
	"holdfast/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// restores has the version that each restore of a request asks for, by the position of its operation.
type restores struct {
	versions map[int]state.Object
	tx       store.ReadTx
	log      store.Log
}

// readRestores reads the versions before the transaction, which does not see them.
func (s *Server) readRestores(ctx context.Context, operations []*holdfast.Operation) (found restores, err error) {
	found.versions = map[int]state.Object{}
	for i, operation := range operations {
		r := operation.GetRestore()
		if r == nil {
			continue
		}
		if found.tx == nil {
			if found.tx, err = s.reader.Read(ctx); err != nil {
				return found, err
			}
			if found.log, err = logOf(found.tx); err != nil {
				return found, err
			}
		}
		if found.versions[i], err = versionOf(found.log, r); err != nil {
			return found, err
		}
	}
	return found, nil
}

// objects returns what a transaction restores.
func (r restores) objects(tx *store.Tx, operations []*holdfast.Operation) map[int]state.Object {
	objects := maps.Clone(r.versions)
	for i, version := range r.versions {
		asked := operations[i].GetRestore()
		switch service, ok := version.(*api.Service); {
		case !ok:
		case store.Verbatim(tx):
			objects[i] = relink(r.tx, r.log, service)
		case asked.Rollback && asked.Number == 0:
			objects[i] = beforeUpdate(store.Services.Get(r.tx, asked.ID), service)
		}
	}
	return objects
}

// restore gives an object the version that an operation asks for.
func restore(tx *store.Tx, t *store.AnyTable, r *holdfast.Restore, version state.Object) (state.Object, error) {
	if r.Rollback && r.Number == 0 {
		if err := rules.CheckPlainRollback(store.Services.Get(tx, r.ID)); err != nil {
			return nil, err
		}
	}
	return rules.Restore(tx, t, version, r.Rollback)
}

// beforeUpdate returns what a service is rolled back to by default. That is its last version, unless it was changed during an update: then
// the last version has the spec that the user wants to get rid of. now is nil if the service was removed.
func beforeUpdate(now, last *api.Service) *api.Service {
	previous := now.GetPreviousSpec()
	if previous == nil || previous.Equal(&now.Spec) {
		return last
	}
	keptBehindLast := progress.IsUnfinished(now.UpdateStatus) && now.PreviousSpecVersion.GetIndex() < last.Meta.SpecVersion.Index
	if !keptBehindLast && !servicespec.OnlyScales(&last.Spec, &now.Spec) {
		return last
	}
	before := *last
	before.Spec, before.Meta.SpecVersion.Index = *previous, now.PreviousSpecVersion.GetIndex()
	return &before
}

// relink returns a service with references to the present networks, secrets and configs, in place of removed ones with the same names. In a
// Docker swarm, what is created again gets another ID.
func relink(tx store.ReadTx, log store.Log, o *api.Service) *api.Service {
	o = o.Copy()
	relink := func(t *store.AnyTable, id *string) {
		name := ""
		if t.Get(tx, *id) == nil {
			for v := range log.Versions(t, *id) {
				name = t.Describe().Name(v.Object)
			}
		}
		if found, err := t.Find(tx, store.ByName(name)); err == nil && name != "" {
			for now := range found {
				*id = now.GetID()
			}
		}
	}
	for _, n := range slices.Concat(o.Spec.Task.Networks, o.Spec.Networks) {
		relink(store.Networks.AnyTable, &n.Target)
	}
	for _, r := range o.Spec.Task.GetContainer().GetSecrets() {
		relink(store.Secrets.AnyTable, &r.SecretID)
	}
	for _, r := range o.Spec.Task.GetContainer().GetConfigs() {
		relink(store.Configs.AnyTable, &r.ConfigID)
	}
	return o
}

// versionOf returns the version that a restore asks for.
func versionOf(log store.Log, r *holdfast.Restore) (state.Object, error) {
	t := store.TableOf(r.Kind)
	if t.Describe().Passing {
		return nil, errkind.New(errkind.Invalid, "%ss have no versions", t.Noun()).On(t.Noun(), r.ID)
	}
	var all []store.Version
	for v := range log.Versions(t, r.ID) {
		if v.Until != 0 && (r.Number == 0 || v.Number() == r.Number) {
			all = append(all, v)
		}
		if v.Until == 0 && v.Number() == r.Number {
			return nil, errkind.New(errkind.Refused, "version %d is already the current version", r.Number).
				On(t.Noun(), t.Describe().Name(v.Object))
		}
	}
	if len(all) > 0 {
		return all[len(all)-1].Object, nil
	}
	return nil, noVersion(t, r.ID, r.Number)
}

func noVersion(t *store.AnyTable, id string, number uint64) error {
	e := errkind.New(errkind.NotFound, "has no earlier version")
	if number != 0 {
		e = errkind.New(errkind.NotFound, "has no version %d, or it is no longer kept", number)
	}
	return e.On(t.Noun(), id).WithHint("ctl %s history shows the versions that are kept", t.Noun())
}
