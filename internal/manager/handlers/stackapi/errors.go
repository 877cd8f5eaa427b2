package stackapi

import (
	"errors"
	"fmt"
	"strings"

	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// hintParts is the hint for a deployment that is too large for one transaction.
const hintParts = "deploy the stack in parts: first with only some of its services, or with only some of the " +
	"changed secrets and configs"

// tooLarge returns the error for a stack that exceeds a limit.
func tooLarge(stack, limit, hint, format string, args ...any) error {
	return (&errkind.Error{Kind: errkind.Limit, Max: limit, Hint: hint, Msg: fmt.Sprintf(format, args...)}).On("stack", stack)
}

// within sets the object of an error, and replaces "spec" in its field by the path of the spec in the request. An
// empty noun or path changes nothing.
func within(err error, path, noun, name string) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return err
	}
	at := *e
	if noun != "" {
		at.Object, at.ID = noun, name
	}
	if path == "" {
		return &at
	}
	switch rest, inSpec := strings.CutPrefix(e.Field, "spec"); {
	case inSpec:
		at.Field = path + rest
	case e.Field == "":
		at.Field = path
	default:
		at.Field = path + "." + e.Field
	}
	return &at
}

// withHint adds the stack and a hint to the store's error for a transaction that is too large.
func withHint(err error, stack, hint string) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.Limit || e.Object != "" {
		return err
	}
	at := *e
	return at.On("stack", stack).WithHint("%s", hint)
}

// refusedAsWhole adds to the refusal of a scope that the permitted changes were not made either, since a deployment is one transaction.
func refusedAsWhole(err error) error {
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != errkind.NotAllowed || e.Hint == "" {
		return err
	}
	at := *e
	return at.WithHint("nothing was changed; %s", e.Hint)
}

// nameTaken returns the error for a name that already belongs to an object outside of the stack.
func (k kind[T, S]) nameTaken(path string, other T) error {
	noun := k.table.Noun()
	e := errkind.New(errkind.Exists, "the name is in use by a %s (%s) that does not belong to a stack", noun, other.GetID())
	if stack := k.labels(other)[store.StackLabel]; stack != "" {
		e = errkind.New(errkind.Exists, "the name is in use by a %s (%s) of the stack %s", noun, other.GetID(), stack)
	}
	e.Field = path + ".annotations.name"
	return e.On(noun, k.table.Name(other)).WithHint("choose another name, or remove that %s first", noun)
}
