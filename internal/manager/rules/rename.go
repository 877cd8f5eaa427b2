package rules

import (
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// The data of a secret or config cannot be changed. To give a name other data, the managers rename the object that has
// the name, and create another one. What refers to the old object still has its former name, so the object keeps that.

// formerName is the key of the indices with an object's former names. They are no labels, because a client may replace
// all labels. It cannot change the indices.
const formerName = "holdfast.former-name"

// FormerNames returns the names that a secret or config had before it was renamed, the first one first.
func FormerNames(a *api.Annotations) []string {
	var names []string
	for _, x := range a.Indices {
		if x.GetKey() == formerName {
			names = append(names, x.Val)
		}
	}
	return names
}

// RenameSecret gives a secret another name. References by its former names stay valid. Clients cannot rename secrets.
func RenameSecret(tx *store.Tx, id, name string) (*api.Secret, error) {
	return secrets().rename(tx, id, name)
}

// RenameConfig is RenameSecret for configs.
func RenameConfig(tx *store.Tx, id, name string) (*api.Config, error) {
	return configs().rename(tx, id, name)
}

func (k dataKind[T]) rename(tx *store.Tx, id, name string) (T, error) {
	old, err := get(tx, k.table, id)
	if err != nil || k.table.Name(old) == name {
		return old, err
	}
	if err := validate.DataName().Check("spec.annotations.name", name); err != nil {
		var zero T
		return zero, errkind.Naming(err, k.table.Noun(), k.table.Name(old))
	}
	o := old.Copy()
	a := k.parts(o).annotations
	if !slices.Contains(FormerNames(a), a.Name) {
		a.Indices = append(a.Indices, &api.IndexEntry{Key: formerName, Val: a.Name})
	}
	a.Name = name
	return k.table.Update(tx, o)
}

// spareSuffix is the length of what a spare name adds.
const spareSuffix = 13

// SpareName returns a free name for the secret or config with an ID that cannot have its actual name: that name, and the
// end of the ID. An object usually gets the same spare name each time, so that it does not collect former names.
func SpareName[T kinds.Typed[T]](tx *store.Tx, t *store.Table[T], name, id string) string {
	const length = spareSuffix - len("-")
	for {
		suffix := "-" + id[max(0, len(id)-length):]
		spare := name[:min(len(name), validate.DataName().Max-len(suffix))] + suffix
		if isFree(tx, t, spare) {
			return spare
		}
		id = tx.NewID()
	}
}

func isFree[T kinds.Typed[T]](tx *store.Tx, t *store.Table[T], name string) bool {
	found, err := t.FindAll(tx, store.ByName(name))
	return err != nil || len(found) == 0 // every table finds names
}
