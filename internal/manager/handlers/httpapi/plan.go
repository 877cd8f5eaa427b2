package httpapi

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// transaction is what a client wants done in one revision.
type transaction struct {
	preconditions []*holdfast.Precondition
	writes        []*write
	isBatch       bool // it is from /v1/transactions, so errors say which write they are about
}

// path returns the field that has a write, or "" if the whole request is that write.
func (t *transaction) path(i int) string {
	if !t.isBatch {
		return ""
	}
	return fmt.Sprintf("writes[%d]", i)
}

// source is the state that a plan is made from.
type source interface {
	// item returns nil if there is no such item.
	item(ctx context.Context, t target) (*api.Resource, error)
	// session returns the item of a session, or nil if there is none.
	session(ctx context.Context, id string) (*api.Resource, error)
	hasKind(ctx context.Context, kind string) (bool, error)
}

// reader is the source that asks the manager, in the read mode of the context.
type reader struct{ *Server }

func (r reader) item(ctx context.Context, t target) (*api.Resource, error) {
	found, err := r.read(ctx, t)
	return found.GetObject().GetResource(), unlessNotFound(err)
}

func (r reader) session(ctx context.Context, id string) (*api.Resource, error) {
	found, err := r.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: resources, ID: id})
	return found.GetObject().GetResource(), unlessNotFound(err)
}

func (r reader) hasKind(ctx context.Context, kind string) (bool, error) {
	_, err := r.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: kind})
	return err == nil, unlessNotFound(err)
}

// guess is the source that looks into this manager's own state, which costs no call. That state may be stale.
type guess struct {
	tx  store.ReadTx
	who *rights.Rights // so that not even the size of a plan depends on an item that the caller may not read
}

func (g guess) item(_ context.Context, t target) (*api.Resource, error) {
	o, err := query.Name{ResourceKind: t.kind, Name: t.name, From: g.who}.Get(g.tx, store.Resources.AnyTable)
	r, _ := o.(*api.Resource)
	return r, unlessNotFound(err)
}

// session fails if it finds nothing, because the store could not check that part of the guess.
func (g guess) session(_ context.Context, id string) (*api.Resource, error) {
	r := store.Resources.Get(g.tx, id)
	if r == nil || !g.who.Sees(r) {
		return nil, errEnded(id)
	}
	return r, nil
}

func (g guess) hasKind(_ context.Context, kind string) (bool, error) {
	_, err := query.Name{Name: kind, From: g.who}.Get(g.tx, store.Extensions.AnyTable)
	return err == nil, unlessNotFound(err)
}

func unlessNotFound(err error) error {
	if errkind.Is(err, errkind.NotFound) {
		return nil
	}
	return err
}

// plan is a transaction of the store that does what the client wants. The store refuses it if one of its items has changed since it was
// read: an update or a removal has the version, and a create needs a free name.
type plan struct {
	*transaction
	request *holdfast.TxnRequest
	owners  []int // for each operation, the position of its write

	renewals []int // the positions of the operations that only renew their items
	fenced   []int // for each precondition that the plan has added, the position of its write
}

func (q *request) plan(ctx context.Context, t *transaction, from source) (*plan, error) {
	preconditions, err := completeFences(ctx, t.preconditions, from)
	if err != nil {
		return nil, err
	}

	p := &plan{transaction: t, request: &holdfast.TxnRequest{Preconditions: preconditions, KeysOnly: true}}
	checkedKinds := map[string]bool{}
	for i, w := range t.writes {
		stored, next, err := q.planWrite(ctx, w, from)
		if err != nil && t.isBatch {
			return nil, within(err, t.path(i))
		} else if err != nil {
			return nil, err
		}
		if kind := strings.ToLower(w.kind); stored == nil && !checkedKinds[kind] {
			checkedKinds[kind] = true
			exists, err := from.hasKind(ctx, w.kind)
			if err != nil {
				return nil, err
			}
			if !exists {
				p.add(i, creating(&api.Extension{Annotations: api.Annotations{Name: w.kind}}))
			}
		}
		if err := p.addFence(ctx, i, from); err != nil {
			return nil, err
		}
		p.addWrite(i, stored, next)
	}
	return p, nil
}

func (q *request) planWrite(ctx context.Context, w *write, from source) (stored, next *api.Resource, err error) {
	if stored, err = from.item(ctx, w.target); err != nil {
		return nil, nil, err
	}
	if w.verb != verbDelete { // its plan keeps only the ID and the version
		if err := q.hold(stored.Size()); err != nil {
			return nil, nil, err
		}
	}
	err = q.server.decoders.do(ctx, func() (err error) {
		next, err = w.apply(stored)
		return err
	})
	return stored, next, err
}

func (p *plan) add(owner int, o *holdfast.Operation) {
	p.request.Operations, p.owners = append(p.request.Operations, o), append(p.owners, owner)
}

func (p *plan) addWrite(owner int, stored, next *api.Resource) {
	if p.writes[owner].ttl != nil && stored != nil && stored.Equal(next) {
		p.renewals = append(p.renewals, len(p.owners))
	}

	p.add(owner, operationFor(stored, next))
}

func creating(o kinds.Object) *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: query.Wrap(o)}}
}

func dryRun() *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}}
}

func operationFor(stored, next *api.Resource) *holdfast.Operation {
	switch {
	case stored == nil:
		return creating(next)
	case next == nil:
		remove := &holdfast.Remove{Kind: resources, ID: stored.ID, Version: stored.Meta.Version.Index}
		return &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: remove}}
	}
	return &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: query.Wrap(next)}}}
}

// failedOperation returns the position of the operation that an error of the store is about.
func (p *plan) failedOperation(err error) (e *errkind.Error, position int, ok bool) {
	e, ok = errors.AsType[*errkind.Error](err)
	if !ok {
		return nil, 0, false
	}
	_, err = fmt.Sscanf(e.Field, "operations[%d]", &position)
	return e, position, err == nil && position >= 0 && position < len(p.owners)
}

// isConflict reports whether the store has refused the plan because an item or a kind is no longer as it was read.
func (p *plan) isConflict(err error) bool {
	e, _, ok := p.failedOperation(err)
	return ok && (e.Kind == errkind.OutOfSequence || e.Kind == errkind.Exists || e.Kind == errkind.NotFound)
}

// located returns an error about an operation of the plan as one about the client's write.
func (p *plan) located(err error) error {
	e, position, ok := p.failedOperation(err)
	if !ok {
		return p.explainFence(err)
	}
	field, owner := kinds.ResourceField(e.Field), p.owners[position]
	if p.request.Operations[position].GetCreate().GetExtension() != nil {
		field = "kind" // the extension has its name from there
	}
	return about(e, p.writes[owner].target, strings.Trim(p.path(owner)+"."+field, "."))
}

// about returns an error of the store with the name of an item instead of its ID, and with another field.
func about(err error, t target, field string) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return err
	}
	at := *e
	at.Field = field
	return at.On(noun, fmt.Sprintf("%.400s", t))
}

// within is errkind.Within, and keeps the status of an error.
func within(err error, path string) error {
	if own, ok := errors.AsType[statusError](err); ok {
		return withStatus(own.status, errkind.Within(err, path))
	}
	return errkind.Within(err, path)
}
