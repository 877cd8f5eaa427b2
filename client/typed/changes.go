package typed

import (
	"context"
	"iter"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
)

// Action is what a change has done to an item.
type Action string

// The actions.
const (
	Created Action = "created"
	Updated Action = "updated"
	Deleted Action = "deleted"
)

// Change is an item after a change or, if it was deleted, before it.
type Change[T any] struct {
	Item[T]
	Action   Action
	Revision uint64 // of the change
	// At, Actor and Message say when the change was made, by whom, and the reason that was given with client.WithMessage.
	At             time.Time
	Actor, Message string
}

func actionOf(a holdfast.Action) Action {
	switch a {
	case holdfast.Action_ACTION_UPDATE:
		return Updated
	case holdfast.Action_ACTION_REMOVE:
		return Deleted
	default:
		return Created
	}
}

// History yields the changes of all items that have had a name, oldest first. Beyond the change log, it has only the versions of the spec
// that the cluster keeps, without a status. It is no part of a transaction. Errors are as in List.
func (t *Table[T]) History(ctx context.Context, name string) iter.Seq2[Change[T], error] {
	return func(yield func(Change[T], error) bool) {
		for v, err := range t.c.History(ctx, &holdfast.HistoryRequest{Kind: resources, ResourceKind: t.kind, Name: name}) {
			if err != nil {
				yield(Change[T]{}, err)
				return
			}
			c := Change[T]{Action: actionOf(v.Action), Revision: v.Revision, At: timeOf(v.At), Actor: v.Actor, Message: v.Message}
			c.Item, err = t.decode(v.Object.GetResource())
			if !yield(c, err) {
				return
			}
		}
	}
}

// Watch yields the changes after a revision to the items that match a selector, in order and each exactly once. If after is 0, it first
// yields the items that exist, as Created, with the revision at which they were read. An item that starts to match is reported as Created,
// and one that no longer matches as Deleted.
//
// The watch continues through another manager when one is lost. It ends with an error when ctx ends, or with errkind.OutOfRange if changes
// that it has not seen were compacted. An item whose JSON does not fit T comes with an error, and the watch continues.
func (t *Table[T]) Watch(ctx context.Context, selector string, after uint64) iter.Seq2[Change[T], error] {
	opts := client.WatchOptions{Kinds: []holdfast.Kind{resources}, Selector: t.selector(selector), Previous: true, Initial: after == 0}
	if after != 0 {
		opts.Start = client.After(after)
	}
	return func(yield func(Change[T], error) bool) {
		for b, err := range batches(t.c.Watch(ctx, opts)) {
			if err != nil {
				yield(Change[T]{}, err)
				return
			}
			for _, e := range b.events {
				c := Change[T]{Action: actionOf(e.Action), Revision: e.Revision, At: timeOf(e.At), Actor: e.Actor, Message: e.Message}
				c.Item, err = t.decode(resourceOf(e))
				if !yield(c, err) {
					return
				}
			}
		}
	}
}

// resourceOf returns as much of a resource as an event has.
func resourceOf(e client.Event) *api.Resource {
	if e.Action == holdfast.Action_ACTION_REMOVE && e.Previous != nil {
		return e.Previous.GetResource()
	}
	return e.Object.GetResource()
}

// batch has the changes of one revision, or all resources that existed when a watch began.
type batch struct {
	events []client.Event
	synced bool // it is the batch with which the watch has caught up
}

// batches yields the events of a watch in complete batches, so that a list which is interrupted and starts again is seen once.
func batches(events iter.Seq2[client.Event, error]) iter.Seq2[batch, error] {
	return func(yield func(batch, error) bool) {
		var pending []client.Event
		for e, err := range events {
			switch {
			case err != nil:
				yield(batch{}, err)
				return
			case e.Type == client.Restarted:
				pending = nil
			case e.Type == client.Present, e.Type == client.Changed:
				pending = append(pending, e)
			}
			if isComplete := e.Type == client.Synced || e.Type == client.Changed && !e.More; isComplete {
				if !yield(batch{pending, e.Type == client.Synced}, nil) {
					return
				}
				pending = nil
			}
		}
	}
}
