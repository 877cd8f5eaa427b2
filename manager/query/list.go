package query

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// List is an ordered list of the objects that a filter selects. Equal objects are ordered by ID, as is the whole list
// if Sort is not set.
type List struct {
	Filter
	Sort       holdfast.Sort
	Descending bool
	After      string // ID of the object after which the list starts, or "" for the whole list
}

// item is an object with its sort keys.
type item struct {
	object state.Object
	name   string
	number uint64
}

func (l *List) item(o state.Object) item {
	i := item{object: o}
	switch l.Sort {
	case holdfast.Sort_SORT_NAME:
		i.name = strings.ToLower(l.Table.Describe().Name(o))
	case holdfast.Sort_SORT_CREATED:
		i.number = o.GetMeta().CreatedVersion.Index
	case holdfast.Sort_SORT_CHANGED:
		i.number = o.GetMeta().Version.Index
	}
	return i
}

func (l *List) compare(a, b item) int {
	ids := cmp.Compare(a.object.GetID(), b.object.GetID())
	c := cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.number, b.number))
	if l.Sort == holdfast.Sort_SORT_ID {
		c = ids
	}
	if l.Descending {
		c = -c
	}
	return cmp.Or(c, ids)
}

// items returns the list's items, in the order in which the store finds them.
func (l *List) items(tx store.ReadTx) (iter.Seq[item], error) {
	if _, ok := holdfast.Sort_name[int32(l.Sort)]; !ok {
		return nil, errkind.Field("sort", "unknown sort order %d", int32(l.Sort))
	}
	found, err := l.Find(tx)
	if err != nil {
		return nil, err
	}
	var after item
	switch {
	case l.After == "":
	case l.Sort == holdfast.Sort_SORT_ID: // the object may have been removed
		after.object = l.Table.Describe().New()
		after.object.SetID(l.After)
	default:
		last := l.Table.Get(tx, l.After)
		if last == nil {
			return nil, errkind.Field("continue", "continues after %s %s, which is not in the list", l.Table.Noun(), l.After).
				WithHint("start the list again, without a continue token")
		}
		after = l.item(last)
	}
	return func(yield func(item) bool) {
		for o := range found {
			if i := l.item(o); (l.After == "" || l.compare(i, after) > 0) && !yield(i) {
				return
			}
		}
	}, nil
}

// plain reports whether the list has all objects of the kind in the order of IDs. The store has them in that order, and counts
// them without decoding them.
func (l *List) plain() bool {
	return l.Sort == holdfast.Sort_SORT_ID && !l.Descending && l.By.All() && l.Keep == nil
}

// Encoded returns the list in the encoded form, which is faster than to encode it again, and its length. It may return only
// the first limit objects, unless limit is 0. ok is false if the store does not have the list like that. Clients may not see all
// of it: see Kind.Public.
func (l List) Encoded(tx store.ReadTx, limit int) (all iter.Seq[store.Encoded], total uint64, ok bool) {
	if l.Sort != holdfast.Sort_SORT_ID || l.Descending || l.Keep != nil {
		return nil, 0, false
	}
	all, ok = l.Table.Encoded(tx, l.By, l.After)
	switch {
	case !ok:
		return nil, 0, false
	case l.By.All(): // in order already
		return all, uint64(l.Table.Count(tx, l.After)), true //nolint:gosec // a count
	}
	page, total := first(all, limit, func(a, b store.Encoded) int { return cmp.Compare(a.ID, b.ID) })
	return slices.Values(page), total, true
}

// Count returns the number of objects in the list.
func (l List) Count(tx store.ReadTx) (n uint64, err error) {
	if l.plain() {
		return uint64(l.Table.Count(tx, l.After)), nil //nolint:gosec // a count
	}
	items, err := l.items(tx)
	if err != nil {
		return 0, err
	}
	for range items {
		n++
	}
	return n, nil
}

// Page returns the first limit objects, or all if limit is 0, and the number of objects after them. It holds at most
// two pages in memory.
func (l List) Page(tx store.ReadTx, limit int) (page []state.Object, remaining uint64, err error) {
	if l.plain() {
		for o := range l.Table.After(tx, l.After) {
			if page = append(page, o); len(page) == limit {
				break
			}
		}
		return page, uint64(l.Table.Count(tx, l.After) - len(page)), nil //nolint:gosec // a count
	}
	if encoded, total, ok := l.Encoded(tx, limit); ok { // so that no page decodes the objects of the others
		for e := range encoded {
			page = append(page, l.Table.Get(tx, e.ID))
		}
		return page, total - uint64(len(page)), nil
	}
	items, err := l.items(tx)
	if err != nil {
		return nil, 0, err
	}
	found, total := first(items, limit, l.compare)
	return objects(found), total - uint64(len(found)), nil
}

func objects(items []item) []state.Object {
	all := make([]state.Object, len(items))
	for i := range items {
		all[i] = items[i].object
	}
	return all
}

// first returns the first limit elements in order, or all if limit is 0, and the number of elements. It holds at most twice
// the limit in memory.
func first[T any](all iter.Seq[T], limit int, compare func(a, b T) int) (page []T, total uint64) {
	if limit <= 0 {
		limit = math.MaxInt / 2
	}
	sort := func() {
		if !slices.IsSortedFunc(page, compare) { // mostly, they are
			slices.SortFunc(page, compare)
		}
	}
	var last *T // the highest element that can still be on the page; nil until it is known
	for one := range all {
		total++
		if last != nil && compare(one, *last) > 0 {
			continue
		}
		if page = append(page, one); len(page) == 2*limit {
			sort()
			page = page[:limit]
			last = &page[limit-1]
		}
	}
	sort()
	return page[:min(limit, len(page))], total
}

// All returns the whole list and its length. It holds a pointer to each object, unless the list has all objects of the
// kind in the order of IDs.
func (l List) All(tx store.ReadTx) (all iter.Seq[state.Object], total uint64, err error) {
	if l.plain() {
		total, err = l.Count(tx)
		return l.Table.After(tx, l.After), total, err
	}
	items, err := l.items(tx)
	if err != nil {
		return nil, 0, err
	}
	found, total := first(items, 0, l.compare)
	return slices.Values(objects(found)), total, nil
}
