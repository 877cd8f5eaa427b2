package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"holdfast/errkind"
	"holdfast/internal/manager/server/call"
)

const (
	typeJSON    = "application/json"
	typeProblem = "application/problem+json"
	typeEvents  = "text/event-stream"

	headerRevision = "Holdfast-Revision"
	headerMessage  = "Holdfast-Message"
	headerKey      = "Idempotency-Key"
	headerPosition = "Last-Event-ID"
)

// request is a request with its answer.
type request struct {
	*http.Request
	server *Server
	w      http.ResponseWriter

	caller call.Caller
	route  route
	target target // the name is empty if the path has only a kind
	id     string // of the session in the path
	query  url.Values

	stall *stall // only for a watch

	held     int  // bytes; see hold
	hasBegun bool // the status was sent

	hasAskedForBody bool // the first read sends "100 Continue" if the client has set the header Expect
	hasBodyEnded    bool // it was read completely, or reading it has failed
}

// line returns the method and the path, for logs.
func (q *request) line() string { return fmt.Sprintf("%.20s %.400s", q.Method, q.URL.EscapedPath()) }

// parseRevision parses a revision or a version. Both begin at 1.
func parseRevision(field, text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n == 0 {
		return 0, errkind.Field(field, "%.50q is not a revision", text)
	}
	return n, nil
}

func formatRevision(revision uint64) string { return strconv.FormatUint(revision, 10) }

// setRevision sets the header from which clients take the first part of an idempotency key.
func (q *request) setRevision(revision uint64) {
	q.w.Header().Set(headerRevision, formatRevision(revision))
}

// begin sends the status, and starts the time in which the client must read the answer. media is empty if there is no body.
func (q *request) begin(status int, media string) {
	if media != "" {
		q.w.Header().Set("Content-Type", media)
	}
	q.extendDeadline()
	q.hasBegun = true
	q.w.WriteHeader(status)
}

func (q *request) extendDeadline() {
	_ = http.NewResponseController(q.w).SetWriteDeadline(time.Now().Add(sendTimeout)) // on a closed connection, the next write fails, too
}

func (q *request) send(data []byte) error {
	return q.stall.during(func() error {
		_, err := q.w.Write(data)
		return err
	})
}

// encode returns a value as JSON without line breaks.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// sendJSON sends a value as one line.
func (q *request) sendJSON(v any) error {
	e := json.NewEncoder(q.w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

func (q *request) reply(status int, v any) error {
	q.begin(status, typeJSON)
	return q.sendJSON(v)
}
