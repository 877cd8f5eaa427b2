package typed

import (
	"context"
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
)

// Watch is Follow from the position After(after), without the change Synced. If after is 0, it first yields the items that exist.
//
// All changes of a transaction have the same Revision. So to resume later, store a change's Position and pass it to Follow.
func (t *Table[T]) Watch(ctx context.Context, selector string, after uint64) iter.Seq2[Change[T], error] {
	return func(yield func(Change[T], error) bool) {
		for c, err := range t.Follow(ctx, selector, After(after)) {
			if c.Action != Synced && !yield(c, err) {
				return
			}
		}
	}
}

// Follow yields the changes after a position to the items that match a selector, in order and each exactly once. An item that starts to
// match is reported as Created, and one that no longer matches as Deleted.
//
// From the empty position, Follow first yields the items that exist, in the order of their names, as Created and Initial. One change with
// the action Synced and without an item marks their end, even if there are none.
//
// Follow keeps trying while no manager can be reached, and is no part of a transaction. It ends with an error when ctx ends, or with
// errkind.OutOfRange if its position was compacted, even if the table has not changed since: see FollowOptions. A position from another
// cluster gets that error too. An item whose JSON does not fit T comes with an error and its position, and Follow continues.
func (t *Table[T]) Follow(ctx context.Context, selector string, from Position) iter.Seq2[Change[T], error] {
	return t.FollowWith(ctx, selector, from, FollowOptions{})
}

// FollowOptions are the options of FollowWith.
type FollowOptions struct {
	// OnProgress, if set, gets a later position about once a second while only other items change. Store it like that of a change. It
	// keeps a quiet table's position from being compacted. It is called between the changes, in the goroutine that runs the loop.
	OnProgress func(Position)
}

// FollowWith is Follow with options.
func (t *Table[T]) FollowWith(ctx context.Context, selector string, from Position, opts FollowOptions) iter.Seq2[Change[T], error] {
	return func(yield func(Change[T], error) bool) {
		if err := (follower[T]{t, selector, opts, yield}).run(ctx, from); err != nil {
			yield(Change[T]{}, err)
		}
	}
}

// follower is one loop over Follow. Its methods that return a bool report whether the loop continues.
type follower[T any] struct {
	table    *Table[T]
	selector string
	opts     FollowOptions
	yield    func(Change[T], error) bool
}

func (f follower[T]) run(ctx context.Context, from Position) error {
	at, err := from.place()
	if err == nil {
		err = f.checkCluster(ctx, at)
	}
	if err != nil {
		return err
	}
	if at.item != "" {
		rest, err := f.restOfInitial(ctx, at)
		if err != nil || !f.yieldInitial(at.revision, rest) {
			return err
		}
	}
	opts := client.WatchOptions{Kinds: []holdfast.Kind{resources}, Selector: f.table.selector(f.selector), Previous: true}
	opts.Progress = f.opts.OnProgress != nil
	switch {
	case from == "":
		opts.Initial = true
	case at.changes > 0:
		opts.Start = client.From(at.revision)
	default:
		opts.Start = client.After(at.revision)
	}
	reached := at.revision
	for b, err := range batches(watchPatiently(ctx, f.table.c, opts)) {
		if err != nil {
			return err
		}
		var goesOn bool
		switch {
		case b.synced && opts.Initial:
			goesOn = f.yieldInitial(b.revision, sortedResources(b.events))
		case len(b.events) == 0:
			if opts.Progress && b.revision > reached {
				f.opts.OnProgress(f.position(place{revision: b.revision}))
			}
			goesOn = true
		case b.revision == at.revision:
			goesOn = f.yieldChanges(b.events, at.changes)
		default:
			goesOn = f.yieldChanges(b.events, 0)
		}
		if !goesOn {
			break
		}
		reached = max(reached, b.revision)
	}
	return nil
}

// checkCluster refuses a place in the changes of another cluster. Its revision means nothing here, and would skip items.
func (f follower[T]) checkCluster(ctx context.Context, at place) error {
	c := f.table.c
	if at.cluster == "" {
		return nil
	}

	// A trial restore has the ID of its original, but later revisions.
	if at.cluster == c.ClusterID() && at.revision > c.Revision() {
		err := keepTrying(ctx, func() error {
			_, err := c.Objects().List(latest(ctx), &holdfast.ListRequest{Kind: holdfast.Kind_KIND_CLUSTER})
			return err
		})
		if err != nil {
			return err
		}
	}

	if at.cluster != c.ClusterID() || at.revision > c.Revision() {
		return &errkind.Error{Kind: errkind.OutOfRange, Field: "position", Msg: "is from another cluster", Hint: "start from the empty position"}
	}
	return nil
}

// position returns a place in this cluster as a position.
func (f follower[T]) position(at place) Position {
	at.cluster = f.table.c.ClusterID()
	return at.position()
}

// restOfInitial returns the initial items that come after a place.
func (f follower[T]) restOfInitial(ctx context.Context, at place) (rest []*api.Resource, err error) {
	request := f.table.request(f.selector, []Bound{From(justAfter(at.item))})
	err = keepTrying(ctx, func() error {
		rest = nil
		_, err := list(client.ReadAt(ctx, at.revision), f.table.c, request, func(r *api.Resource) bool {
			rest = append(rest, r)
			return true
		})
		return err
	})
	return rest, err
}

func sortedResources(events []client.Event) []*api.Resource {
	all := make([]*api.Resource, len(events))
	for i, e := range events {
		all[i] = e.Object.GetResource()
	}
	slices.SortFunc(all, func(a, b *api.Resource) int { return keyFor(a).compare(keyFor(b)) })
	return all
}

func (f follower[T]) yieldInitial(revision uint64, items []*api.Resource) bool {
	for i, r := range items {
		item, err := f.table.decode(r)
		at := place{revision: revision, item: keyFor(r).name}
		c := Change[T]{Item: item, Action: Created, Revision: revision, Position: f.position(at), Initial: true, More: i < len(items)-1}
		if !f.yield(c, err) {
			return false
		}
	}
	return f.yield(Change[T]{Action: Synced, Revision: revision, Position: f.position(place{revision: revision})}, nil)
}

// yieldChanges yields the changes of one revision, without those that have been seen. Every manager sends them in the same order.
func (f follower[T]) yieldChanges(events []client.Event, seen int) bool {
	for i := seen; i < len(events); i++ {
		e := events[i]
		at := place{revision: e.Revision}
		if e.More {
			at.changes = i + 1
		}
		item, err := f.table.decode(resourceOf(e))
		c := Change[T]{
			Item: item, Action: actionOf(e.Action), Revision: e.Revision, Position: f.position(at), More: e.More,
			At: timeOf(e.At), Actor: e.Actor, Message: e.Message,
		}
		if !f.yield(c, err) {
			return false
		}
	}
	return true
}
