package query

import (
	"context"
	"errors"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Past gives access to past states.
type Past interface {
	// At returns the state at a revision. If it cannot, it fails with an errkind.OutOfRange error whose Now is the
	// floor, or the current revision if the given one is in the future.
	At(revision uint64) (store.ReadTx, error)
}

// Reader gives access to the current state.
type Reader interface {
	// Read returns a state that is as fresh as the caller asked for. It may block until there is one, or until ctx
	// ends.
	Read(ctx context.Context) (store.ReadTx, error)
}

// Open returns the state for a page of a list, and the ID after which the page starts. The first page shows the current
// state. The others show the same revision as the first.
func Open(ctx context.Context, r Reader, p Past, continued string) (tx store.ReadTx, after string, err error) {
	if continued == "" {
		tx, err := r.Read(ctx)
		return tx, "", err
	}
	token, err := DecodeToken(continued)
	if err != nil {
		return nil, "", err
	}
	tx, err = At(ctx, r, p, token.Revision)
	return tx, token.After, err
}

// At returns the state at a revision that a client has seen. Another manager may have returned it, so if the revision
// is not applied here yet, At waits for a fresh read first.
func At(ctx context.Context, r Reader, p Past, revision uint64) (store.ReadTx, error) {
	tx, err := p.At(revision)
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.OutOfRange || e.Now >= revision {
		return tx, err
	}
	if _, err := r.Read(ctx); err != nil {
		return nil, err
	}
	return p.At(revision)
}

// AtOrAfter returns the state at a revision, or at the floor if the revision was compacted.
func AtOrAfter(p Past, revision uint64) (store.ReadTx, error) {
	const tries = 4 // the floor may rise in between
	var err error
	for range tries {
		var tx store.ReadTx
		if tx, err = p.At(revision); err == nil {
			return tx, nil
		}
		e, ok := errors.AsType[*errkind.Error](err)
		if !ok || e.Kind != errkind.OutOfRange || e.Now <= revision {
			break
		}
		revision = e.Now
	}
	return nil, err
}

// Left returns the object as it was after an earlier run of a request, to answer a retry. If that revision was
// compacted, Left returns the object at the floor. If the object no longer exists there, it fails with
// errkind.OutOfRange.
func Left(p Past, t *store.AnyTable, r store.Result) (state.Object, error) {
	if len(r.IDs) == 0 {
		return nil, errkind.New(errkind.Internal, "the recorded outcome of the request names no object")
	}
	tx, err := AtOrAfter(p, r.Revision)
	if err != nil {
		return nil, err
	}
	if o := t.Get(tx, r.IDs[0]); o != nil {
		return o, nil
	}
	e := errkind.New(errkind.OutOfRange,
		"the request was already carried out, at revision %d, and its result is no longer in the history", r.Revision)
	e.Seen, e.Now = r.Revision, tx.Revision()
	return nil, e.On(t.Noun(), r.IDs[0]).WithHint("do not repeat the request")
}

// Wrap returns an object as a holdfast.Object, which can hold any kind, or nil for nil. It removes nothing: use Public
// for clients.
func Wrap(o state.Object) *holdfast.Object {
	w := &holdfast.Object{}
	if !w.SetValue(o) {
		return nil
	}
	return w
}

// Public returns an object in the form for clients, without the data of a secret or the keys of a cluster.
func Public(o state.Object) *holdfast.Object { return Wrap(Redact(o)) }

// Encoded returns an object whose encoded form is known, and which has nothing that clients may not see: see Kind.Public.
func Encoded(kind holdfast.Kind, data []byte) *holdfast.Object {
	both := &struct { // one allocation for each object of a list
		object  holdfast.Object
		encoded holdfast.Encoded
	}{encoded: holdfast.Encoded{Kind: kind, Data: data}}
	both.object.Target = &both.encoded
	return &both.object
}

// Redact returns an object without the fields that clients may not see. The result shares the other fields with o.
func Redact[T state.Object](o T) T {
	var none T
	if any(o) == any(none) {
		return o
	}
	redacted, _ := store.KindOf(o).Redact(o).(T)
	return redacted
}
