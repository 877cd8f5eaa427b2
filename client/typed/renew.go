package typed

import (
	"context"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// Renew starts the time to live of an item again. That creates no revision, and is no part of a transaction. It fails with errkind.NotFound
// if the item has expired, and with errkind.Refused if it has no time to live or if the session or leadership in ctx has ended.
//
// If this Table has stored an item with the name and a time to live, through Create, Insert or Put, Renew renews only that item, and never
// a later one with the same name. A Table remembers the 50,000 such names that it has used last. Other items are renewed by name.
// To keep an item alive in the background, use Hold.
func (t *Table[T]) Renew(ctx context.Context, name string) error {
	ctx = latest(ctx)
	k, fences := keyOf(t.kind, name), fencesIn(ctx)
	id := t.claims.idOf(k.name)
	if id == "" {
		r, _, err := lookUp(ctx, t.c, k)
		if err != nil {
			return err
		}
		if r == nil {
			return t.notFound(name)
		}
		id = r.ID
	}
	_, err := t.c.Expiry().Renew(ctx, &holdfast.RenewRequest{ID: id, Preconditions: fences.preconditions()})
	if errkind.Is(err, errkind.NotFound) {
		return t.notFound(name)
	}
	return fences.explain(err)
}
