package httpapi

import (
	"context"
	"net/http"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// indexEntry is an indexed label in a list.
type indexEntry struct {
	Key    string `json:"key"`
	Unique bool   `json:"unique"`
}

func (s *Server) listIndexes(ctx context.Context, q *request) error {
	found, err := s.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: q.target.kind})
	if unlessNotFound(err) != nil {
		return err
	}

	all := []indexEntry{}
	for _, l := range found.GetObject().GetExtension().GetIndexedLabels() {
		all = append(all, indexEntry{l.Key, l.Unique})
	}
	q.setRevision(s.client.Revision())
	return q.reply(http.StatusOK, map[string][]indexEntry{"indexes": all})
}

func (s *Server) addIndex(ctx context.Context, q *request) error {
	var unique string
	err := q.decodeBody(ctx, func(body []byte) error {
		o, err := decodeObject(body, "unique")
		unique = string(o["unique"])
		if err == nil && unique != "true" && unique != "false" {
			return errkind.Field("unique", "must be true or false")
		}
		return err
	})
	if err != nil {
		return err
	}

	return s.changeKind(ctx, q, unique, func(ctx context.Context) (*api.Extension, error) {
		return s.client.AddIndex(ctx, q.target.kind, api.IndexedLabel{Key: q.target.name, Unique: unique == "true"})
	})
}

func (s *Server) removeIndex(ctx context.Context, q *request) error {
	return s.changeKind(ctx, q, "", func(ctx context.Context) (*api.Extension, error) {
		return s.client.RemoveIndex(ctx, q.target.kind, q.target.name)
	})
}
