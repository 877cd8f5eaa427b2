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
	Start      string // name before which the list has no objects; it requires SORT_NAME
	End        string // name from which on the list has no objects; it requires SORT_NAME
	After      string // ID of the object after which the list starts, or "" for the whole list

	// Orders remembers the order of the list for its later pages, under the name Selection. It may be nil. Lists of one table with the same
	// Selection must differ only in After.
	Orders    *Orders
	Selection Selection

	// Decode decodes objects in place of the table, where the store finds them in the encoded form. It may be nil. It may return nil
	// for an object that Keep would certainly refuse.
	Decode func(store.Encoded) state.Object
}

// item is an object with its sort keys.
type item struct {
	object state.Object // may be nil if only the order is needed
	id     string
	name   string
	number uint64
}

func (l *List) item(o state.Object) item {
	i := item{object: o, id: o.GetID()}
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

// itemOf returns the sort keys of the object with an ID.
func (l *List) itemOf(tx store.ReadTx, id string) (item, error) {
	if l.Sort == holdfast.Sort_SORT_ID { // the object may have been removed
		return item{id: id}, nil
	}
	o := l.Table.Get(tx, id)
	if o == nil {
		return item{}, errkind.Field("continue", "continues after %s %s, which is not in the list", l.Table.Noun(), id).
			WithHint("start the list again, without a continue token")
	}
	return l.item(o), nil
}

func (l *List) compare(a, b item) int {
	ids := cmp.Compare(a.id, b.id)
	c := cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.number, b.number))
	if l.Sort == holdfast.Sort_SORT_ID {
		c = ids
	}
	if l.Descending {
		c = -c
	}
	return cmp.Or(c, ids)
}

func (l *List) check() error {
	if _, ok := holdfast.Sort_name[int32(l.Sort)]; !ok {
		return errkind.Field("sort", "unknown sort order %d", int32(l.Sort))
	}
	if l.Start != "" && l.Sort != holdfast.Sort_SORT_NAME {
		return errkind.Field("start_name", "is set, but the list is not sorted by name").WithHint("set sort to SORT_NAME")
	}
	if l.End != "" && l.Sort != holdfast.Sort_SORT_NAME {
		return errkind.Field("end_name", "is set, but the list is not sorted by name").WithHint("set sort to SORT_NAME")
	}
	return nil
}

// items returns the list's items, in the order in which the store finds them.
func (l *List) items(tx store.ReadTx) (iter.Seq[item], error) {
	if err := l.check(); err != nil {
		return nil, err
	}
	found, err := l.kept(tx)
	if err != nil {
		return nil, err
	}
	var after item
	if l.After != "" {
		if after, err = l.itemOf(tx, l.After); err != nil {
			return nil, err
		}
	}
	// Without an ID, a bound comes before all objects with its name.
	start, end := item{name: strings.ToLower(l.Start)}, item{name: strings.ToLower(l.End)}
	return func(yield func(item) bool) {
		for i := range found {
			isSkipped := l.After != "" && l.compare(i, after) <= 0 || l.Start != "" && l.compare(i, start) < 0
			isBeyond := l.End != "" && l.compare(i, end) >= 0
			if !isSkipped && !isBeyond && !yield(i) {
				return
			}
		}
	}, nil
}

// kept returns the items that the filter selects. They may include some outside of the list's bounds.
func (l *List) kept(tx store.ReadTx) (iter.Seq[item], error) {
	if items, ok := l.labeledItems(tx); ok {
		return items, nil
	}
	if items, ok := l.encodedItems(tx); ok {
		return items, nil
	}
	found, err := l.candidates(tx)
	return func(yield func(item) bool) {
		for o := range found {
			isKept := l.Keep == nil || l.Keep(o)
			if isKept && !yield(l.item(o)) {
				return
			}
		}
	}, err
}

// candidates returns the objects that the best index finds. They include all objects of the list.
func (l *List) candidates(tx store.ReadTx) (iter.Seq[state.Object], error) {
	// For a whole kind, the index of kinds is faster, since it has the objects in the order in which they are stored.
	if r := l.nameRange(); r.Kind != "" && r.Prefix+r.From+r.Before != "" {
		return r.Objects(tx), nil
	}
	if err := l.Table.Check(l.By); err != nil {
		return nil, err
	}
	if encoded, ok := l.Table.Encoded(tx, l.By, ""); ok && l.Decode != nil {
		return l.decode(encoded), nil
	}
	return l.Table.Find(tx, l.Table.Narrowest(tx, l.By))
}

