package objectapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Txn runs all operations of a request in one revision, or none of them.
func (s *Server) Txn(ctx context.Context, r *holdfast.TxnRequest) (*holdfast.TxnResponse, error) {
	r, isDryRun := withoutDryRun(r)
	who := rights.Of(ctx)
	if err := checkTxn(who, r); err != nil {
		return nil, err
	}
	restored, err := s.readRestores(ctx, r.Operations)
	if err != nil {
		return nil, err
	}
	if len(restored.versions) == len(r.Operations) {
		ctx = state.GoingBack(ctx)
	}
	lists, err := s.checkUnchanged(ctx, r.Preconditions)
	if err != nil {
		return nil, err
	}
	var results []*holdfast.Object
	var ofRestores []string
	result, err := s.store.Update(ctx, func(tx *store.Tx) error {
		var err error
		results, err = s.transact(tx, who, r, lists, restored)
		if err == nil && isDryRun {
			ofRestores = restoreWarnings(r.Operations, restored.tx, tx)
			return cmp.Or(tx.CheckLabels(), errDryRun)
		}
		return err
	})
	if err != nil && !errors.Is(err, errDryRun) {
		return nil, err
	}
	if result.Replayed {
		if results, err = s.replay(r, result); err != nil {
			return nil, err
		}
	}
	if !isDryRun {
		ofRestores = s.committedRestoreWarnings(r.Operations, result.Revision)
	}
	return &holdfast.TxnResponse{Revision: result.Revision, Objects: results, Warnings: append(warnings(r.Operations), ofRestores...)}, nil
}

// transact checks the preconditions of a request and runs its operations, under the write lock.
func (s *Server) transact(
	tx *store.Tx, who *rights.Rights, r *holdfast.TxnRequest, lists unchangedLists, restored restores,
) ([]*holdfast.Object, error) {
	if putIn(r) != nil {
		return s.runPut(tx, who, r, lists)
	}
	if err := checkPreconditions(tx, who, r, lists); err != nil {
		return nil, err
	}
	return s.run(tx, who, r, restored.choices(tx))
}

// errDryRun ends a transaction whose operations have succeeded and must be undone.
var errDryRun = errors.New("dry run")

// withoutDryRun returns a request without a dry run at its end, and whether it had one.
func withoutDryRun(r *holdfast.TxnRequest) (_ *holdfast.TxnRequest, found bool) {
	last := len(r.Operations) - 1
	if last < 0 || r.Operations[last].GetDryRun() == nil {
		return r, false
	}
	rest := *r
	rest.Operations = r.Operations[:last]
	return &rest, true
}

// checkTxn checks what does not depend on the state.
func checkTxn(who *rights.Rights, r *holdfast.TxnRequest) error {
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
		return errcode.Empty.At("operations")
	}
	if n := r.Size(); n > store.MaxTransactionBytes {
		return &errkind.Error{
			Kind: errkind.Limit, Field: "operations", Max: "4 MiB",
			Msg: fmt.Sprintf("the request has %d bytes, at most 4 MiB are allowed", n), Hint: "split the transaction",
		}
	}
	for i, p := range r.Preconditions {
		if err := checkPrecondition(who, fmt.Sprintf("preconditions[%d]", i), p); err != nil {
			return err
		}
	}
	for i, o := range r.Operations {
		if err := checkOperation(who, operationPath(i), o, len(r.Operations)); err != nil {
			return err
		}
	}
	return nil
}

func operationPath(i int) string { return "operations[" + strconv.Itoa(i) + "]" }

// checkOperation checks one of a number of operations.
func checkOperation(who *rights.Rights, path string, o *holdfast.Operation, operations int) error {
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
	case *holdfast.Operation_Put:
		return checkPut(who, path+".put", o.GetPut(), operations)
	case *holdfast.Operation_DryRun:
		return errkind.Field(path+".dry_run", "must be the last operation")
	default:
		return errcode.Empty.At(path).WithHint("set create, update, put, remove, restore or rotate")
	}
	k, id, err := target(o)
	if err != nil {
		return errkind.Within(err, path)
	}
	if id == "" && o.GetCreate() == nil {
		return errcode.Empty.At(path+".id").On(k.Noun(), "")
	}
	return who.CheckTable(k)
}

// run runs the operations, and returns the resulting object of each. restored has the versions to restore.
func (s *Server) run(tx *store.Tx, who *rights.Rights, r *holdfast.TxnRequest, restored map[int]choice) ([]*holdfast.Object, error) {
	results := make([]*holdfast.Object, len(r.Operations))
	bytes := 0
	for i, operation := range r.Operations {
		k, _, err := target(operation)
		if err != nil {
			return nil, err
		}
		path := operationPath(i)
		if err := s.checkScope(tx, who, operation, restored[i].version); err != nil {
			return nil, errkind.Within(err, path)
		}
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
			o, err = runRemove(tx, k, op.Remove)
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
			results[i] = keysOf(k, o)
		case data != nil && k.Describe().Public(data):
			results[i] = query.Encoded(k.Kind(), data)
		default:
			results[i] = query.Public(o)
		}
		// The limit of a transaction is not enough: operations that change nothing count only towards the reply.
		bytes += results[i].Size()
		if bytes > maxPageBytes {
			return nil, &errkind.Error{
				Kind: errkind.Limit, Field: "operations", Max: "32 MiB",
				Msg:  "the resulting objects exceed the reply size limit of 32 MiB",
				Hint: "split the transaction",
			}
		}
	}
	return results, nil
}

func runRemove(tx *store.Tx, k *store.AnyTable, r *holdfast.Remove) (state.Object, error) {
	if r.Purge {
		return rules.RemoveAtOnce(tx, k, r.ID, r.Version, true)
	}
	return rules.Remove(tx, k, r.ID, r.Version)
}

// keysOf returns the result of an operation for a request with KeysOnly. A resource keeps its mark, which says that it still exists.
func keysOf(k *store.AnyTable, o state.Object) *holdfast.Object {
	keys := k.Describe().Keys(o)
	whole, _ := o.(*api.Resource)
	if short, ok := keys.(*api.Resource); ok {
		short.DeletedAt = whole.GetDeletedAt()
	}
	return query.Wrap(keys)
}
