package typed

import (
	"context"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

type fencesKey struct{}

// Fences returns the preconditions that hold for as long as the leadership in a context from Lead lasts. Tables add them to their writes.
// Add them to a call of Objects.Txn to fence changes of other objects, such as services.
func Fences(ctx context.Context) []*holdfast.Precondition {
	fences, _ := ctx.Value(fencesKey{}).([]*holdfast.Precondition)
	return slices.Clone(fences)
}

// deposedError is the cause of the error for a write that a fence has stopped.
type deposedError struct {
	id string // of the item that stood for the leadership
}

func (deposedError) Error() string { return "this process is no longer the leader" }

func errDeposed(id string) error {
	cause := deposedError{id}
	return &errkind.Error{Kind: errkind.Refused, Msg: cause.Error(), Err: cause}
}

func isFence(fences []*holdfast.Precondition, id string) bool {
	return slices.ContainsFunc(fences, func(p *holdfast.Precondition) bool { return p.ID == id })
}
