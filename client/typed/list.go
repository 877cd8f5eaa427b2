package typed

import (
	"context"
	"errors"
	"iter"
	"math"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/model/kinds"
)

const (
	// pageSize is how many items a list requests at once.
	pageSize = 1000
	// noLimit is the limit of a list without the bound Limit.
	noLimit = math.MaxUint32
)

// Bound limits the items in a list. Bounds on names ignore case.
type Bound func(*holdfast.ListRequest)

// From starts a list at a name.
func From(name string) Bound { return func(r *holdfast.ListRequest) { r.StartName = name } }

// Before ends a list before a name. An empty name is no bound.
func Before(name string) Bound { return func(r *holdfast.ListRequest) { r.EndName = name } }

// Prefix limits a list to the names that begin with prefix.
func Prefix(prefix string) Bound {
	return func(r *holdfast.ListRequest) { r.Selector.NamePrefixes = []string{prefix} }
}

// Limit ends a list after n items. If n is 0 or less, the list is empty.
func Limit(n int) Bound {
	return func(r *holdfast.ListRequest) { r.Limit = uint32(min(max(int64(n), 0), noLimit)) } //nolint:gosec // it is in range
}

// List yields the items that match a selector, such as "tier in (front, back), !old", in the order of their names. An empty selector
// matches all items. The whole list shows one revision.
//
// In a transaction, the list is read as the loop advances, and only the names up to the last item that it has yielded are protected. So
// taking the first item does not conflict with items that are added behind it.
//
// An item whose JSON does not fit T comes with an error and without its value, and the list continues. Any other error ends the list.
func (t *Table[T]) List(ctx context.Context, selector string, bounds ...Bound) iter.Seq2[Item[T], error] {
	request := t.request(selector, bounds)
	return func(yield func(Item[T], error) bool) {
		if _, err := t.list(ctx, request, func(r *api.Resource) bool { return yield(t.decode(r)) }); err != nil {
			yield(Item[T]{}, err)
		}
	}
}

// Snapshot returns the items that List yields, and the revision that they show. Pass the revision to Watch, or to After, to receive all
// later changes. If the JSON of some items does not fit T, Snapshot returns the others, the revision, and the errors of those items.
func (t *Table[T]) Snapshot(ctx context.Context, selector string, bounds ...Bound) (items []Item[T], revision uint64, err error) {
	var found []*api.Resource
	revision, err = t.list(ctx, t.request(selector, bounds), func(r *api.Resource) bool {
		found = append(found, r)
		return true
	})
	if err != nil {
		return nil, 0, err
	}
	items, err = t.decodeAll(found)
	return items, revision, err
}

// decodeAll returns the items that fit T, and the errors of the others.
func (c codec[T]) decodeAll(all []*api.Resource) ([]Item[T], error) {
	items := make([]Item[T], 0, len(all))
	var errs []error
	for _, r := range all {
		item, err := c.decode(r)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		items = append(items, item)
	}
	return items, errors.Join(errs...)
}

// Count returns how many items List would yield. Outside of a transaction it transfers no items. Inside, it reads and protects the list.
func (t *Table[T]) Count(ctx context.Context, selector string, bounds ...Bound) (n int, err error) {
	request := t.request(selector, bounds)
	if transactionIn(ctx) != nil {
		_, err = t.list(ctx, request, func(*api.Resource) bool { n++; return true })
		return n, err
	}

	count, err := t.c.Objects().List(ctx, &holdfast.ListRequest{
		Kind: resources, Selector: request.Selector, Sort: request.Sort, StartName: request.StartName, EndName: request.EndName, CountOnly: true,
	})
	if err != nil {
		return 0, err
	}
	return int(min(count.Remaining, uint64(request.Limit))), nil //nolint:gosec // a count
}

// request returns a list as a request, whose Limit is that of the whole list.
func (t *Table[T]) request(selector string, bounds []Bound) *holdfast.ListRequest {
	request := &holdfast.ListRequest{
		Kind: resources, Selector: t.selector(selector), Sort: holdfast.Sort_SORT_NAME, Limit: noLimit, SkipCount: true,
	}
	for _, bound := range bounds {
		bound(request)
	}
	return request
}

func (t *Table[T]) selector(text string) holdfast.Selector {
	return holdfast.Selector{Where: kinds.OfResourceKind(t.kind, text), Names: t.only.Names, NamePrefixes: t.only.NamePrefixes}
}

// list calls each for the resources of a list until it returns false, and returns the revision that was read.
func (t *Table[T]) list(ctx context.Context, request *holdfast.ListRequest, each func(*api.Resource) bool) (uint64, error) {
	left := request.Limit
	limited := func(r *api.Resource) bool {
		if left == 0 {
			return false
		}
		left--
		return each(r) && left > 0
	}
	if tx := transactionIn(ctx); tx != nil {
		return tx.list(ctx, t.c, request, limited)
	}
	return list(ctx, t.c, request, limited)
}

// list reads the pages of a list. Unlike client.Find, it never starts again at another revision.
func list(ctx context.Context, c *client.Client, first *holdfast.ListRequest, each func(*api.Resource) bool) (uint64, error) {
	request := *first
	request.Limit = min(max(first.Limit, 1), pageSize)
	for {
		page, err := c.Objects().List(ctx, &request)
		if err != nil {
			return 0, err
		}
		for _, o := range page.Objects {
			if !each(o.GetResource()) {
				return page.Revision, nil
			}
		}
		request.Continue = page.Continue
		if page.Continue == "" {
			return page.Revision, nil
		}
		ctx = client.ReadAtLeast(ctx, page.Revision) // the token has the revision
	}
}

// justAfter returns a bound between a name and the next valid one.
func justAfter(name string) string { return name + "\x01" }
