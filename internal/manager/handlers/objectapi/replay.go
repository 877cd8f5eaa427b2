package objectapi

import (
	"cmp"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// pastTxn is what the history still holds about a transaction that was committed before.
type pastTxn struct {
	revision uint64
	after    store.ReadTx // state at its revision, or at the floor if that is higher
	before   store.ReadTx // state before it, or nil if that is compacted
}

// replay returns the reply to a request that was committed before: the objects as its transaction left them, and
// removed objects as they were before. Objects that are no longer in the history have only their ID.
func (s *Server) replay(r *holdfast.TxnRequest, result store.Result) ([]*holdfast.Object, error) {
	after, err := query.AtOrAfter(s.store, result.Revision)
	if err != nil {
		return nil, err
	}
	p := pastTxn{after: after, revision: result.Revision}
	if before, err := s.store.At(result.Revision - 1); err == nil {
		p.before = before
	}
	made, err := p.created(r.Operations, result.IDs)
	if err != nil {
		return nil, err
	}
	results := make([]*holdfast.Object, len(r.Operations))
	for i, operation := range r.Operations {
		k, id, err := target(operation)
		if err != nil {
			return nil, err
		}
		if id == "" {
			id, made = made[0], made[1:]
		}
		results[i] = p.object(k, cmp.Or(result.Given[id], id), operation.GetRemove() != nil)
		if r.KeysOnly {
			results[i] = keysOf(k, results[i].Value())
		}
	}
	return results, nil
}

// target returns the table and the ID of the object that an operation changes. The ID is empty for a put, and may be for a create.
func target(operation *holdfast.Operation) (*store.AnyTable, string, error) {
	var given *holdfast.Object
	switch op := operation.GetOp().(type) {
	case *holdfast.Operation_Create:
		given = op.Create
	case *holdfast.Operation_Update:
		given = op.Update.GetObject()
	case *holdfast.Operation_Put:
		return store.Resources.AnyTable, "", nil
	case *holdfast.Operation_Remove:
		k, err := query.Table("kind", op.Remove.GetKind())
		return k, op.Remove.GetID(), err
	case *holdfast.Operation_Restore:
		k, err := query.Table("kind", op.Restore.GetKind())
		return k, op.Restore.GetID(), err
	case *holdfast.Operation_Rotate:
		k, err := query.Table("kind", op.Rotate.GetKind())
		return k, op.Rotate.GetID(), err
	}
	o := given.Value()
	if o == nil {
		return nil, "", errcode.Empty.At("object")
	}
	return store.TableOf(store.KindOf(o).Number), o.GetID(), nil
}

// created returns the IDs of the objects that were created without an ID in the request, in the order of their
// operations. ids are the IDs of all objects that the transaction changed, in order. Those that no operation names
// are either new, or older and changed as a side effect, like the tasks of a removed node.
func (p pastTxn) created(operations []*holdfast.Operation, ids []string) ([]string, error) {
	if operations[0].GetPut() != nil { // it changes one resource, which may be new or old
		return ids, nil
	}

	want := 0
	named := map[string]bool{}
	for _, operation := range operations {
		_, id, err := target(operation)
		if err != nil {
			return nil, err
		}
		if id == "" {
			want++
		}
		named[id] = true
	}
	if want == 0 {
		return nil, nil
	}
	var made []string
	for _, id := range ids {
		if !named[id] && !p.existed(id) {
			made = append(made, id)
		}
	}
	if len(made) != want {
		e := errkind.New(errkind.OutOfRange,
			"the request was already done, at revision %d, and the objects that it created no longer exist", p.revision)
		e.Seen, e.Now = p.revision, p.after.Revision()
		return nil, e.WithHint("do not send it again")
	}
	return made, nil
}

// existed reports whether an object is known to be older than the transaction.
func (p pastTxn) existed(id string) bool {
	for _, k := range store.Tables() {
		if p.before != nil && k.Get(p.before, id) != nil {
			return true
		}
		if o := k.Get(p.after, id); o != nil {
			meta := o.GetMeta()
			return meta.CreatedVersion.Index < p.revision
		}
	}
	return false
}

// object returns an object as the transaction left it, or as it was before if the transaction removed it.
func (p pastTxn) object(k *store.AnyTable, id string, removed bool) *holdfast.Object {
	o := k.Get(p.after, id)
	if r, _ := o.(*api.Resource); removed && !kinds.IsDeleting(r) { // a removal may have only marked a resource
		o = nil
	}
	if o == nil && p.before != nil {
		o = k.Get(p.before, id)
	}
	if o == nil {
		o = k.Describe().New()
		o.SetID(id)
	}
	return query.Public(o)
}
