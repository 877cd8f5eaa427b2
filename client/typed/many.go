package typed

import (
	"context"
	"errors"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
)

// maxSnapshots is how often GetMany begins to read, if its revision is compacted between two of its calls.
const maxSnapshots = 3

// GetMany is Get for several names, and reads them all at one revision. The keys of the map are the names as they were given. A name
// without an item is left out, and is no error. If the JSON of some items does not fit T, GetMany returns the others, and the errors of
// those items. After any other error, it returns no items.
//
// Up to 64 items with 32 MiB take one call, and more take several. GetMany fails with errkind.OutOfRange if compactions keep removing
// the revision between those calls.
//
// A transaction depends on all the names, even on those without an item. Its later reads and writes of them make no calls, so
// a transaction that knows its names is fastest if it begins with GetMany.
func (t *Table[T]) GetMany(ctx context.Context, names ...string) (map[string]Item[T], error) {
	keys := make([]key, len(names))
	for i, name := range names {
		if name == "" {
			return nil, errkind.Field("name", "is empty").On(t.kind, "")
		}
		keys[i] = keyOf(t.kind, name)
	}
	slices.SortFunc(keys, key.compare)
	keys = slices.Compact(keys)

	found, err := t.getMany(ctx, keys)
	if err != nil {
		return nil, err
	}

	items := make(map[string]Item[T], len(names))
	var errs []error
	for _, name := range names {
		i, _ := slices.BinarySearchFunc(keys, keyOf(t.kind, name), key.compare)
		if _, isRepeated := items[name]; isRepeated || found[i] == nil {
			continue
		}
		item, err := t.decode(found[i])
		if err != nil {
			errs = append(errs, err)
			found[i] = nil // so that it is reported once
			continue
		}
		items[name] = item
	}
	return items, errors.Join(errs...)
}

// getMany returns a resource or nil for each key.
func (t *Table[T]) getMany(ctx context.Context, keys []key) ([]*api.Resource, error) {
	if tx := transactionIn(ctx); tx != nil {
		if err := refuseReadAt(ctx); err != nil {
			return nil, err
		}
		return tx.getMany(ctx, t.c, keys)
	}

	for n := 1; ; n++ {
		s := snapshot{c: t.c}
		found, err := s.read(ctx, keys...)
		if !s.compacted || n == maxSnapshots {
			return found, err
		}
	}
}
