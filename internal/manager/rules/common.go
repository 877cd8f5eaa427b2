package rules

import (
	"holdfast/api"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// get returns the object with an ID. It fails with errkind.NotFound if there is none, and with errkind.Invalid if the
// ID is empty.
func get[T kinds.Typed[T]](tx store.ReadTx, t *store.Table[T], id string) (T, error) {
	return typed[T](query.ByID(tx, t.AnyTable, id))
}

// typed converts an object to its own type.
func typed[T kinds.Typed[T]](o state.Object, err error) (T, error) {
	t, _ := o.(T)
	return t, err
}

// forUpdate returns the object whose spec is to be replaced. It fails if the spec has changed since version.
func forUpdate(tx *store.Tx, t *store.AnyTable, id string, version *api.Version) (state.Object, error) {
	o, err := query.ByID(tx, t, id)
	if err != nil {
		return nil, err
	}
	if version == nil {
		return nil, errcode.Empty.At(t.Noun()+"_version").On(t.Noun(), id).
			WithHint("set it to the version of the %s that the change is based on", t.Noun())
	}
	return o, t.CheckSpecVersion(o, version.Index)
}

// next returns the version of the objects that the transaction changes.
func next(tx *store.Tx) api.Version { return api.Version{Index: tx.Revision() + 1} }
