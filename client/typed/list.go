package typed

import (
	"context"
	"iter"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/internal/kinds"
)

// pageSize is how many items a list requests at once.
const pageSize = 1000

// Bound limits the names in a list. It ignores case.
type Bound func(*holdfast.ListRequest)

// From starts a list at a name.
func From(name string) Bound { return func(r *holdfast.ListRequest) { r.StartName = name } }

// Prefix limits a list to the names that begin with prefix.
func Prefix(prefix string) Bound {
	return func(r *holdfast.ListRequest) { r.Selector.NamePrefixes = []string{prefix} }
}

// List yields the items that match a selector, such as "tier in (front, back), !old", in the order of their names. An empty selector
// matches all items. The whole list shows one revision.
//
// An item whose JSON does not fit T comes with an error and without its value, and the list continues. Any other error ends the list.
func (t *Table[T]) List(ctx context.Context, selector string, bounds ...Bound) iter.Seq2[Item[T], error] {
	request := &holdfast.ListRequest{Kind: resources, Selector: t.selector(selector), Sort: holdfast.Sort_SORT_NAME, Limit: pageSize}
	for _, bound := range bounds {
		bound(request)
	}
	return func(yield func(Item[T], error) bool) {
		each := func(r *api.Resource) bool { return yield(t.decode(r)) }
		var err error
		if tx := transactionIn(ctx); tx != nil {
			var all []*api.Resource
			all, err = tx.list(ctx, t.c, request)
			slices.Values(all)(each)
		} else {
			_, err = list(ctx, t.c, request, each)
		}
		if err != nil {
			yield(Item[T]{}, err)
		}
	}
}

func (t *Table[T]) selector(text string) holdfast.Selector {
	return holdfast.Selector{Where: kinds.OfResourceKind(t.kind, text)}
}

// list calls each for the resources of a list until it returns false, and returns the revision that was read. Unlike client.Find, it never
// starts again at another revision.
func list(ctx context.Context, c *client.Client, first *holdfast.ListRequest, each func(*api.Resource) bool) (uint64, error) {
	for request := *first; ; {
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

// listed returns a function that reports whether a resource belongs in a list.
func listed(request *holdfast.ListRequest) (func(*api.Resource) bool, error) {
	k := kinds.Resource()
	s, err := k.ParseSelector(request.Selector.Where)
	start, prefix := strings.ToLower(request.StartName), strings.ToLower(strings.Join(request.Selector.NamePrefixes, ""))
	return func(r *api.Resource) bool {
		name := strings.ToLower(r.Annotations.Name)
		return name >= start && strings.HasPrefix(name, prefix) && k.Matches(s, r)
	}, err
}
