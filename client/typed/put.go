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
// fields that T lacks, so it can repair an item whose JSON does not fit T. It keeps the stored status only if T has no status.
// A Controller ignores a change of only the status, so use Update for an item whose status a controller writes.
//
// Put keeps the stored owner and finalizers, unless the item has some. It fails with errkind.Refused if the stored item is being deleted,
// unless that needs the repair.
//
// Outside of a transaction, Put usually takes a single call, and does not conflict with concurrent writes.
func (t *Table[T]) Put(ctx context.Context, item Item[T]) error {
	r, err := t.encode(item)
	if err != nil {
		return err
	}
	if t.mayPutBlindly(ctx, r) {
		if err := t.putBlindly(ctx, r); !isRefusal(err) {
			return err
		}
	}
	return t.write(ctx, item.Name, t.claims, func(stored *api.Resource) (*api.Resource, error) { return t.replace(stored, r) })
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
	return kinds.ReplaceResource(stored, with, t.keepsStatus()), nil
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
	put := &holdfast.Put{Resource: r, KeepStatus: t.keepsStatus(), FirstAttemptOnly: true}
	reply, err := t.c.Objects().Txn(ctx, &holdfast.TxnRequest{
		Preconditions: Fences(ctx), Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Put{Put: put}}}, KeysOnly: true,
	})
	if err != nil {
		return withLoss(ctx, withoutRequestPath(err))
	}
	t.claims.note(keyFor(r).name, reply.Objects[0].GetResource().ID, r.TTL != nil)
	return nil
}

// isRefusal reports whether a blind put has written nothing, for a reason that may not apply after a read. For example, a Put that changes
// nothing needs neither its fences nor the right to write, and only the client knows whether an item needs a repair.
func isRefusal(err error) bool {
	return slices.Contains([]errkind.Kind{errkind.OutOfSequence, errkind.Refused, errkind.NotAllowed, errkind.Invalid}, errkind.Of(err))
}
