package httpapi

import (
	"context"
	"encoding/json"
	"net/http"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

// kindEntry is a kind of resource in a list.
type kindEntry struct {
	Name      string `json:"name"`
	HasSchema bool   `json:"hasSchema"`
}

func (*Server) listKinds(ctx context.Context, q *request) error {
	page, err := q.page(ctx, holdfast.Kind_KIND_EXTENSION, holdfast.Selector{})
	if err != nil {
		return err
	}

	return replyPage(q, page.Revision, page.Continue, "kinds", page.Objects, func(o *holdfast.Object) any {
		return kindEntry{Name: o.GetExtension().Annotations.Name, HasSchema: o.GetExtension().Schema != nil}
	})
}

func (s *Server) getSchema(ctx context.Context, q *request) error {
	found, err := s.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: q.target.kind})
	if unlessNotFound(err) != nil {
		return err
	}

	schema := found.GetObject().GetExtension().GetSchema()
	if schema == nil {
		return errkind.New(errkind.NotFound, "the kind %.100s has no schema", q.target.kind)
	}
	q.setRevision(found.Revision)
	return q.reply(http.StatusOK, json.RawMessage(schema.JSON))
}

func (s *Server) setSchema(ctx context.Context, q *request) (err error) {
	schema := &api.Schema{}
	if schema.Forced, err = q.flag("force"); err != nil {
		return err
	}

	err = q.decodeBody(ctx, func(body []byte) error {
		schema.JSON = string(body)
		return jsonvalue.Check("body", body)
	})
	if err != nil {
		return err
	}
	return s.storeSchema(ctx, q, schema)
}

func (s *Server) removeSchema(ctx context.Context, q *request) error {
	return s.storeSchema(ctx, q, nil)
}

func (s *Server) storeSchema(ctx context.Context, q *request, schema *api.Schema) error {
	return s.changeKind(ctx, q, schema.GetJSON(), func(ctx context.Context) (*api.Extension, error) {
		return s.client.SetSchema(ctx, q.target.kind, schema)
	})
}

// changeKind changes the extension of a kind. content is what the body of the request asks for.
func (s *Server) changeKind(
	ctx context.Context, q *request, content string, change func(context.Context) (*api.Extension, error),
) (err error) {
	if err := checkKind(q.target.kind); err != nil {
		return err
	}
	if ctx, err = q.withWriteHeaders(ctx); err != nil {
		return err
	}

	// A late retry must not bring back a setting that somebody has replaced since.
	ctx = withKeyFor(ctx, q.line()+content)
	revision, err := s.doneAt(ctx)
	if err == nil && revision == 0 {
		_, err = change(ctx)
		revision = s.client.Revision()
	}
	if err != nil {
		return err
	}

	q.setRevision(revision)
	q.begin(http.StatusNoContent, "")
	return nil
}
