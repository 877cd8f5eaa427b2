package httpapi

import (
	"context"
	"encoding/hex"
	"net/http"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
)

// writeItem serves PUT, PATCH and DELETE.
func (s *Server) writeItem(ctx context.Context, q *request) (err error) {
	w := &write{verb: verb(strings.ToLower(q.Method)), target: q.target}
	if w.condition, err = conditionOf(q.Header); err != nil {
		return err
	}
	if ctx, err = q.withWriteHeaders(ctx); err != nil {
		return err
	}
	err = q.decodeBody(ctx, func(body []byte) error {
		if w.verb != verbDelete {
			return decodeItem(body, w)
		}
		if len(body) > 0 { // it may have a version, which must not be ignored
			return errkind.Field("body", "a DELETE has none").WithHint("to delete only one version, use If-Match")
		}
		return nil
	})
	if err != nil {
		return err
	}
	var done attempt
	err = s.turns.do(ctx, w.key(), func() (err error) {
		done, err = q.commit(ctx, &transaction{writes: []*write{w}})
		return err
	})
	if err != nil {
		return err
	}
	q.setRevision(done.reply.Revision)
	if w.verb == verbDelete {
		return q.replyToDelete(ctx, done.reply)
	}
	r, status := done.written()
	q.w.Header().Set("ETag", entityTag(r.Meta.Version.Index))
	return q.reply(status, show(r))
}

// replyToDelete answers with 204 if the item is gone, and with 202 and the item if it waits for its finalizers or its children.
func (q *request) replyToDelete(ctx context.Context, reply *holdfast.TxnResponse) error {
	keys := reply.Objects[0].GetResource()
	if !kinds.IsDeleting(keys) {
		q.begin(http.StatusNoContent, "")
		return nil
	}

	// The deletion has succeeded, so the keys must do if the rest cannot be read.
	shown := showKeys(keys)
	found, err := q.server.client.Objects().Get(client.ReadAt(ctx, reply.Revision), &holdfast.GetRequest{Kind: resources, ID: keys.ID})
	if err == nil && q.hold(found.Size()) == nil {
		shown = show(found.Object.GetResource())
	}

	q.w.Header().Set("ETag", entityTag(shown.Version))
	return q.reply(http.StatusAccepted, shown)
}

// written returns the item that a PUT or a PATCH has stored. The reply has only its keys, and the plan has the rest.
func (a attempt) written() (r *api.Resource, status int) {
	last := len(a.request.Operations) - 1
	operation := a.request.Operations[last]
	r, status = operation.GetUpdate().GetObject().GetResource(), http.StatusOK
	if r == nil {
		r, status = operation.GetCreate().GetResource(), http.StatusCreated
	}
	keys := a.reply.Objects[last].GetResource()
	r.ID, r.Meta = keys.GetID(), keys.GetMeta()
	return r, status
}

// outcome is the answer to a transaction.
type outcome struct {
	Revision uint64 `json:"revision,string"`
	Items    []item `json:"items"` // only their keys
}

func (s *Server) transact(ctx context.Context, q *request) (err error) {
	if ctx, err = q.withWriteHeaders(ctx); err != nil {
		return err
	}
	var t *transaction
	err = q.decodeBody(ctx, func(body []byte) (err error) {
		t, err = decodeTransaction(body)
		return err
	})
	if err != nil {
		return err
	}
	done, err := q.commit(ctx, t)
	if err != nil {
		return err
	}
	result := outcome{Revision: done.reply.Revision}
	for _, o := range done.reply.Objects {
		if r := o.GetResource(); r != nil { // the others are new kinds
			result.Items = append(result.Items, showKeys(r))
		}
	}
	q.setRevision(result.Revision)
	return q.reply(http.StatusOK, result)
}

// withWriteHeaders returns a context with the idempotency key and the message of a request. It lets the client batch the caller's writes.
func (q *request) withWriteHeaders(ctx context.Context) (context.Context, error) {
	ctx = wire.WithSender(ctx, q.caller)
	if message := q.Header.Get(headerMessage); message != "" {
		ctx = client.WithMessage(ctx, message)
	}
	if q.Header[headerKey] == nil {
		return ctx, nil
	}
	key := strings.Trim(q.Header.Get(headerKey), `"`) // the IETF's draft puts it in quotes
	if isUUID(key) {
		key = wire.UndatedRequestID(strings.ToLower(key))
	}
	if _, err := wire.ParseRequestID(key); err != nil {
		return nil, errkind.Field(headerKey, "must be a UUID, or REVISION.RANDOM with 16 to 100 random characters of printable ASCII").
			WithHint("REVISION is the header %s of a recent answer", headerRevision)
	}
	return client.WithRequestID(ctx, key), nil
}

// isUUID reports whether a text has the 32 digits of a UUID, with or without hyphens.
func isUUID(text string) bool {
	const uuidBytes = 16
	data, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	return err == nil && len(data) == uuidBytes
}
