package dockerapi

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"time"

	"google.golang.org/grpc/codes"

	"holdfast/errkind"
	"holdfast/internal/manager/docker/dockerview"
)

// httpError is an error as clients get it.
type httpError struct {
	status  int
	Message string `json:"message"`
}

func (e *httpError) Error() string { return e.Message }

func failure(status int, format string, args ...any) *httpError {
	return &httpError{status, fmt.Sprintf(format, args...)}
}

// statusEngineFault is what Docker answers to some mistakes of clients, such as a stale version. Clients have come to expect it.
const statusEngineFault = http.StatusInternalServerError

// translate returns Docker's status for an error, and a text with the words that scripts and tools look for.
func translate(err error) *httpError {
	if e, ok := errors.AsType[*httpError](err); ok {
		return e
	}
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok {
		return failure(http.StatusInternalServerError, "%v", err)
	}
	code, text := dockerview.Error(err)
	if e.Kind == errkind.NoLeader {
		text = "The swarm does not have a leader. It's possible that too few managers are online. " +
			"Make sure more than half of the managers are online. (" + text + ")"
	}
	return &httpError{statusOf(code), text}
}

// statusOf returns the status that an engine sends for a gRPC code, except that a limit is the client's fault.
func statusOf(code codes.Code) int {
	return cmp.Or(map[codes.Code]int{
		codes.InvalidArgument: http.StatusBadRequest, codes.FailedPrecondition: http.StatusBadRequest,
		codes.OutOfRange: http.StatusBadRequest, codes.ResourceExhausted: http.StatusBadRequest,
		codes.NotFound: http.StatusNotFound, codes.AlreadyExists: http.StatusConflict,
		codes.PermissionDenied: http.StatusForbidden, codes.Unauthenticated: http.StatusUnauthorized,
		codes.Unimplemented: http.StatusNotImplemented, codes.Unavailable: http.StatusServiceUnavailable,
	}[code], http.StatusInternalServerError)
}

// fail answers with an error, if there is one. If the answer has begun, it breaks the connection, so that a part is not taken for the whole.
func (q *request) fail(err error) {
	if err == nil {
		return
	}
	if e := translate(err); q.status != 0 || q.reply(e.status, e) != nil {
		panic(http.ErrAbortHandler)
	}
}

// finish logs a request. It must be deferred.
func (s *Server) finish(q *request, began time.Time) {
	p := recover()
	s.cfg.Logger.Debug("Docker API", "method", q.Method, "path", q.path, "who", q.caller.String(), "status", q.status, "took", time.Since(began))
	if p == nil {
		return
	}
	if p != http.ErrAbortHandler { //nolint:errorlint // it is never wrapped
		s.cfg.Logger.Error("call panicked", "method", q.Method, "path", q.path, "panic", p, "stack", string(debug.Stack()))
	}
	panic(http.ErrAbortHandler)
}
