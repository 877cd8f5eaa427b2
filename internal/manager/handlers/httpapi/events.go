package httpapi

import (
	"fmt"
	"net/http"
	"strings"
)

// This file writes Server-Sent Events.

// reconnectMillis is how long an EventSource waits before it connects again.
const reconnectMillis = 500

// wantsEvents reports whether the client may be an EventSource. That gives up for good after any status other than 200, so it must get a
// passing error as an event.
func (q *request) wantsEvents() bool { return strings.Contains(q.Header.Get("Accept"), typeEvents) }

func (q *request) beginStream() error {
	q.w.Header().Set("X-Accel-Buffering", "no")                     // for nginx
	q.begin(http.StatusOK, typeEvents+"; charset=utf-8")            // some libraries read any other text as Latin-1
	return q.send(fmt.Appendf(nil, "retry: %d\n", reconnectMillis)) // it becomes a part of the first event
}

// sendEvent sends an event. Its name and its ID may be empty.
func (q *request) sendEvent(name, id string, v any) error {
	data, err := encode(v)
	if err != nil {
		return err
	}
	var event []byte
	if name != "" {
		event = fmt.Appendf(event, "event: %s\n", name)
	}
	if id != "" {
		event = fmt.Appendf(event, "id: %s\n", id)
	}
	q.extendDeadline()
	return q.send(fmt.Appendf(event, "data: %s\n\n", data))
}

// failStream sends the last event of a stream. Its name is not "error", which an EventSource uses for a lost connection.
func (q *request) failStream(p problem) error {
	if !q.hasBegun {
		if err := q.beginStream(); err != nil {
			return err
		}
	}
	return q.sendEvent("problem", "", p)
}
