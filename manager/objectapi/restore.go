package objectapi

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/kinds"
	"holdfast/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// versions returns the version that each restore of a request asks for, by the position of its operation. A transaction does not see
// versions, so they are read before it.
func (s *Server) versions(ctx context.Context, operations []*holdfast.Operation) (map[int]state.Object, error) {
	found := map[int]state.Object{}
	var tx store.ReadTx
	var log store.Log
	for i, operation := range operations {
		r := operation.GetRestore()
		if r == nil {
			continue
		}
		if len(found) == 0 {
			var err error
			if tx, err = s.reader.Read(ctx); err != nil {
				return nil, err
			}
			if log, err = logOf(tx); err != nil {
				return nil, err
			}
		}
		var err error
		if found[i], err = versionOf(log, r); err != nil {
			return nil, err
		}
		switch service, ok := found[i].(*api.Service); {
		case !ok:
		case rules.Follows(tx) != "":
			found[i] = relink(tx, log, service)
		case r.Rollback && r.Number == 0:
			found[i] = beforeUpdate(store.Services.Get(tx, r.ID), service)
		}
	}
	return found, nil
}

// beforeUpdate returns what a service is rolled back to by default. That is its last version, unless it was scaled during an update: then
// the last version has the spec that the user wants to get rid of. now is nil if the service was removed.
func beforeUpdate(now, last *api.Service) *api.Service {
	previous := now.GetPreviousSpec()
	if previous == nil || !kinds.OnlyScales(&last.Spec, &now.Spec) || previous.Equal(&now.Spec) {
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
			return nil, errkind.New(errkind.Refused, "version %d is the present one", r.Number).On(t.Noun(), t.Describe().Name(v.Object))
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