func (l *List) nameRange() store.NameRange {
	r := l.names
	if !l.Descending {
		r.From, r.Before = l.Start, l.End
	}
	return r
}

// byID reports whether the list is in the order of IDs, and an index or the table itself selects its objects.
func (l *List) byID() bool {
	return l.Sort == holdfast.Sort_SORT_ID && !l.Descending && l.Start == "" && l.End == "" && l.Keep == nil
}

// plain reports whether the list has all objects of the kind in the order of IDs. The store has them in that order, and counts
// them without decoding them.
func (l *List) plain() bool { return l.byID() && l.By.All() }

// byKindAndName reports whether the list is exactly a range in the index of resources by kind and name.
func (l *List) byKindAndName() bool {
	return l.names.Kind != "" && l.Sort == holdfast.Sort_SORT_NAME && !l.Descending && l.Keep == nil && l.After == ""
}

// sorted returns a list that the store has in the right order, and its length. ok is false for other lists.
func (l *List) sorted(tx store.ReadTx) (all iter.Seq[state.Object], total uint64, ok bool) {
	switch {
	case l.plain():
		return l.Table.After(tx, l.After), uint64(l.Table.Count(tx, l.After)), true //nolint:gosec // a count
	case l.byKindAndName():
		return l.nameRange().Objects(tx), uint64(l.nameRange().Count(tx)), true //nolint:gosec // a count
	}
	return nil, 0, false
}

// Encoded returns the list in the encoded form, which is faster than to encode it again, and its length. It may return only
// the first limit objects, unless limit is 0. ok is false if the store does not have the list like that. Clients may not see all
// of it: see Kind.Public.
func (l List) Encoded(tx store.ReadTx, limit int) (all iter.Seq[store.Encoded], total uint64, ok bool) {
	switch {
	case l.continues():
		ids, err := l.rest(tx)
		return l.encode(tx, atMost(ids, limit)), uint64(len(ids)), err == nil
	case l.byKindAndName():
		all, ok = l.nameRange().Encoded(tx)
	case l.byID():
		all, ok = l.Table.Encoded(tx, l.By, l.After)
	}
	if !ok {
		return nil, 0, false
	}
	if _, total, inOrder := l.sorted(tx); inOrder {
		return all, total, true
	}
	page, total := first(all, limit, func(a, b store.Encoded) int { return cmp.Compare(a.ID, b.ID) })
	return slices.Values(page), total, true
}

func (l *List) encode(tx store.ReadTx, ids []string) iter.Seq[store.Encoded] {
	return func(yield func(store.Encoded) bool) {
		for _, id := range ids {
			if !yield(store.Encoded{ID: id, Data: l.Table.Encode(tx, id)}) {
				return
			}
		}
	}
}

// atMost returns the first limit elements, or all if limit is 0.
func atMost[T any](all []T, limit int) []T {
	if limit <= 0 {
		return all
	}
	return all[:min(limit, len(all))]
}

