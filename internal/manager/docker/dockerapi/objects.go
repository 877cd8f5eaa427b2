package dockerapi

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"strings"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
)

func wrap(o kinds.Object) *holdfast.Object {
	wrapped := &holdfast.Object{}
	wrapped.SetValue(o)
	return wrapped
}

// only returns the objects for which keep is true.
func only[T any](objects iter.Seq2[T, error], keep func(T) bool) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for o, err := range objects {
			if (err != nil || keep(o)) && !yield(o, err) {
				return
			}
		}
	}
}

// resolve returns the object with an ID, a name, or the beginning of an ID.
func resolve[T kinds.Object](ctx context.Context, s *Server, name string) (found T, _ error) {
	o, err := s.client.Resolve(ctx, holdfast.Kind(wrap(found).ValueField()), name)
	if err == nil {
		found, _ = o.Value().(T)
	}
	return found, err
}

// create creates an object, and gives it a random ID. The store's own IDs begin with the time, but users of docker name objects by the first few characters.
func (s *Server) create(ctx context.Context, o kinds.Object) error {
	o.SetID(id.New())
	return s.write(ctx, &holdfast.Operation{Op: &holdfast.Operation_Create{Create: wrap(o)}})
}

// write runs a transaction. Its error names only fields of the spec, since the client knows of no transaction.
func (s *Server) write(ctx context.Context, operations ...*holdfast.Operation) error {
	_, err := s.client.Objects().Txn(ctx, &holdfast.TxnRequest{KeysOnly: true, Operations: operations})
	if e, ok := errors.AsType[*errkind.Error](err); ok {
		_, e.Field, ok = strings.Cut(e.Field, "spec.")
		if ok {
			e.Field = "spec." + e.Field
		}
	}
	return err
}

// inspect returns a handler that shows one object.
func inspect[T kinds.Object, D any](s *Server, to func(T) D) func(context.Context, *request) error {
	return func(ctx context.Context, q *request) error {
		o, err := resolve[T](ctx, s, q.name)
		if err != nil {
			return err
		}
		return q.reply(http.StatusOK, to(o))
	}
}
