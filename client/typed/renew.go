package typed

import (
	"context"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire"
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
	request := &holdfast.RenewRequest{ID: t.claims.idOf(k.name), Preconditions: fences.preconditions()}
	if request.ID == "" || t.mayHoldFences() {
		r, _, err := lookUp(ctx, t.c, k)
		if err != nil {
			return err
		}
		if r == nil || (request.ID != "" && request.ID != r.ID) {
			return t.notFound(name)
		}
		request.ID = r.ID
		if t.mayHoldFences() {
			request.Preconditions = append(request.Preconditions, hasVersion(r))
		}
	}

	_, err := t.c.Expiry().Renew(ctx, request)
	if errkind.Is(err, errkind.NotFound) {
		return t.notFound(name)
	}
	err = fences.explain(err)
	if errkind.Is(err, errkind.OutOfSequence) { // the item has changed since it was read
		return t.Renew(ctx, name)
	}
	return err
}

// mayHoldFences reports whether the table may have sessions or leaderships that a restore has ended. Then an ID does not suffice to renew
// one of its items.
func (t *Table[T]) mayHoldFences() bool {
	wasRestored := wire.IsInherited(0, t.c.Incarnation())
	return wasRestored && (strings.EqualFold(t.kind, scope.LeaderKind) || strings.EqualFold(t.kind, scope.SessionKind))
}