// Count returns the number of objects in the list.
func (l List) Count(tx store.ReadTx) (n uint64, err error) {
	if _, total, ok := l.sorted(tx); ok {
		return total, nil
	}
	if _, total, ok := l.Encoded(tx, 1); ok {
		return total, nil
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

// Page returns the first limit objects, or all if limit is 0, and the number of objects after them.
func (l List) Page(tx store.ReadTx, limit int) (page []state.Object, remaining uint64, err error) {
	if l.Decode != nil {
		if encoded, total, ok := l.Encoded(tx, limit); ok {
			page = take(l.decode(encoded), limit)
			return page, total - uint64(len(page)), nil
		}
	}
	all, total, err := l.Stream(tx, limit)
	if err != nil {
		return nil, 0, err
	}
	page = take(all, limit)
	return page, total - uint64(len(page)), nil
}

func (l *List) decode(all iter.Seq[store.Encoded]) iter.Seq[state.Object] {
	return func(yield func(state.Object) bool) {
		for e := range all {
			if o := l.Decode(e); o != nil && !yield(o) {
				return
			}
		}
	}
}

// take returns the first limit objects, or all if limit is 0.
func take(all iter.Seq[state.Object], limit int) (page []state.Object) {
	for o := range all {
		page = append(page, o)
		if len(page) == limit {
			break
		}
	}
	return page
}

// IDs returns the IDs of the list's objects, in order.
func (l List) IDs(tx store.ReadTx) ([]string, error) {
	if encoded, total, ok := l.Encoded(tx, 0); ok {
		ids := make([]string, 0, total)
		for e := range encoded {
			ids = append(ids, e.ID)
		}
		return ids, nil
	}
	items, err := l.items(tx)
	if err != nil {
		return nil, err
	}
	var keys []item
	for i := range items {
		i.object = nil
		keys = append(keys, i)
	}
	slices.SortFunc(keys, l.compare)
	ids := make([]string, len(keys))
	for i := range keys {
		ids[i] = keys[i].id
	}
	return ids, nil
}

// first returns the first limit elements in order, or all if limit is 0, and the number of elements. It holds at most twice
// the limit in memory.
func first[T any](all iter.Seq[T], limit int, compare func(a, b T) int) (page []T, total uint64) {
	if limit <= 0 {
		limit = math.MaxInt / 2
	}
	sort := func() { page = sortRuns(page, compare) }
	var last *T // the highest element that can still be on the page; nil until it is known
	for one := range all {
		total++
		if last != nil && compare(one, *last) > 0 {
			continue
		}
		page = append(page, one)
		if len(page) == 2*limit {
			sort()
			page = page[:limit]
			last = &page[limit-1]
		}
	}
	sort()
	return page[:min(limit, len(page))], total
}

// All returns the whole list and its length. It is Stream without a limit.
func (l List) All(tx store.ReadTx) (all iter.Seq[state.Object], total uint64, err error) {
	return l.Stream(tx, 0)
}

// maxHeldBytes is the size of the objects that Stream keeps decoded while it sorts them. It decodes the others again when they are yielded.
const maxHeldBytes = 8 << 20

// Stream is like Page, but holds only the sort keys and a few of the objects in memory. total is the length of the whole list. The result
// may continue beyond the limit.
func (l List) Stream(tx store.ReadTx, limit int) (all iter.Seq[state.Object], total uint64, err error) {
	if l.continues() {
		ids, err := l.rest(tx)
		return l.fetch(tx, func(yield func(item) bool) {
			for _, id := range ids {
				if !yield(item{id: id}) {
					return
				}
			}
		}), uint64(len(ids)), err
	}
	if all, total, ok := l.sorted(tx); ok {
		return all, total, nil
	}
	if encoded, total, ok := l.Encoded(tx, limit); ok { // so that no page decodes the objects of the others
		return l.fetch(tx, func(yield func(item) bool) {
			for e := range encoded {
				if !yield(item{id: e.ID}) {
					return
				}
			}
		}), total, nil
	}
	items, err := l.items(tx)
	if err != nil {
		return nil, 0, err
	}
	found, total := first(holdingFew(items), limit, l.compare)
	return l.fetch(tx, slices.Values(found)), total, nil
}

// holdingFew yields items without their objects, once the earlier ones have reached maxHeldBytes.
func holdingFew(items iter.Seq[item]) iter.Seq[item] {
	return func(yield func(item) bool) {
		bytes := 0
		for i := range items {
			if i.object != nil && bytes <= maxHeldBytes {
				bytes += i.object.Size()
			}
			if bytes > maxHeldBytes {
				i.object = nil
			}
			if !yield(i) {
				return
			}
		}
	}
}

// fetch yields the objects of items, and decodes those that the items do not have.
func (l *List) fetch(tx store.ReadTx, items iter.Seq[item]) iter.Seq[state.Object] {
	return func(yield func(state.Object) bool) {
		for i := range items {
			if i.object == nil {
				i.object = l.Table.Get(tx, i.id)
			}
			if !yield(i.object) {
				return
			}
		}
	}
}
