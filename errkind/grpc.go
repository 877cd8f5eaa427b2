package errkind

import (
	"context"
	"errors"
	"strconv"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// domain marks the status details that Holdfast wrote.
const domain = "holdfast"

// Keys of the metadata in an ErrorInfo.
const (
	keyObject = "object"
	keyID     = "id"
	keyField  = "field"
	keyMax    = "limit"
	keySeen   = "revision_seen"
	keyNow    = "revision_now"
	keyHint   = "hint"
	keyMsg    = "message"
	keyCode   = "code"
	keyArgs   = "arguments"
)

// wireKind is the encoding of a kind in a gRPC status.
type wireKind struct {
	kind   Kind
	reason string
	code   codes.Code
}

func wireKinds() []wireKind {
	return []wireKind{
		{Internal, "INTERNAL", codes.Internal},
		{Invalid, "INVALID", codes.InvalidArgument},
		{NotFound, "NOT_FOUND", codes.NotFound},
		{Exists, "EXISTS", codes.AlreadyExists},
		{OutOfSequence, "OUT_OF_SEQUENCE", codes.Aborted},
		{Refused, "REFUSED", codes.FailedPrecondition},
		{OutOfRange, "OUT_OF_RANGE", codes.OutOfRange},
		{Limit, "LIMIT", codes.ResourceExhausted},
		{NoLeader, "NO_LEADER", codes.Unavailable},
		{UnknownOutcome, "UNKNOWN_OUTCOME", codes.Unknown},
		{NotAllowed, "NOT_ALLOWED", codes.PermissionDenied},
		{Unauthenticated, "UNAUTHENTICATED", codes.Unauthenticated},
		{Canceled, "CANCELED", codes.Canceled},
		{DeadlineReached, "DEADLINE", codes.DeadlineExceeded},
	}
}

// Status returns the gRPC status to send for err. An error that is a status already is sent unchanged; one that has
// no kind becomes Internal.
func Status(err error) *status.Status {
	if err == nil {
		return nil
	}
	e, foreign := asError(err)
	if foreign != nil {
		return foreign
	}
	w := wireKindOf(e.Kind)
	s := status.New(w.code, err.Error())
	detailed, detailErr := s.WithDetails(&errdetails.ErrorInfo{Reason: w.reason, Domain: domain, Metadata: e.details()})
	if detailErr != nil { // only an OK status cannot have details
		return s
	}
	return detailed
}

// Info splits err, which must not be nil, into the fields of a message, for errors that are sent without a gRPC
// status. FromInfo reverses it.
func Info(err error) (reason, message string, details map[string]string) {
	e, foreign := asError(err)
	if foreign != nil {
		e, _ = errors.AsType[*Error](FromStatus(foreign.Err()))
	}
	return wireKindOf(e.Kind).reason, err.Error(), e.details()
}

// FromInfo returns the Error that Info split. An unknown reason becomes Internal.
func FromInfo(reason, message string, details map[string]string) *Error {
	e := &Error{
		Object: details[keyObject], ID: details[keyID], Field: details[keyField], Max: details[keyMax],
		Hint: details[keyHint], Msg: details[keyMsg], code: details[keyCode], args: details[keyArgs],
	}
	if e.Msg == "" {
		e.Msg = message
	}
	// Ignore revisions that do not parse: they only inform people, and a later version may encode them differently.
	e.Seen, _ = strconv.ParseUint(details[keySeen], 10, 64)
	e.Now, _ = strconv.ParseUint(details[keyNow], 10, 64)
	for _, k := range wireKinds() {
		if k.reason == reason {
			e.Kind = k.kind
		}
	}
	return e
}

// asError returns err as an Error, or else the foreign status that it holds.
func asError(err error) (e *Error, foreign *status.Status) {
	if e, ok := errors.AsType[*Error](err); ok {
		return e, nil
	}
	switch {
	case errors.Is(err, context.Canceled):
		return &Error{Kind: Canceled, Msg: err.Error()}, nil
	case errors.Is(err, context.DeadlineExceeded):
		return &Error{Kind: DeadlineReached, Msg: err.Error()}, nil
	}
	if s, ok := status.FromError(err); ok {
		return nil, s
	}
	return &Error{Kind: Internal, Msg: err.Error()}, nil
}

func wireKindOf(kind Kind) wireKind {
	for _, k := range wireKinds() {
		if k.kind == kind {
			return k
		}
	}
	return wireKinds()[0]
}

// details returns the metadata of the error's ErrorInfo.
func (e *Error) details() map[string]string {
	details := make(map[string]string)
	for key, value := range map[string]string{
		keyObject: e.Object, keyID: e.ID, keyField: e.Field, keyMax: e.Max,
		keySeen: revision(e.Seen), keyNow: revision(e.Now), keyHint: e.Hint, keyMsg: e.Msg, keyCode: e.code, keyArgs: e.args,
	} {
		if value != "" {
			details[key] = value
		}
	}
	return details
}

func revision(r uint64) string {
	if r == 0 {
		return ""
	}
	return strconv.FormatUint(r, 10)
}

// FromStatus returns the Error that the gRPC status err holds. A status without our details gets the kind of its
// code; gRPC's own Unavailable becomes UnknownOutcome, since the call may have been done. gRPC's own messages are put
// into plain words; the cause of the Error has the original.
func FromStatus(err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*Error](err); ok {
		return err
	}
	s, ok := status.FromError(err)
	if !ok {
		return err
	}
	for _, d := range s.Details() {
		info, isInfo := d.(*errdetails.ErrorInfo)
		if !isInfo || info.GetDomain() != domain {
			continue
		}
		return FromInfo(info.GetReason(), s.Message(), info.GetMetadata())
	}
	e := &Error{Kind: UnknownOutcome, Msg: plainMessage(s), Err: err}
	for _, k := range wireKinds() {
		if k.code == s.Code() && s.Code() != codes.Unavailable {
			e.Kind = k.kind
		}
	}
	return e
}
