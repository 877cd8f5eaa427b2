// Package query finds objects of one kind: by ID or name, or as a filtered, ordered and paged list. Every API that
// reads objects uses it, so selectors, sort orders and page tokens work the same everywhere.
//
//	f, err := query.Select(store.Tasks.AnyTable, "selector", &holdfast.Selector{NodeIDs: []string{id}})
//	page, remaining, err := query.List{Filter: f}.Page(tx, 100)
//
// Results are shared with the store and must not be changed.
package query

import (
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// maxNamed is the number of objects that an error message names.
const maxNamed = 5

// Table returns the table of a kind. It fails with errkind.Invalid if the kind is unknown. path is the kind's path in
// the request, for errors.
func Table(path string, kind holdfast.Kind) (*store.AnyTable, error) {
	t := store.TableOf(kind)
	switch {
	case t != nil:
		return t, nil
	case kind == holdfast.Kind_KIND_UNSPECIFIED:
		return nil, errcode.Empty.At(path)
	}
	return nil, errkind.Field(path, "%d is not a kind of object", int32(kind))
}

// ByID returns the object with an ID. It fails with errkind.NotFound if there is none, and with errkind.Invalid if the
// ID is empty.
func ByID(tx store.ReadTx, t *store.AnyTable, id string) (state.Object, error) {
	if id == "" {
		return nil, errcode.Empty.At(t.Noun() + "_id")
	}
	if o := t.Get(tx, id); o != nil {
		return o, nil
	}
	return nil, notFound(t, id)
}

// ByName returns the object with a name, ignoring case. It fails with errkind.NotFound if there is none, and with
// errkind.Invalid if the name is empty or several objects have it.
func ByName(tx store.ReadTx, t *store.AnyTable, name string) (state.Object, error) {
	return Name{Name: name}.Get(tx, t)
}

// Get returns an object by its ID or, if that is empty, by its name.
func Get(tx store.ReadTx, t *store.AnyTable, id, name string) (state.Object, error) {
	if id != "" {
		return ByID(tx, t, id)
	}
	return ByName(tx, t, name)
}

func notFound(t *store.AnyTable, id string) error {
	return errcode.NotFound.New().On(t.Noun(), id)
}
