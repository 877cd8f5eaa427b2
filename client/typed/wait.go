package typed

import (
	"context"

	"holdfast/api"
	"holdfast/errkind"
)

// Wait returns the item with a name as soon as isReady returns true for it. It begins with a linearizable read, so it never judges a state
// from before your own writes. The status may still describe an earlier spec: let the controller store the generation that it has seen.
//
// Wait fails with errkind.NotFound if the item is absent or is removed, even if another item takes its name. An item that is being deleted
// still exists. Wait fails with errkind.Invalid if the JSON does not fit T, and inside a transaction.
//
// Wait keeps trying until ctx ends, through outages and compactions. After those, it may skip states that have come and gone meanwhile.
func (t *Table[T]) Wait(ctx context.Context, name string, isReady func(Item[T]) bool) (Item[T], error) {
	var item Item[T]
	isGone, err := t.awaitState(ctx, name, func(r *api.Resource) (isDone bool, err error) {
		item, err = t.decode(r)
		return err == nil && isReady(item), err
	})

	switch {
	case err != nil:
		return Item[T]{}, err
	case isGone:
		return Item[T]{}, t.notFound(name)
	}
	return item, nil
}

// WaitGone returns once the item that has a name now is removed, or at once if there is none. It ignores later items with that name. Use
// it after Delete, which does not wait for children and finalizers. It keeps trying as Wait does, and does not decode the item.
func (t *Table[T]) WaitGone(ctx context.Context, name string) error {
	_, err := t.awaitState(ctx, name, func(*api.Resource) (bool, error) { return false, nil })
	return err
}

// awaitState passes the states of the item that has a name now to judge, until judge is done or fails, or the item is gone.
func (t *Table[T]) awaitState(
	ctx context.Context, name string, judge func(*api.Resource) (isDone bool, err error),
) (isGone bool, err error) {
	if name == "" {
		return false, errkind.Field("name", "is empty").On(t.kind, "")
	}
	if transactionIn(ctx) != nil {
		return false, errkind.New(errkind.Invalid, "a transaction reads one revision, so it cannot wait for a change")
	}

	// followItem begins with a linearizable read, and makes another one whenever it has fallen behind the history.
	id := ""
	for r, err := range followItem(ctx, t.c, keyOf(t.kind, name)) {
		if err != nil {
			return false, withLoss(ctx, err)
		}
		isNamesake := id != "" && r.GetID() != id
		if r == nil || isNamesake {
			return true, nil
		}

		id = r.ID
		isDone, err := judge(r)
		if isDone || err != nil {
			return false, err
		}
	}
	return false, nil
}
