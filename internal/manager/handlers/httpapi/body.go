package httpapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"

	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

// bodyStep is how much more memory a body of unknown length holds at a time.
const bodyStep = 16 << 10

// body reads the whole body.
func (q *request) body() ([]byte, error) {
	tooLarge := func() error {
		return &errkind.Error{Kind: errkind.Limit, Field: "body", Max: "4 MiB", Msg: "is larger than 4 MiB"}
	}
	step := q.ContentLength
	switch {
	case step > maxBody:
		return nil, tooLarge()
	case step < 0:
		step = bodyStep
	}

	var b bytes.Buffer
	before, limited := q.held, http.MaxBytesReader(q.w, q.Body, maxBody)
	for isComplete := false; !isComplete; {
		if err := q.hold(int(step)); err != nil {
			return nil, err
		}

		b.Grow(int(step) + bytes.MinRead)
		q.hasAskedForBody = true
		n, err := b.ReadFrom(io.LimitReader(limited, step))
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return nil, tooLarge()
		} else if err != nil {
			q.hasBodyEnded = true
			return nil, errkind.Field("body", "has not arrived completely: %v", err)
		}
		isComplete = n < step || q.ContentLength >= 0
	}

	q.hasBodyEnded = true
	q.releaseTo(before + b.Len())
	return b.Bytes(), nil
}

// discardBody reads the rest of the body of a request that is about to be refused. Many clients, such as Python's, send their whole body
// before they read. Package http would close the connection meanwhile, and they would never see the answer. If discardBody gives
// up, package http closes the connection after the answer.
func (q *request) discardBody() {
	if q.ContentLength == 0 || q.hasBodyEnded {
		return
	}
	awaitsPermission := q.Header.Get("Expect") != "" && !q.hasAskedForBody
	if awaitsPermission || q.ContentLength > maxDiscarded {
		return
	}

	// The part that was already read is discarded, so release its share of the memory limit.
	q.releaseTo(0)

	control := http.NewResponseController(q.w)
	end := time.Now().Add(discardTimeout)
	rest := io.LimitReader(q.Body, maxDiscarded)
	buffer := make([]byte, bodyStep)
	for err := error(nil); err == nil; {
		patience := min(discardPause, time.Until(end))
		if err = control.SetReadDeadline(time.Now().Add(patience)); err == nil {
			_, err = rest.Read(buffer)
		}
	}
}

func (q *request) decodeBody(ctx context.Context, decode func([]byte) error) error {
	if q.Header["Content-Range"] != nil {
		return errkind.Field("Content-Range", "is not supported, since a body must be complete")
	}

	body, err := q.body()
	if err != nil {
		return err
	}

	// Many clients send JSON with other headers, so these only explain a body that cannot be read.
	err = q.server.decoders.do(ctx, func() error { return decode(body) })
	if errkind.Is(err, errkind.Invalid) {
		return cmp.Or(q.refuseOtherFormats(), err)
	}
	return err
}

// fields reads a body that is an object with some of the known fields. A missing body has none.
func (q *request) fields(ctx context.Context, known ...string) (object, error) {
	return q.checkedFields(ctx, func(o object) error { return o.refuseUnknown(known) })
}

// checkedFields reads a body that is an object, and checks its fields. A missing body has none.
func (q *request) checkedFields(ctx context.Context, check func(object) error) (o object, err error) {
	if q.ContentLength == 0 {
		return o, nil
	}

	err = q.decodeBody(ctx, func(body []byte) (err error) {
		if slices.Contains([]string{"", "null", `""`, "[]"}, string(bytes.TrimSpace(body))) { // how libraries spell no body
			return nil
		}
		if err := jsonvalue.CheckEnclosing("body", body, 1); err != nil {
			return err
		}
		if o, err = decodeAnyObject(body); err != nil {
			return err
		}
		return check(o)
	})
	return o, err
}

func (q *request) mediaType() string {
	media, _, _ := mime.ParseMediaType(q.Header.Get("Content-Type"))
	return media
}

// refuseOtherFormats refuses a body that is compressed, or is a JSON Patch.
func (q *request) refuseOtherFormats() error {
	switch coding := q.Header.Get("Content-Encoding"); {
	case coding != "" && !strings.EqualFold(coding, "identity"):
		q.w.Header().Set("Accept-Encoding", "identity")
		return withStatus(http.StatusUnsupportedMediaType, errkind.Field("Content-Encoding", "%.50q is not supported", coding))
	case q.mediaType() == "application/json-patch+json":
		q.w.Header().Set("Accept-Patch", "application/merge-patch+json")
		return withStatus(http.StatusUnsupportedMediaType,
			errkind.Field("Content-Type", "a JSON Patch is not supported").WithHint("send a JSON Merge Patch"))
	}
	return nil
}

// refuseForms refuses a POST with a media type that an HTML form can send. Old browsers submit forms without naming their origin.
func (q *request) refuseForms() error {
	if q.Method != http.MethodPost {
		return nil
	}

	media := q.mediaType()
	if !slices.Contains([]string{"application/x-www-form-urlencoded", "multipart/form-data", "text/plain"}, media) {
		return nil
	}
	return withStatus(http.StatusUnsupportedMediaType,
		errkind.Field("Content-Type", "is %s, but must be %s", media, typeJSON).WithHint("with curl, use --json instead of -d"))
}
