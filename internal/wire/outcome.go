package wire

import (
	"errors"
	"fmt"

	"holdfast/errkind"
)

// leader is the object in the error that BrokeOff returns.
const leader = "leader"

// BrokeOff returns the error of a call that was forwarded to the leader at addr, if the
// connection was lost before the answer. Clients count these errors, because the request itself
// may have crashed the leader.
func BrokeOff(addr string, cause error) *errkind.Error {
	return errkind.New(errkind.UnknownOutcome, "the connection was lost while the leader was handling the call: %v", cause).
		On(leader, addr).WithHint("try again with the same request ID to get the result of the first attempt")
}

// IsBrokeOff reports whether err was returned by BrokeOff, here or at the other end of a gRPC call.
func IsBrokeOff(err error) bool {
	e, ok := errors.AsType[*errkind.Error](errkind.FromStatus(err))
	return ok && e.Kind == errkind.UnknownOutcome && e.Object == leader
}

// ForgottenID returns the error for a request ID that was made at revision seen, when the
// cluster has forgotten all requests before revision floor. now is the current revision. This
// attempt did not execute the request, but an earlier one may have.
func ForgottenID(seen, floor, now uint64) *errkind.Error {
	return &errkind.Error{
		Kind: errkind.UnknownOutcome, Field: RequestID, Seen: seen, Now: now,
		Msg: fmt.Sprintf("unknown outcome: the request ID was created at revision %d, "+
			"and the cluster no longer keeps the results of requests before revision %d", seen, floor),
		Hint: "if the request was sent before, check whether it took effect; if not, send it with a new ID",
	}
}

// IsForgottenID reports whether err was returned by ForgottenID, here or at the other end of a
// gRPC call. It also returns the current revision, from which a new ID can be made.
func IsForgottenID(err error) (now uint64, ok bool) {
	e, ok := errors.AsType[*errkind.Error](errkind.FromStatus(err))
	if !ok || e.Kind != errkind.UnknownOutcome || e.Field != RequestID {
		return 0, false
	}
	return e.Now, true
}

// ReusedID returns the error for a request ID with which a different request has made a revision. That revision may not be committed yet.
func ReusedID(revision uint64) *errkind.Error {
	return &errkind.Error{
		Kind: errkind.Invalid, Field: RequestID, Now: revision,
		Msg: "was used for another request", Hint: "use a new request ID for each request",
	}
}

// IsReusedID reports whether err was returned by ReusedID, here or at the other end of a gRPC call, and returns its revision.
// The error for a malformed ID has the same kind and field, but no revision.
func IsReusedID(err error) (revision uint64, ok bool) {
	e, ok := errors.AsType[*errkind.Error](errkind.FromStatus(err))
	if !ok || e.Kind != errkind.Invalid || e.Field != RequestID || e.Now == 0 {
		return 0, false
	}
	return e.Now, true
}
