package typed

import (
	"context"
	"errors"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
)

// A linearizable read costs a round trip to a quorum. A transaction that begins with a write saves it, and reads the state of its manager,
// which may lag. Its commit checks everything that it has read anyway. If it ends without a commit, confirm makes up for the read.

// purpose says why a transaction reads an item.
type purpose int

const (
	toRead purpose = iota
	toWrite
)

// maxConfirmed is the number of items that one Read can confirm.
const maxConfirmed = 64

// fetchFirst makes the read that determines the transaction's revision. The caller holds the lock.
func (tx *transaction) fetchFirst(ctx context.Context, k key, why purpose) (r *api.Resource, err error) {
	seen := tx.c.Revision()
	mayLag := why == toWrite && tx.isFirst && seen > 0
	ctx = latest(ctx)
	if mayLag {
		ctx = client.ReadAtLeast(ctx, seen)
	}
	r, tx.revision, err = lookUp(ctx, tx.c, k)
	tx.mayLag = mayLag && err == nil
	return r, err
}

// confirm returns the outcome of an attempt that has ended without a commit, with an error or with nil. conflict is true if that outcome
// may be the result of a lagging state.
func (tx *transaction) confirm(ctx context.Context, outcome error) (conflict bool, err error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if !tx.mayLag || isInterruption(ctx, outcome) {
		return false, outcome
	}
	keys := slices.Collect(maps.Keys(tx.items))
	if len(keys) > maxConfirmed {
		return true, nil
	}

	request := &holdfast.ReadRequest{}
	for _, k := range keys {
		request.Operations = append(request.Operations, getOf(k))
	}
	now, err := tx.c.Objects().Read(latest(ctx), request)
	switch {
	case err != nil:
		return false, withoutRequestPath(err)
	case now.Revision == tx.revision:
		return false, outcome
	case len(tx.lists) > 0:
		return true, nil
	}

	for i, k := range keys {
		if !now.Results[i].GetGet().GetObject().GetResource().Equal(tx.items[k].read) {
			return true, nil
		}
	}
	return false, outcome
}

// isInterruption reports whether an error says nothing about the stored items, or leaves the outcome open.
func isInterruption(ctx context.Context, err error) bool {
	isOfContext := ctx.Err() != nil && errors.Is(err, ctx.Err())
	kinds := []errkind.Kind{errkind.UnknownOutcome, errkind.NoLeader, errkind.Canceled, errkind.DeadlineReached}
	return isOfContext || errors.Is(err, ErrLost) || slices.Contains(kinds, errkind.Of(err))
}
