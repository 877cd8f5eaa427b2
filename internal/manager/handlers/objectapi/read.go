package objectapi

import (
	"context"
	"fmt"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/internal/wire"
	"holdfast/manager/state/store"
)

// Read runs several reads at the same revision.
func (s *Server) Read(ctx context.Context, r *holdfast.ReadRequest) (*holdfast.ReadResponse, error) {
	who := rights.Of(ctx)
	if err := checkRead(who, r); err != nil {
		return nil, err
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	resp := &holdfast.ReadResponse{Revision: tx.Revision(), Results: make([]*holdfast.ReadResult, len(r.Operations))}
	bytes := 0
	for i, operation := range r.Operations {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		result, size, err := s.readOne(tx, who, operation)
		if err != nil {
			return nil, errkind.Within(err, readPath(i, operation))
		}
		bytes += size
		if bytes > s.pageBytes && i > 0 {
			return nil, &errkind.Error{
				Kind: errkind.Limit, Field: readPath(i, operation), Max: "32 MiB",
				Msg:  "the results up to this operation exceed the reply size limit of 32 MiB",
				Hint: "set a limit on the lists, or read less at once",
			}
		}
		resp.Results[i] = result
	}
	return resp, nil
}

// checkRead checks what does not depend on the state.
func checkRead(who *rights.Rights, r *holdfast.ReadRequest) error {
	if n := len(r.Operations); n > wire.MaxReads {
		return &errkind.Error{
			Kind: errkind.Limit, Field: "operations", Max: fmt.Sprint(wire.MaxReads),
			Msg:  fmt.Sprintf("has %d entries, at most %d are allowed", n, wire.MaxReads),
			Hint: "split the request",
		}
	}
	if len(r.Operations) == 0 {
		return errcode.Empty.At("operations")
	}
	for i, operation := range r.Operations {
		path := readPath(i, operation)
		switch op := operation.GetOp().(type) {
		case *holdfast.ReadOperation_Get:
			if _, err := named(who, op.Get); err != nil {
				return errkind.Within(err, path)
			}
		case *holdfast.ReadOperation_List:
			if _, err := query.Table(path+".kind", op.List.GetKind()); err != nil {
				return err
			}
			if op.List.GetContinue() != "" {
				return errkind.Field(path+".continue",
					"must not be set: all operations read the same revision, and the token may belong to a different revision").
					WithHint("get the next page with List")
			}
		default:
			return errcode.Empty.At(path).WithHint("set get or list")
		}
	}
	return nil
}

func readPath(i int, operation *holdfast.ReadOperation) string {
	path := fmt.Sprintf("operations[%d]", i)
	switch operation.GetOp().(type) {
	case *holdfast.ReadOperation_Get:
		return path + ".get"
	case *holdfast.ReadOperation_List:
		return path + ".list"
	}
	return path
}

// readOne runs one of the reads. It also returns the size of the objects that it found.
func (s *Server) readOne(tx store.ReadTx, who *rights.Rights, operation *holdfast.ReadOperation) (*holdfast.ReadResult, int, error) {
	if list := operation.GetList(); list != nil {
		k, err := query.Table("kind", list.Kind)
		if err != nil {
			return nil, 0, err
		}
		resp, bytes, err := s.page(tx, who, k, list, "")
		return &holdfast.ReadResult{Result: &holdfast.ReadResult_List{List: resp}}, bytes, err
	}
	k, err := named(who, operation.GetGet())
	if err != nil {
		return nil, 0, err
	}
	found := &holdfast.GetResponse{Revision: tx.Revision()}
	bytes := 0
	o, err := get(tx, who, k, operation.GetGet())
	switch {
	case err == nil:
		o = query.Redact(o)
		found.Object, bytes = query.Wrap(o), o.Size()
	case !errkind.Is(err, errkind.NotFound):
		return nil, 0, err
	}
	return &holdfast.ReadResult{Result: &holdfast.ReadResult_Get{Get: found}}, bytes, nil
}
