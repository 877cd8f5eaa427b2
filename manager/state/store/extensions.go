package store

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// extensionsNamed returns the extensions with a name, which must be in lower case. Each write of a resource asks for its extension under
// the write lock, and a schema can be large. So the result stays decoded until an extension changes.
func extensionsNamed(tx ReadTx, name string) []state.Object {
	t := Extensions.AnyTable
	find := func() []state.Object { return slices.Collect(t.scan(tx, t.index(kinds.FieldName), name, false)) }
	r := t.rootBehind(tx)
	if r == nil {
		return find()
	}
	cache := r.directories.NameCache(r.db, t.objects)
	if cache == nil {
		return find()
	}

	cached, _ := cache.Load(name)
	if found, ok := cached.([]state.Object); ok {
		return found
	}
	found := find()
	if len(found) > 0 { // clients can ask for any number of names that do not exist
		cache.Store(name, found)
	}
	return found
}

// maxVersions returns the limit that the extension of a changed resource sets for its earlier versions. It is 0 if there is none.
func (tx *Tx) maxVersions(c state.Change) uint64 {
	old, isResource := c.Old.(*api.Resource)
	if !isResource {
		return 0
	}
	for _, e := range extensionsNamed(tx, strings.ToLower(old.Kind)) {
		return as[*api.Extension](e).MaxVersions
	}
	return 0
}
