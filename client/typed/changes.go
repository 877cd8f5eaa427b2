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
	// Synced marks the end of the initial items. Only Follow yields it, and it has no item.
	Synced Action = "synced"
)

// Change is an item after a change or, if it was deleted, before it.
type Change[T any] struct {
	Item[T]
	Action   Action
	Revision uint64 // of the change
	// At, Actor and Message say when the change was made, by whom, and the reason that was given with client.WithMessage.
	At             time.Time
	Actor, Message string

	// Watch and Follow set the following fields.
	Position Position // resumes after this change
	Initial  bool     // the item existed at the start, and Revision is the revision at which it was read
	More     bool     // the next change belongs to the same transaction, or is another initial item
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

// resourceOf returns as much of a resource as an event has.
func resourceOf(e client.Event) *api.Resource {
	if e.Action == holdfast.Action_ACTION_REMOVE && e.Previous != nil {
		return e.Previous.GetResource()
	}
	return e.Object.GetResource()
}

// batch has the changes of one revision, or all resources that existed when a watch began. It is empty if it only reports progress.
type batch struct {
	revision uint64 // up to which the watch is complete with this batch
	events   []client.Event
	synced   bool // it is the batch with which the watch has caught up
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
			if isComplete := e.Type == client.Synced || e.Type == client.Progressed || e.Type == client.Changed && !e.More; isComplete {
				if !yield(batch{e.Revision, pending, e.Type == client.Synced}, nil) {
					return
				}
				pending = nil
			}
		}
	}
}
