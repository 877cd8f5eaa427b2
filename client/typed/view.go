package typed

import (
	"context"
	"iter"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// View is a part of a table, chosen by the names of its items. The manager sends its watches and caches nothing about other items.
type View[T any] struct{ part *Table[T] }

// Named returns the view of the item with a name, which need not exist.
func (t *Table[T]) Named(name string) View[T] {
	part := *t
	part.only = holdfast.Selector{Names: []string{name}}
	return View[T]{&part}
}

// Prefixed returns the view of the items whose names begin with a prefix.
func (t *Table[T]) Prefixed(prefix string) View[T] {
	part := *t
	if prefix != "" {
		part.only = holdfast.Selector{NamePrefixes: []string{prefix}}
	}
	return View[T]{&part}
}

// Follow is Table.Follow for the items of the view.
func (v View[T]) Follow(ctx context.Context, selector string, from Position) iter.Seq2[Change[T], error] {
	return v.part.Follow(ctx, selector, from)
}

// FollowWith is Table.FollowWith for the items of the view.
func (v View[T]) FollowWith(ctx context.Context, selector string, from Position, opts FollowOptions) iter.Seq2[Change[T], error] {
	return v.part.FollowWith(ctx, selector, from, opts)
}

// Cache is Table.Cache for the items of the view.
func (v View[T]) Cache(ctx context.Context, indexes ...func(T) []string) (*Cache[T], error) {
	return v.part.Cache(ctx, indexes...)
}

// followItem yields the item with a name, or nil while there is none, and again after each change. If it has fallen behind the history, as
// after a restore, it continues with the present item. The table need not exist.
func followItem(ctx context.Context, c *client.Client, k key) iter.Seq2[*api.Resource, error] {
	selector := holdfast.Selector{Where: kinds.OfResourceKind(k.kind, ""), Names: []string{k.name}}
	opts := client.WatchOptions{Kinds: []holdfast.Kind{resources}, Selector: selector, Initial: true}
	return func(yield func(*api.Resource, error) bool) {
		for {
			for b, err := range batches(watchPatiently(latest(ctx), c, opts)) {
				if errkind.Is(err, errkind.OutOfRange) {
					break
				}
				if !yield(b.last(), err) || err != nil {
					return
				}
			}
		}
	}
}

// last returns the resource that a batch about one name leaves there, or nil.
func (b batch) last() (r *api.Resource) {
	for _, e := range b.events { // one transaction can remove an item, and create another with its name
		if now := e.Object.GetResource(); e.Action != holdfast.Action_ACTION_REMOVE {
			r = now
		} else if r.GetID() == now.ID {
			r = nil
		}
	}
	return r
}
