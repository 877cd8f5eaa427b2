package objectapi

import (
	"context"
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/query"
	"holdfast/manager/rules"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Txn runs all operations of a request in one revision, or none of them.
func (s *Server) Txn(ctx context.Context, r *holdfast.TxnRequest) (*holdfast.TxnResponse, error) {
	if err := checkTxn(r); err != nil {
		return nil, err
	}
	restored, err := s.readRestores(ctx, r.Operations)
	if err != nil {
		return nil, err
	}
	if len(restored.versions) == len(r.Operations) {
		ctx = state.GoingBack(ctx)
	}
	var results []*holdfast.Object
	result, err := s.store.Update(ctx, func(tx *store.Tx) error {
		if err := checkPreconditions(tx, r.Preconditions); err != nil {
			return err
		}
		var err error
		results, err = run(tx, r, restored.objects(tx, r.Operations))
		return err
	})
	if err != nil {
		return nil, err
	}
	if result.Replayed {
		if results, err = s.replay(r, result); err != nil {
			return nil, err
		}
	}
	return &holdfast.TxnResponse{Revision: result.Revision, Objects: results}, nil
}

// checkTxn checks what does not depend on the state.
func checkTxn(r *holdfast.TxnRequest) error {
	for _, list := range []struct {
		field  string
		length int
	}{{"operations", len(r.Operations)}, {"preconditions", len(r.Preconditions)}} {
		if list.length > store.MaxOperations {
			return &errkind.Error{
				Kind: errkind.Limit, Field: list.field, Max: fmt.Sprint(store.MaxOperations),
				Msg:  fmt.Sprintf("has %d entries, at most %d are allowed", list.length, store.MaxOperations),
				Hint: "split the transaction",
			}
		}
	}
	if len(r.Operations) == 0 {
		return errkind.Field("operations", "is empty")
	}
	if n := r.Size(); n > store.MaxTransactionBytes {
		return &errkind.Error{
			Kind: errkind.Limit, Field: "operations", Max: "4 MiB",
			Msg: fmt.Sprintf("the request has %d bytes, at most 4 MiB are allowed", n), Hint: "split the transaction",
		}
	}
	for i, p := range r.Preconditions {
		if err := checkPrecondition(fmt.Sprintf("preconditions[%d]", i), p); err != nil {
			return err
		}
	}
	for i, o := range r.Operations {
		if err := checkOperation(fmt.Sprintf("operations[%d]", i), o); err != nil {
			return err
		}
	}
	return nil
}

func checkPrecondition(path string, p *holdfast.Precondition) error {
	k, err := query.Table(path+".kind", p.GetKind())
	if err != nil {
		return err
	}
	if p.ID == "" {
		return errkind.Field(path+".id", "is empty").On(k.Noun(), "")
	}
	switch t := p.Test.(type) {
	case nil:
		return errkind.Field(path, "has no condition").On(k.Noun(), p.ID).WithHint("set version or exists")
	case *holdfast.Precondition_Version:
		if t.Version == 0 {
			return errkind.Field(path+".version", "is 0, but versions begin at 1").On(k.Noun(), p.ID).
				WithHint("to require that the object does not exist, use exists: false")
		}
	}
	return nil
}

func checkOperation(path string, o *holdfast.Operation) error {
	switch o.GetOp().(type) {
	case *holdfast.Operation_Create:
		path += ".create"
	case *holdfast.Operation_Update:
		path += ".update"
	case *holdfast.Operation_Remove:
		path += ".remove"
	case *holdfast.Operation_Restore:
		path += ".restore"
	case *holdfast.Operation_Rotate:
		path += ".rotate"
	default:
		return errkind.Field(path, "is empty").WithHint("set create, update, remove, restore or rotate")
	}
	k, id, err := target(o)
	if err != nil {
		return errkind.Within(err, path)
	}
	if id == "" && o.GetCreate() == nil {
		return errkind.Field(path+".id", "is empty").On(k.Noun(), "")
	}
	return nil
}

// checkPreconditions fails with errkind.OutOfSequence if a precondition does not hold before the operations.
func checkPreconditions(tx store.ReadTx, preconditions []*holdfast.Precondition) error {
	for i, p := range preconditions {
		path := fmt.Sprintf("preconditions[%d]", i)
		k, err := query.Table(path+".kind", p.Kind)
		if err != nil {
			return err
		}
		if err := testPrecondition(tx, k, p); err != nil {
			err.Field = path
			return err.WithHint("read the object again and repeat the change")
		}
	}
	return nil
}

// testPrecondition returns nil if a precondition holds, or else the reason why it does not.
func testPrecondition(tx store.ReadTx, k *store.AnyTable, p *holdfast.Precondition) *errkind.Error {
	o := k.Get(tx, p.ID)
	failed := func(format string, args ...any) *errkind.Error {
		e := errkind.New(errkind.OutOfSequence, format, args...).On(k.Noun(), p.ID)
		if o != nil {
			meta := o.GetMeta()
			e.Now = meta.Version.Index
		}
		return e
	}
	switch t := p.Test.(type) {
	case *holdfast.Precondition_Exists:
		switch {
		case t.Exists && o == nil:
			return failed("does not exist, but the precondition requires it to")
		case !t.Exists && o != nil:
			return failed("exists, but the precondition requires that it does not")
		}
	case *holdfast.Precondition_Version:
		if o == nil {
			e := failed("does not exist, but the precondition requires version %d", t.Version)
			e.Seen = t.Version
			return e
		}
		if meta := o.GetMeta(); meta.Version.Index != t.Version {
			e := failed("out of sequence: the object is at revision %d now, not %d", meta.Version.Index, t.Version)
			e.Seen = t.Version
			return e
		}
	}
	return nil
}

// run runs the operations, and returns the resulting object of each. restored has the versions to restore.
func run(tx *store.Tx, r *holdfast.TxnRequest, restored map[int]state.Object) ([]*holdfast.Object, error) {
	results := make([]*holdfast.Object, len(r.Operations))
	bytes := 0
	for i, operation := range r.Operations {
		k, _, err := target(operation)
		if err != nil {
			return nil, err
		}
		path := fmt.Sprintf("operations[%d]", i)
		var o state.Object
		switch op := operation.Op.(type) {
		case *holdfast.Operation_Create:
			path += ".create." + k.Noun()
			o, err = rules.Create(tx, op.Create.Value())
		case *holdfast.Operation_Update:
			path += ".update.object." + k.Noun()
			o, err = rules.Update(tx, op.Update.Object.Value(), op.Update.SpecOnly)
		case *holdfast.Operation_Remove:
			path += ".remove"
			if op.Remove.Purge {
				k.Purge(tx, op.Remove.ID)
			}
			o, err = rules.Remove(tx, k, op.Remove.ID, op.Remove.Version)
		case *holdfast.Operation_Restore:
			path += ".restore"
			o, err = restore(tx, k, op.Restore, restored[i])
		case *holdfast.Operation_Rotate:
			path += ".rotate"
			o, err = rules.Rotate(tx, k, op.Rotate.ID, op.Rotate.Data)
		}
		if err != nil {
			return nil, errkind.Within(err, path)
		}
		data := k.Data(tx, o.GetID())
		switch {
		case r.KeysOnly:
			results[i] = query.Wrap(k.Describe().Keys(o))
		case data != nil && k.Describe().Public(data):
			results[i] = query.Encoded(k.Kind(), data)
		default:
			results[i] = query.Public(o)
		}
		// The limit of a transaction is not enough: operations that change nothing count only towards the reply.
		if bytes += results[i].Size(); bytes > maxPageBytes {
			return nil, &errkind.Error{
				Kind: errkind.Limit, Field: "operations", Max: "32 MiB",
				Msg:  "the resulting objects are larger than the 32 MiB that a reply may have",
				Hint: "split the transaction",
			}
		}
	}
	return results, nil
}
