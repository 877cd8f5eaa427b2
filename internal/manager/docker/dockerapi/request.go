package dockerapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/client"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/convert"
)

// jsonType has no charset: with one, docker prints the JSON of an error instead of its message.
const jsonType = "application/json"

// request is a request, with the way to answer it.
type request struct {
	*http.Request
	w         http.ResponseWriter
	version   convert.Version
	versioned bool   // the path has the version
	path      string // without the version
	name      string // the object in the path
	query     url.Values
	state     State
	caller    call.Caller
	engine    *engine // nil if there is none, or the caller may not use it
	body      []byte  // once it was decoded
	status    int     // once the headers are sent
}

// checkVersion answers, and returns false, if the version in the path is not served.
func (q *request) checkVersion(given string) bool {
	switch {
	case q.version > convert.Newest:
		q.fail(failure(http.StatusBadRequest, "client version %s is too new. Maximum supported API version is %v", given, convert.Newest))
	case q.version < convert.Oldest: // such clients know no errors in JSON
		q.status = http.StatusBadRequest
		http.Error(q.w, fmt.Sprintf("client version %s is too old. Minimum supported API version is %v", given, convert.Oldest), q.status)
	}
	return q.status == 0
}

// flag returns a boolean of the query, however the client's language writes it.
func (q *request) flag(name string) bool {
	return !slices.Contains([]string{"", "0", "no", "false", "none"}, strings.ToLower(strings.TrimSpace(q.query.Get(name))))
}

// strictFlag is like flag, for those whose wrong values Docker refuses.
func (q *request) strictFlag(name string) (bool, error) {
	text := q.query.Get(name)
	set, err := strconv.ParseBool(text)
	if err != nil && text != "" {
		return false, failure(http.StatusBadRequest, "invalid value for %s: %s is neither true nor false", name, text)
	}
	return set, nil
}

// decode reads the body. An empty one is an empty object.
func (q *request) decode(into any) (err error) {
	q.body, err = io.ReadAll(http.MaxBytesReader(q.w, q.Body, maxBody))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return failure(http.StatusRequestEntityTooLarge, "the request is larger than %d MiB", maxBody>>20)
	}
	if err != nil {
		return failure(http.StatusBadRequest, "read the request: %v", err)
	}
	given := q.Header.Get("Content-Type")
	if len(q.body) == 0 {
		q.body, given = []byte("{}"), jsonType
	}
	if media, _, err := mime.ParseMediaType(given); err != nil || media != jsonType {
		return failure(http.StatusBadRequest, "unsupported Content-Type header (%s): must be '%s'", given, jsonType)
	}
	in := json.NewDecoder(bytes.NewReader(q.body))
	if err := in.Decode(into); err != nil {
		return failure(http.StatusBadRequest, "invalid JSON: %v", err)
	}
	if len(bytes.TrimSpace(q.body[in.InputOffset():])) > 0 {
		return failure(http.StatusBadRequest, "unexpected content after JSON")
	}
	return nil
}

// decodeUpdate is like decode, and also returns the version of the object that the update is based on.
func (q *request) decodeUpdate(noun string, into any) (*api.Version, error) {
	index, err := strconv.ParseUint(q.query.Get("version"), 10, 64)
	if err != nil {
		return nil, failure(http.StatusBadRequest, "invalid %s version '%s': send the Version.Index that the update is based on", noun, q.query.Get("version"))
	}
	return &api.Version{Index: index}, q.decode(into)
}

// begin sends the headers.
func (q *request) begin(status int, contentType string) {
	if contentType != "" {
		q.w.Header().Set("Content-Type", contentType)
	}
	q.status = status
	q.w.WriteHeader(status)
}

// send sends a part of a stream at once.
func (q *request) send(data []byte) error {
	if _, err := q.w.Write(data); err != nil {
		return err
	}
	return http.NewResponseController(q.w).Flush()
}

// reply answers with JSON.
func (q *request) reply(status int, v any) error {
	q.begin(status, jsonType)
	out := json.NewEncoder(q.w)
	out.SetEscapeHTML(false)
	return out.Encode(v)
}

// done answers without a body, unless there is an error.
func (q *request) done(status int, err error) error {
	if err == nil {
		q.begin(status, "")
	}
	return err
}

// replyList answers with converted objects. It encodes one at a time, since the JSON of many tasks is several times their size.
func replyList[T, D any](q *request, objects iter.Seq2[T, error], to func(T) D) error {
	all, err := client.Collect(objects)
	if err != nil {
		return err
	}
	q.begin(http.StatusOK, jsonType)
	part := []byte("[")
	for i, o := range all {
		data, err := json.Marshal(to(o))
		if err != nil {
			return err
		}
		if i > 0 {
			part = append(part, ',')
		}
		if _, err := q.w.Write(append(part, data...)); err != nil {
			return err
		}
		part = part[:0]
	}
	_, err = q.w.Write(append(part, "]\n"...))
	return err
}
