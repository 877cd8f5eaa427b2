package objectapi

import (
	"errors"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// putPath is the path of a put in its request, which has no other operation.
const putPath = "operations[0].put"

// putIn returns the put of a request that has passed checkTxn, or nil if it has other operations.
func putIn(r *holdfast.TxnRequest) *holdfast.Put { return r.Operations[0].GetPut() }

// checkPut checks what does not depend on the state. operations is the number of all operations in the request.
func checkPut(who *rights.Rights, path string, put *holdfast.Put, operations int) error {
	switch {
	case operations > 1:
		return errkind.Field(path, "must be the only operation of its transaction").WithHint("use create and update with preconditions")
	case put.GetResource() == nil:
		return errcode.Empty.At(path + ".resource")
	case put.Resource.Kind == "":
		return errcode.Empty.At(path + ".resource.kind")
	case put.Resource.Annotations.Name == "":
		return errcode.Empty.At(path + ".resource.annotations.name")
	}
	return who.CheckWrite(put.Resource)
}

// runPut runs a request with a put, as the create or the update that the put amounts to.
func (s *Server) runPut(tx *store.Tx, who *rights.Rights, r *holdfast.TxnRequest, lists unchangedLists) ([]*holdfast.Object, error) {
	// This comes first, because a retry must stop the earlier attempts even if it fails itself.
	put := putIn(r)
	isSuspect := put.FirstAttemptOnly && tx.MayBeLate()
	if err := checkPreconditions(tx, who, r, lists); err != nil {
		return nil, err
	}

	operation, err := operationFor(tx, put)
	if err != nil {
		return nil, errkind.Within(err, putPath)
	}
	results, err := s.run(tx, who, &holdfast.TxnRequest{Operations: []*holdfast.Operation{operation}, KeysOnly: r.KeysOnly}, nil)
	if err != nil {
		return nil, asErrorOfPut(err)
	}

	if isSuspect && len(tx.Changes()) > 0 {
		e := errkind.New(errkind.OutOfSequence, "was not changed, because this may be a repeated or a late attempt")
		return nil, errkind.Within(e.On(store.Resources.Noun(), nameOf(put.Resource)).WithHint("read it, and use create or update"), putPath)
	}
	return results, nil
}

func nameOf(r *api.Resource) string { return kinds.QualifiedName(r.Kind, r.Annotations.Name) }

// operationFor returns the create or the update that a put amounts to in a transaction.
func operationFor(tx *store.Tx, put *holdfast.Put) (*holdfast.Operation, error) {
	given := put.Resource
	found, err := query.Name{ResourceKind: given.Kind, Name: given.Annotations.Name}.Get(tx, store.Resources.AnyTable)
	if errkind.Is(err, errkind.NotFound) {
		fresh := *given
		fresh.ID = ""
		return &holdfast.Operation{Op: &holdfast.Operation_Create{Create: query.Wrap(&fresh)}}, nil
	}
	if err != nil {
		return nil, err
	}

	// Success would promise that the resource stays.
	stored, _ := found.(*api.Resource)
	if kinds.IsDeleting(stored) {
		return nil, errkind.New(errkind.Refused, "is being deleted, so it cannot be replaced").On(store.Resources.Noun(), nameOf(stored)).
			WithHint("wait until it is gone, or use update")
	}

	isOther := (given.ID != "" && given.ID != stored.ID) || given.Meta.CreatedVersion.Index != stored.Meta.CreatedVersion.Index
	isCopy := given.Meta.Version.Index != 0 && isOther
	if isCopy {
		if given, err = kinds.AsCopy(given); err != nil {
			return nil, errkind.Within(err, "resource")
		}
	}
	next := kinds.ReplaceResource(stored, given, put.KeepStatus || isCopy)
	return &holdfast.Operation{Op: &holdfast.Operation_Update{Update: &holdfast.Update{Object: query.Wrap(next)}}}, nil
}

// asErrorOfPut gives the error of the operation that a put amounts to the path that the caller knows.
func asErrorOfPut(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return err
	}
	renamed := *e
	renamed.Field = strings.NewReplacer("operations[0].create", putPath, "operations[0].update.object", putPath).Replace(e.Field)
	return &renamed
}
