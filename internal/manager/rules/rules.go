package rules

import (
	"fmt"
	"iter"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// rules are the functions that write objects of one kind. spec is nil if update does the same, and update is nil if
// only the spec can be replaced.
type rules struct {
	create func(tx *store.Tx, o state.Object) (state.Object, error)
	// update replaces an object, whose version must be the current one.
	update func(tx *store.Tx, o state.Object) (state.Object, error)
	// spec replaces an object's spec with that of o. The spec must not have changed since version.
	spec   func(tx *store.Tx, o state.Object, version *api.Version) (state.Object, error)
	remove func(tx *store.Tx, id string) (state.Object, error)
}

// rulesOf returns the rules of a kind. Kinds without special rules are checked as their description says.
func rulesOf(t *store.AnyTable) rules {
	switch t.Kind() {
	case holdfast.Kind_KIND_NODE:
		return rules{
			create: writeFunc(CreateNode), update: writeFunc(updateNode), remove: removeFunc(func(tx *store.Tx, id string) (*api.Node, error) {
				return RemoveNode(tx, id, false)
			}),
			spec: specFunc(func(tx *store.Tx, o *api.Node, v *api.Version) (*api.Node, error) {
				return UpdateNode(tx, o.ID, v, &o.Spec)
			}),
		}
	case holdfast.Kind_KIND_SERVICE:
		return rules{
			create: writeFunc(Declared.createService), update: writeFunc(updateService), remove: removeFunc(RemoveService),
			spec: specFunc(func(tx *store.Tx, o *api.Service, v *api.Version) (*api.Service, error) {
				return UpdateService(tx, o.ID, v, &o.Spec)
			}),
		}
	case holdfast.Kind_KIND_TASK:
		return rules{create: writeFunc(CreateTask), update: writeFunc(UpdateTask), remove: removeFunc(RemoveTask)}
	case holdfast.Kind_KIND_NETWORK:
		return rules{create: writeFunc(createNetwork), update: writeFunc(updateNetwork), remove: removeFunc(RemoveNetwork)}
	case holdfast.Kind_KIND_SECRET:
		return rules{
			create: writeFunc(secrets().create), remove: removeFunc(RemoveSecret),
			spec: specFunc(func(tx *store.Tx, o *api.Secret, v *api.Version) (*api.Secret, error) {
				return UpdateSecret(tx, o.ID, v, &o.Spec)
			}),
		}
	case holdfast.Kind_KIND_CONFIG:
		return rules{
			create: writeFunc(configs().create), remove: removeFunc(RemoveConfig),
			spec: specFunc(func(tx *store.Tx, o *api.Config, v *api.Version) (*api.Config, error) {
				return UpdateConfig(tx, o.ID, v, &o.Spec)
			}),
		}
	case holdfast.Kind_KIND_VOLUME:
		return rules{create: writeFunc(createVolume), update: writeFunc(updateVolume), remove: removeFunc(removeVolume)}
	case holdfast.Kind_KIND_CLUSTER:
		return rules{
			create: func(*store.Tx, state.Object) (state.Object, error) {
				return nil, errkind.New(errkind.Refused, "a cluster is created by its first manager").On(t.Noun(), "")
			},
			remove: func(_ *store.Tx, id string) (state.Object, error) {
				return nil, errkind.New(errkind.Refused, "a cluster cannot be removed").On(t.Noun(), id)
			},
			spec: specFunc(func(tx *store.Tx, o *api.Cluster, v *api.Version) (*api.Cluster, error) {
				return UpdateCluster(tx, o.ID, v, &o.Spec, nil)
			}),
		}
	}
	d := described{t}
	if t.Kind() == holdfast.Kind_KIND_RESOURCE {
		return rules{create: writeFunc(createResource), update: writeFunc(updateResource), remove: removeFunc(removeResource)}
	}
	if t.Kind() == holdfast.Kind_KIND_EXTENSION {
		return rules{create: writeFunc(createExtension), update: writeFunc(updateExtension), remove: d.remove}
	}
	if t.Describe().ReadOnly {
		refuse := func(*store.Tx, state.Object) (state.Object, error) {
			return nil, errkind.New(errkind.Refused, "only managers can write %ss", t.Noun())
		}
		return rules{create: refuse, update: refuse, remove: func(tx *store.Tx, _ string) (state.Object, error) { return refuse(tx, nil) }}
	}
	return rules{create: d.create, update: d.update, remove: d.remove}
}

func writeFunc[T kinds.Typed[T]](f func(*store.Tx, T) (T, error)) func(*store.Tx, state.Object) (state.Object, error) {
	return func(tx *store.Tx, o state.Object) (state.Object, error) { return untyped(f(tx, o.(T))) } //nolint:errcheck // the kind is the object's
}

func removeFunc[T kinds.Typed[T]](f func(*store.Tx, string) (T, error)) func(*store.Tx, string) (state.Object, error) {
	return func(tx *store.Tx, id string) (state.Object, error) { return untyped(f(tx, id)) }
}

func specFunc[T kinds.Typed[T]](f func(*store.Tx, T, *api.Version) (T, error)) func(*store.Tx, state.Object, *api.Version) (state.Object, error) {
	return func(tx *store.Tx, o state.Object, v *api.Version) (state.Object, error) {
		return untyped(f(tx, o.(T), v)) //nolint:errcheck // the kind is the object's
	}
}

func untyped[T kinds.Typed[T]](o T, err error) (state.Object, error) {
	if err != nil {
		return nil, err
	}
	return o, nil
}

// Create creates an object of any kind. The store and the managers set the fields that they maintain, and an ID if it
// is empty. A cluster cannot be created, and a node only as a worker.
func Create(tx *store.Tx, o state.Object) (state.Object, error) {
	if o == nil {
		return nil, errcode.Empty.At("object")
	}
	if i := o.GetID(); i != "" && !id.Valid(i) {
		return nil, errkind.Field("id", "%q is not a valid ID", i).
			WithHint("leave it empty, or use 25 characters of 0-9 and a-z")
	}
	return rulesOf(store.TableOf(store.KindOf(o).Number)).create(tx, o)
}

// Update replaces an object of any kind, or only its spec. The version in o says which version the change is based on.
//
// Only the spec of a cluster and the labels of secrets and configs can be changed. The other fields of a cluster and
// the data of a secret may be omitted.
func Update(tx *store.Tx, o state.Object, specOnly bool) (state.Object, error) {
	if o == nil {
		return nil, errcode.Empty.At("object")
	}
	t := store.TableOf(store.KindOf(o).Number)
	r, meta := rulesOf(t), o.GetMeta()
	if !specOnly {
		if r.update != nil {
			return r.update(tx, o)
		}
		if err := checkVersion(tx, t, o.GetID(), meta.Version.Index); err != nil {
			return nil, err
		}
	}
	if r.spec != nil {
		return r.spec(tx, o, &meta.Version)
	}
	old, err := forUpdate(tx, t, o.GetID(), &meta.Version)
	if err != nil {
		return nil, err
	}
	next := t.Describe().Copy(old)
	next.TakeSpec(o)
	return r.update(tx, next)
}

// Remove removes an object of any kind and returns it. If version is not 0, it must be the object's current version.
//
// A resource with children or finalizers is only marked as deleted, and the result has DeletedAt set. The leader removes it later.
func Remove(tx *store.Tx, t *store.AnyTable, id string, version uint64) (state.Object, error) {
	if _, err := forRemoval(tx, t, id, version); err != nil {
		return nil, err
	}
	return rulesOf(t).remove(tx, id)
}

// RemoveAtOnce is like Remove, but refuses a resource that Remove would only mark. With purge, it also forgets the object's versions.
func RemoveAtOnce(tx *store.Tx, t *store.AnyTable, id string, version uint64, purge bool) (state.Object, error) {
	o, err := forRemoval(tx, t, id, version)
	if err != nil {
		return nil, err
	}
	if r, ok := o.(*api.Resource); ok {
		if err := checkGoesAtOnce(tx, r, purge); err != nil {
			return nil, err
		}
	}

	if purge {
		t.Purge(tx, id)
	}
	return rulesOf(t).remove(tx, id)
}

// forRemoval returns the object that is to be removed. If version is not 0, it must be the object's current version.
func forRemoval(tx *store.Tx, t *store.AnyTable, id string, version uint64) (state.Object, error) {
	if id == "" {
		return nil, errcode.Empty.At("id").On(t.Noun(), "")
	}
	o, err := query.ByID(tx, t, id)
	if err != nil || version == 0 {
		return o, err
	}
	return o, checkVersion(tx, t, id, version)
}

// checkVersion fails with errkind.OutOfSequence unless version is the object's current version.
func checkVersion(tx store.ReadTx, t *store.AnyTable, id string, version uint64) error {
	present, err := query.ByID(tx, t, id)
	if err != nil {
		return err
	}
	meta := present.GetMeta()
	if meta.Version.Index == version {
		return nil
	}
	return (&errkind.Error{
		Kind: errkind.OutOfSequence, Seen: version, Now: meta.Version.Index, Field: "version",
		Msg:  fmt.Sprintf("out of sequence: the object is now at revision %d, not %d", meta.Version.Index, version),
		Hint: "read the object again and repeat the change",
	}).On(t.Noun(), id)
}

// described writes objects of a kind whose only rules are in its description.
type described struct{ *store.AnyTable }

func (d described) create(tx *store.Tx, o state.Object) (state.Object, error) {
	if err := d.check(tx, nil, o); err != nil {
		return nil, err
	}
	return d.Create(tx, o)
}

func (d described) update(tx *store.Tx, o state.Object) (state.Object, error) {
	old, err := query.ByID(tx, d.AnyTable, o.GetID())
	if err != nil {
		return nil, err
	}
	if now, was := d.Describe().Name(o), d.Describe().Name(old); now != was {
		return nil, errcode.ImmutableValue.At(d.Describe().Annotations+".name", was, now).On(d.Noun(), was)
	}
	if err := d.check(tx, old, o); err != nil {
		return nil, err
	}
	return d.Update(tx, o)
}

func (d described) remove(tx *store.Tx, id string) (state.Object, error) {
	old, err := query.ByID(tx, d.AnyTable, id)
	if err != nil {
		return nil, err
	}
	if err := d.Describe().Check(view{tx}, old, nil); err != nil {
		return nil, errkind.Naming(err, d.Noun(), d.Describe().Name(old))
	}
	return d.Delete(tx, id)
}

func (d described) check(tx *store.Tx, old, now state.Object) error {
	k := d.Describe()
	return errkind.Naming(validate.First(
		func() error { return validate.Annotations(k.Annotations, now.Annotated(), validate.DataName()) },
		func() error { return k.Check(view{tx}, old, now) },
	), k.Noun, k.Name(now))
}

// view implements kinds.View: it lets the rules in a kind's description read the transaction.
type view struct{ tx store.ReadTx }

// Lookup implements kinds.View.
func (v view) Lookup(kind holdfast.Kind, id string) kinds.Object {
	return store.TableOf(kind).Get(v.tx, id)
}

// Having implements kinds.View.
func (v view) Having(kind holdfast.Kind, field, value string) iter.Seq[kinds.Object] {
	found, err := store.TableOf(kind).Find(v.tx, store.ByField(field, value))
	if err != nil {
		panic(fmt.Sprintf("rules: %v", err)) // a bug in the kind's description
	}
	return found
}
