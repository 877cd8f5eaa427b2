// Package errkind defines the errors that Holdfast returns to its callers. An Error names the object, the field and
// the limit that it is about, and says what to do. It crosses gRPC as details of a status, so a client gets the same
// Error that the server returned.
//
//	return errkind.New(errkind.Refused, "is in use by service web").On("secret", id).
//		WithHint("remove it from the service first")
//
//	if errkind.Is(errkind.FromStatus(err), errkind.Refused) { ... } // at the client
package errkind

import (
	"encoding/json"
	"errors"
	"fmt"
)

// Kind is the class of an error: it determines what the caller can do about it. The zero value is Internal.
type Kind int

// The kinds, with their typical causes. grpc.go maps them to gRPC codes.
const (
	Internal        Kind = iota // a fault in Holdfast itself
	Invalid                     // a field is wrong, or refers to something unknown
	NotFound                    // the object does not exist
	Exists                      // the ID or the name is already in use
	OutOfSequence               // the object changed since the version that the caller gave
	Refused                     // the current state forbids it: in use, port taken, not a member, quorum would be lost
	OutOfRange                  // the revision is compacted, in the future, or lost
	Limit                       // too large, or too many
	NoLeader                    // no leader took the call, and nothing was done: safe to retry
	UnknownOutcome              // the change may or may not have been made: retry with the same request ID
	NotAllowed                  // the caller lacks permission
	Unauthenticated             // the caller did not prove its identity
	Canceled                    // the caller canceled the call, or disconnected
	DeadlineReached             // the deadline passed before anything was done
)

// String returns the name that the kind has in the details of a gRPC status, such as "NOT_FOUND".
func (k Kind) String() string {
	for _, w := range wireKinds() {
		if w.kind == k {
			return w.reason
		}
	}
	return fmt.Sprintf("Kind(%d)", int(k))
}

// Error holds what a person or a program needs to act on an error. All fields but Kind and Msg are optional.
type Error struct {
	Kind   Kind
	Object string // kind of the object: "service"
	ID     string // name or ID of the object
	Field  string // path of the field: "spec.annotations.name"
	Max    string // the limit that was exceeded: "512 KiB"
	Seen   uint64 // revision that the caller gave
	Now    uint64 // current revision, or the floor for OutOfRange
	Msg    string // what happened
	Hint   string // what to do
	Err    error  // cause; Msg includes its text where it matters

	code string
	args string // a JSON array, so that an Error stays comparable
}

// Error returns the object, the field and what happened, on one line.
func (e *Error) Error() string {
	s := e.Msg
	if e.Field != "" {
		s = e.Field + ": " + s
	}
	switch {
	case e.Object != "" && e.ID != "":
		s = fmt.Sprintf("%s %s: %s", e.Object, e.ID, s)
	case e.Object != "":
		s = e.Object + ": " + s
	}
	return s
}

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.Err }

// Of returns the kind of the outermost Error in err's chain, or Internal if there is none. err must not be nil.
func Of(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return Internal
}

// Is reports whether err is of kind k. It is false for nil.
func Is(err error, k Kind) bool { return err != nil && Of(err) == k }

// New returns an error of kind k.
func New(k Kind, format string, args ...any) *Error {
	return &Error{Kind: k, Msg: fmt.Sprintf(format, args...)}
}

// Field returns an Invalid error for the field at path.
func Field(path, format string, args ...any) *Error {
	return &Error{Kind: Invalid, Field: path, Msg: fmt.Sprintf(format, args...)}
}

// WithHint sets the advice on what to do, and returns e.
func (e *Error) WithHint(format string, args ...any) *Error {
	e.Hint = fmt.Sprintf(format, args...)
	return e
}

// WithCode sets what Code returns, and returns e.
func (e *Error) WithCode(code string, args ...string) *Error {
	e.code, e.args = code, ""
	if len(args) > 0 {
		encoded, _ := json.Marshal(args) // strings can always be encoded
		e.args = string(encoded)
	}
	return e
}

// Code returns a word that identifies the error whatever its message says, such as "NAME_TAKEN", and the values that the message names.
// It returns "" for an error that has no code.
func (e *Error) Code() (code string, args []string) {
	if e.args != "" && json.Unmarshal([]byte(e.args), &args) != nil {
		return "", nil
	}
	return e.code, args
}

// On sets the object that the error is about, and returns e.
func (e *Error) On(object, id string) *Error {
	e.Object, e.ID = object, id
	return e
}

// Naming returns err with the given object, unless it names one already.
func Naming(err error, object, id string) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Object != "" {
		return err
	}
	at := *e
	return at.On(object, id)
}

// Within returns err with path put before the path of its field, for a message that is part of a larger one.
func Within(err error, path string) error {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		return err
	}
	at := *e
	at.Field = path
	if e.Field != "" {
		at.Field = path + "." + e.Field
	}
	return &at
}

// Hint returns the advice on what to do about err, or "".
func Hint(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Hint
	}
	return ""
}
