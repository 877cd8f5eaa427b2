package dockerapi

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"holdfast/errkind"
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
	text := err.Error()
	if e.Hint != "" {
		text += "; " + e.Hint
	}
	status := http.StatusInternalServerError
	switch e.Kind {
	case errkind.NotFound:
		if status = http.StatusNotFound; e.Msg == "not found" {
			text = fmt.Sprintf("%s %s not found", e.Object, e.ID)
		}
	case errkind.Exists:
		status = http.StatusConflict
	case errkind.Invalid, errkind.Refused, errkind.OutOfRange, errkind.Limit:
		if status = http.StatusBadRequest; strings.Contains(e.Field, "placement.constraints") {
			status = statusEngineFault
		}
	case errkind.OutOfSequence:
		status = statusEngineFault
	case errkind.NotAllowed:
		status = http.StatusForbidden
	case errkind.Unauthenticated:
		status = http.StatusUnauthorized
	case errkind.NoLeader:
		status, text = http.StatusServiceUnavailable, "The swarm does not have a leader: "+text
	}
	return &httpError{status, text}
}

// reworded returns another status for an invalid field, and puts Docker's words before ours.
func reworded(err error, field string, status int, words string) error {
	if e, ok := errors.AsType[*errkind.Error](err); ok && e.Kind == errkind.Invalid && e.Field == field {
		return failure(status, "%s: %v", words, translate(err))
	}
	return err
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
