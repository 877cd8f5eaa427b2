package httpapi

import (
	"cmp"
	"errors"
	"net/http"

	"holdfast/errkind"
	"holdfast/internal/wire"
)

// problem is an error as RFC 9457 describes it. Its type is the default, so its title is the name of the status.
type problem struct {
	Title  string `json:"title"`
	Status int    `json:"status"`
	Kind   string `json:"kind"`
	Detail string `json:"detail"`
	Field  string `json:"field,omitempty"`
	Limit  string `json:"limit,omitempty"`
	Hint   string `json:"hint,omitempty"`
}

// statusError is an error whose status does not follow from its kind.
type statusError struct {
	error
	status int
}

func (e statusError) Unwrap() error { return e.error }

func withStatus(status int, err error) error { return statusError{err, status} }

func (q *request) problemOf(err error) problem {
	e := errkind.Error{Kind: errkind.Internal, Msg: err.Error()}
	if known, ok := errors.AsType[*errkind.Error](err); ok {
		e = *known
	}
	status := statusOf(&e, q.Method == http.MethodGet || q.Method == http.MethodHead)
	if own, ok := errors.AsType[statusError](err); ok {
		status = own.status
	}
	e.Field = fieldOf(e.Field)
	return problem{
		Title: http.StatusText(status), Status: status, Kind: e.Kind.String(), Detail: e.Error(), Field: e.Field, Limit: e.Max, Hint: e.Hint,
	}
}

func statusOf(e *errkind.Error, isRead bool) int {
	_, isForgotten := wire.IsForgottenID(e)
	isAboutRequest := e.Field != "" || e.Max != "" && !isRead
	switch {
	case isForgotten: // clients repeat a request after a status of 500 or more, which would never help
		return http.StatusGone
	case e.Kind == errkind.OutOfRange && e.Seen > e.Now: // the revision is in the future
		return http.StatusBadRequest
	case e.Kind == errkind.Limit && !isAboutRequest:
		return http.StatusTooManyRequests
	case e.Kind == errkind.Limit && isRead:
		return http.StatusBadRequest
	}
	return cmp.Or(map[errkind.Kind]int{
		errkind.Invalid:         http.StatusBadRequest,
		errkind.Unauthenticated: http.StatusForbidden, // 401 would need a scheme of HTTP's own
		errkind.NotAllowed:      http.StatusForbidden,
		errkind.NotFound:        http.StatusNotFound,
		errkind.Exists:          http.StatusConflict,
		errkind.Refused:         http.StatusConflict,
		errkind.OutOfRange:      http.StatusGone,
		errkind.OutOfSequence:   http.StatusPreconditionFailed,
		errkind.Limit:           http.StatusRequestEntityTooLarge,
		errkind.NoLeader:        http.StatusServiceUnavailable,
		errkind.Canceled:        http.StatusServiceUnavailable,
		errkind.DeadlineReached: http.StatusServiceUnavailable,
		errkind.UnknownOutcome:  http.StatusGatewayTimeout,
	}[e.Kind], http.StatusInternalServerError)
}

// fieldOf returns the name that a field of a gRPC call has in this API.
func fieldOf(field string) string {
	switch field {
	case wire.RequestID:
		return headerKey
	case wire.Message:
		return headerMessage
	case wire.Read:
		return "revision"
	case "selector.where":
		return "selector"
	case "operations":
		return "writes"
	}
	return field
}

// isPassing reports whether the same request may succeed later.
func (p problem) isPassing() bool {
	return p.Status == http.StatusTooManyRequests || p.Status == http.StatusServiceUnavailable || p.Status == http.StatusGatewayTimeout
}

// fail answers with an error. If the answer has begun, it breaks the connection, so that a part is not taken for the whole.
func (q *request) fail(err error) {
	p := q.problemOf(err)
	switch {
	case q.route.isEndless && (q.hasBegun || p.isPassing() && q.wantsEvents()):
		err = q.failStream(p)
	case !q.hasBegun:
		if p.isPassing() {
			q.w.Header().Set("Retry-After", "1")
		}
		if seen := q.server.client.Revision(); p.Status == http.StatusNotFound && seen != 0 { // for the key of the write that creates the item
			q.setRevision(seen)
		}
		q.begin(p.Status, typeProblem)
		err = q.sendJSON(p)
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
}
