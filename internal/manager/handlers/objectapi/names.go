package objectapi

import (
	"maps"
	"slices"

	"holdfast/errkind"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// everNamed returns the IDs of the objects that have a name in a view, or had it after a revision or in a version that is kept. It fails as
// Get does if several objects have the name now.
//
// Resources of different kinds have nothing to do with each other. A name without a kind refers to the kind of the resource that has it
// now. If none does, it is ambiguous unless all that had it are of one kind.
func everNamed(tx store.ReadTx, log store.Log, k *store.AnyTable, name query.Name, after uint64) ([]string, error) {
	found := map[string]state.Object{}
	switch o, err := name.Get(tx, k); {
	case err == nil:
		found[o.GetID()], name.ResourceKind = o, kinds.ResourceKind(o)
	case !errkind.Is(err, errkind.NotFound):
		return nil, err
	}
	for _, o := range log.Replaced(k.Kind(), after) {
		if name.Matches(k, o) {
			found[o.GetID()] = o
		}
	}
	for id := range log.OnceNamed(k, name.Name) {
		for v := range log.Versions(k, id) {
			if name.MatchesKind(v.Object) {
				found[id] = v.Object
			}
			break // the kind of a resource never changes
		}
	}
	return slices.Sorted(maps.Keys(found)), name.CheckOneKind(slices.Collect(maps.Values(found)))
}
