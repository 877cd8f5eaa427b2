package objectapi

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// restores has the version that each restore of a request asks for, by the position of its operation.
type restores struct {
	versions map[int]state.Object
	tx       store.ReadTx
	ways     map[int]wayBack // for the rollbacks that name no version
	log      store.Log
}

// readRestores reads the versions before the transaction, which does not see them.
func (s *Server) readRestores(ctx context.Context, operations []*holdfast.Operation) (found restores, err error) {
	found.versions, found.ways = map[int]state.Object{}, map[int]wayBack{}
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
		if t := store.TableOf(r.Kind); rights.Of(ctx).HidesVersions(found.log, t, r.ID) {
			return found, nothingKept(t, r.ID)
		}
		if found.versions[i], err = versionOf(found.log, r); err != nil {
			return found, err
		}
		if r.Kind == holdfast.Kind_KIND_SERVICE && r.Number == 0 {
			found.ways[i] = findWayBack(found.tx, found.log, r)
		}
	}
	return found, nil
}

// choice is what one operation restores.
type choice struct {
	version state.Object // nil if the operation is refused
	refusal error
	scales  bool // a rollback that names no version takes back a scaling
}

// choices returns what a transaction restores.
func (r restores) choices(tx *store.Tx) map[int]choice {
	choices := make(map[int]choice, len(r.versions))
	for i, version := range r.versions {
		c := choice{version: version}
		service, ok := version.(*api.Service)
		way, chosen := r.ways[i]
		switch {
		case !ok:
		case store.Verbatim(tx):
			c.version = relink(r.tx, r.log, service)
		case store.Services.Get(tx, service.ID) == nil:
			c.version = revive(tx, r.log, service, chosen)
		case way.refusal != nil:
			c = choice{refusal: way.refusal}
		case way.unscaled != nil && way.none:
			c = choice{version: way.unscaled, scales: true}
		case way.none:
			c = choice{refusal: noWayBack(service.Spec.Annotations.Name, way.Skipped)}
		case way.Target != nil:
			c.version = way.Target.Object.GetService()
		}
		choices[i] = c
	}
	return choices
}

// restore gives an object the version that an operation asks for.
func restore(tx *store.Tx, t *store.AnyTable, r *holdfast.Restore, c choice) (state.Object, error) {
	version := c.version
	now, _ := t.Get(tx, r.ID).(*api.Service)
	if r.Rollback && r.Number == 0 {
		if err := rules.CheckPlainRollback(now); err != nil {
			return nil, err
		}
	}
	if c.refusal != nil {
		return nil, c.refusal
	}
	// A user who names no version wants other tasks, and neither another number of them nor an earlier password.
	if earlier, ok := version.(*api.Service); ok && now != nil && r.Rollback && (r.Number == 0 || r.KeepReplicas) && !store.Verbatim(tx) {
		adapted := *earlier
		adapted.Spec = rules.KeepRotations(now, earlier.Spec)
		if now.Spec.GetReplicated() != nil && !c.scales {
			adapted.Spec.Mode = now.Spec.Mode
		}
		version = &adapted
	}
	return rules.Restore(tx, t, version, r.Rollback)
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
	var name string
	isKnown := false
	for v := range log.Versions(t, r.ID) {
		name, isKnown = t.Describe().Name(v.Object), true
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
	if !isKnown {
		return nil, nothingKept(t, r.ID)
	}
	return nil, noVersion(t, r.ID, r.Number).WithHint("to list the versions that are kept: ctl %s history %s", t.Noun(), name)
}

// nothingKept returns the error for an ID without any version. An object that the caller may not see must get the same error.
func nothingKept(t *store.AnyTable, id string) error {
	return errkind.New(errkind.NotFound, "does not exist, and no version of it is kept").On(t.Noun(), id).
		WithHint("it cannot be restored after it was purged, or after its versions have expired; create it again")
}

func noVersion(t *store.AnyTable, id string, number uint64) *errkind.Error {
	e := errkind.New(errkind.NotFound, "has no earlier version")
	if number != 0 {
		e = errkind.New(errkind.NotFound, "has no version %d, or it is no longer kept", number)
	}
	return e.On(t.Noun(), id).WithHint("to list the versions that are kept: ctl %s history %s", t.Noun(), id)
}
