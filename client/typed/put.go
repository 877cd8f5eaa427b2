package typed

import (
	"context"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// Put creates an item, or replaces the labels, time to live, session and value of the item with its name. Unlike Update, it drops stored
// fields that T lacks, so it can repair an item whose JSON does not fit T. A zero status keeps the stored one, unless that does not fit
// T. SetStatus can clear it.
//
// Put keeps the stored owner unless the item has one, and adds to the stored finalizers. It fails with errkind.Refused if the stored item
// is being deleted, unless that needs the repair. An item that was read, and now replaces none or another one, is a copy as for Create.
//
// Outside of a transaction, Put usually takes a single call, and does not conflict with concurrent writes.
func (t *Table[T]) Put(ctx context.Context, item Item[T]) error {
	r, err := t.encode(item)
	if err != nil {
		return err
	}
	if item.ID == "" && t.mayPutBlindly(ctx, r) {
		if err := t.putBlindly(guarded(ctx, t.c, r), r); !isRefusal(err) {
			return err
		}
	}
	return t.write(ctx, item.Name, t.claims, func(stored *api.Resource) (_ *api.Resource, err error) {
		with := r
		if item.ID != "" && item.ID != stored.GetID() {
			if _, with, err = t.encodeNew(item); err != nil {
				return nil, err
			}
		}
		return t.replace(stored, with)
	})
}

// replace returns what Put makes of a stored resource, which may be nil.
func (t *Table[T]) replace(stored, with *api.Resource) (*api.Resource, error) {
	if stored == nil {
		return with, nil
	}

	// Success would promise that the item stays. But its cleanup cannot run before a repair, which Update cannot make.
	if kinds.IsDeleting(stored) {
		if _, undecodable := t.decode(stored); undecodable == nil {
			return nil, errkind.New(errkind.Refused, "is being deleted, so it cannot be replaced").On(t.kind, with.Annotations.Name).
				WithHint("wait until it is gone, or change it with Update")
		}
	}
	return kinds.ReplaceResource(stored, with, with.Status == nil && t.fitsStatus(stored.Status)), nil
}

// mayPutBlindly reports whether Put needs to know nothing about the stored resource.
func (t *Table[T]) mayPutBlindly(ctx context.Context, r *api.Resource) bool {
	k := keyFor(r)
	_, isHeld := t.held.Load(k)
	isFence := slices.ContainsFunc(fencesIn(ctx), func(f fence) bool { return f.item == k })
	standsForSession := isHeld || isFence // see checkHold

	// An earlier call with the caller's request ID may still be on its way, and only the client's own retries are marked as such.
	hasOwnID := client.RequestID(ctx) != ""
	return transactionIn(ctx) == nil && k.name != "" && !standsForSession && !hasOwnID
}

// putBlindly lets the leader create or replace a resource.
func (t *Table[T]) putBlindly(ctx context.Context, r *api.Resource) error {
	put := &holdfast.Put{Resource: r, KeepStatus: r.Status == nil, FirstAttemptOnly: true}
	mayKeepMisfit := put.KeepStatus && t.status != nil
	reply, err := t.c.Objects().Txn(ctx, &holdfast.TxnRequest{
		Preconditions: Fences(ctx), Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Put{Put: put}}}, KeysOnly: !mayKeepMisfit,
	})
	if err != nil {
		return withLoss(ctx, withoutRequestPath(fencesIn(ctx).explain(err)))
	}

	result := reply.Objects[0].GetResource()
	t.claims.note(keyFor(r).name, result.ID, r.TTL != nil)
	if !t.fitsStatus(result.Status) {
		return t.clearMisfitStatus(ctx, result)
	}
	return nil
}

// clearMisfitStatus finishes a blind put that has kept a status which does not fit T. It leaves the value alone, which may be a later one.
func (t *Table[T]) clearMisfitStatus(ctx context.Context, r *api.Resource) error {
	return t.write(ctx, r.Annotations.Name, nil, func(stored *api.Resource) (*api.Resource, error) {
		if stored.GetID() != r.ID || t.fitsStatus(stored.Status) {
			return stored, nil
		}
		next := *stored
		next.Status = nil
		return &next, nil
	})
}

// isRefusal reports whether a blind put has written nothing, for a reason that may not apply after a read. For example, a Put that changes
// nothing needs neither its fences nor the right to write, and only the client knows whether an item needs a repair.
func isRefusal(err error) bool {
	return slices.Contains([]errkind.Kind{errkind.OutOfSequence, errkind.Refused, errkind.NotAllowed, errkind.Invalid}, errkind.Of(err))
}
