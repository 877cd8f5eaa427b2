package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/kinds"
)

const (
	resources = holdfast.Kind_KIND_RESOURCE
	noun      = "resource" // in errors, as the store says it
)

func (s *Server) read(ctx context.Context, t target) (*holdfast.GetResponse, error) {
	return s.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: resources, ResourceKind: t.kind, Name: t.name})
}

// atRevision returns a context for reads at the revision in the query, if it has one.
func (q *request) atRevision(ctx context.Context) (context.Context, error) {
	if !q.query.Has("revision") {
		return ctx, nil
	}
	revision, err := parseRevision("revision", q.query.Get("revision"))
	return client.ReadAt(ctx, revision), err
}

func (s *Server) get(ctx context.Context, q *request) error {
	c, err := conditionOf(q.Header)
	if err != nil {
		return err
	}
	if ctx, err = q.atRevision(ctx); err != nil {
		return err
	}
	found, err := s.read(ctx, q.target)
	if err != nil {
		return err
	}
	r := found.Object.GetResource()
	if err := (condition{match: c.match}).check(q.target, r); err != nil {
		return err
	}
	if err := q.hold(r.Size()); err != nil {
		return err
	}
	q.setRevision(found.Revision)
	q.w.Header().Set("ETag", entityTag(r.Meta.Version.Index))
	if matches(c.noneMatch, r) {
		q.begin(http.StatusNotModified, "")
		return nil
	}
	return q.reply(http.StatusOK, show(r))
}

// checkKind refuses a kind that can never exist. A list or a watch of it would look as if it merely had no items.
func checkKind(kind string) error { return validate.DataName().Check("kind", kind) }

func selectorOf(prefix, where string, either ...string) holdfast.Selector {
	s := holdfast.Selector{Where: kinds.OfResourceKinds(either, where)}
	if prefix != "" {
		s.NamePrefixes = []string{prefix}
	}
	return s
}

// selector returns what the query selects among the items of some kinds.
func (q *request) selector(either ...string) (holdfast.Selector, error) {
	for _, kind := range either {
		if err := checkKind(kind); err != nil {
			return holdfast.Selector{}, err
		}
	}
	return selectorOf(q.query.Get("prefix"), q.query.Get("selector"), either...), nil
}

func (q *request) limit() (uint32, error) {
	if !q.query.Has("limit") {
		return defaultPage, nil
	}
	n, err := strconv.ParseUint(q.query.Get("limit"), 10, 32)
	if err != nil || n == 0 || n > maxPage {
		return 0, errkind.Field("limit", "%.50q is not a number from 1 to %d", q.query.Get("limit"), maxPage)
	}
	return uint32(n), nil
}

func (s *Server) list(ctx context.Context, q *request) error {
	selector, err := q.selector(q.target.kind)
	if err != nil {
		return err
	}

	page, err := q.page(ctx, resources, selector)
	if err != nil {
		return err
	}
	return replyPage(q, page.Revision, page.Continue, "items", page.Objects, func(o *holdfast.Object) any { return show(o.GetResource()) })
}

// page reads the page of a list that the query asks for.
func (q *request) page(ctx context.Context, kind holdfast.Kind, selector holdfast.Selector) (page *holdfast.ListResponse, _ error) {
	limit, err := q.limit()
	if err != nil {
		return nil, err
	}
	if ctx, err = q.atRevision(ctx); err != nil {
		return nil, err
	}

	r := &holdfast.ListRequest{
		Kind: kind, Selector: selector, Sort: holdfast.Sort_SORT_NAME, Limit: limit, Continue: q.query.Get("continue"), SkipCount: true,
	}
	err = q.server.fetchers.do(ctx, func() (err error) {
		if page, err = q.server.client.Objects().List(ctx, r); err != nil {
			return err
		}
		return q.hold(page.Size())
	})
	return page, err
}

func (s *Server) history(ctx context.Context, q *request) error {
	limit, err := q.limit()
	if err != nil {
		return err
	}
	r := &holdfast.HistoryRequest{
		Kind: resources, ResourceKind: q.target.kind, Name: q.target.name, NewestFirst: true, Limit: limit, Continue: q.query.Get("continue"),
	}
	var page *holdfast.HistoryResponse
	err = s.fetchers.do(ctx, func() (err error) {
		if page, err = s.client.Objects().History(ctx, r); err != nil {
			return err
		}
		return q.hold(page.Size())
	})
	if err != nil {
		return err
	}
	return replyPage(q, page.Revision, page.Continue, "changes", page.Versions, func(v *holdfast.Version) any {
		return change{
			Action: actionOf(v.Action), Revision: v.Revision, Item: show(v.Object.GetResource()),
			At: timeOf(v.At), Actor: v.Actor, Message: v.Message,
		}
	})
}

// replyPage sends a page with one entry on each line. It encodes one entry at a time, so that the page is in memory only once.
func replyPage[T any](q *request, revision uint64, token, field string, entries []T, show func(T) any) error {
	head := fmt.Appendf(nil, `{"revision":"%d",`, revision)
	if token != "" {
		head = fmt.Appendf(head, `"continue":%q,`, token) // a token is base64
	}
	q.setRevision(revision)
	q.begin(http.StatusOK, typeJSON)
	if err := q.send(fmt.Appendf(head, "%q:[", field)); err != nil {
		return err
	}
	separator := []byte("\n")
	for _, e := range entries {
		line, err := encode(show(e))
		if err != nil {
			return err
		}
		if err := q.send(append(separator, line...)); err != nil {
			return err
		}
		separator = []byte(",\n")
	}
	return q.send([]byte("]}\n"))
}
