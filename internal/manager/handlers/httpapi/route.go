package httpapi

import (
	"context"
	_ "embed" // for the description
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"holdfast/errkind"
)

//go:embed openapi.json
var description string

// route is an endpoint. Its path is as in the description.
type route struct {
	method, path string
	handle       func(*Server, context.Context, *request) error
	parameters   []string // that the query may have
	isEndless    bool     // it lasts as long as the client wants
	readsBody    bool     // otherwise a body must ask for nothing: see refuseFields
}

func routes() []route {
	const (
		item    = "/v1/resources/{kind}/{name}"
		session = "/v1/sessions/{id}"
		schema  = "/v1/schemas/{kind}"
		index   = "/v1/indexes/{kind}/{name}"
	)
	return []route{
		{method: http.MethodGet, path: item, handle: (*Server).get, parameters: []string{"revision"}},
		{method: http.MethodPut, path: item, handle: (*Server).writeItem, readsBody: true},
		{method: http.MethodPatch, path: item, handle: (*Server).writeItem, readsBody: true},
		{method: http.MethodDelete, path: item, handle: (*Server).writeItem, readsBody: true},
		{
			method: http.MethodGet, path: "/v1/resources/{kind}", handle: (*Server).list,
			parameters: []string{"prefix", "selector", "limit", "continue", "revision"},
		},
		{
			method: http.MethodDelete, path: "/v1/resources/{kind}", handle: (*Server).deleteItems,
			parameters: []string{"prefix", "selector", "all"},
		},
		{method: http.MethodGet, path: "/v1/history/{kind}/{name}", handle: (*Server).history, parameters: []string{"limit", "continue"}},
		{
			method: http.MethodGet, path: "/v1/watch/{kind}", handle: (*Server).watch, isEndless: true,
			parameters: []string{"prefix", "selector", "after", "initial", "previous"},
		},
		{method: http.MethodPost, path: "/v1/renew/{kind}/{name}", handle: (*Server).renew, readsBody: true},
		{method: http.MethodPost, path: "/v1/transactions", handle: (*Server).transact, readsBody: true},
		{method: http.MethodPost, path: "/v1/sessions", handle: (*Server).startSession, readsBody: true},
		{method: http.MethodDelete, path: session, handle: (*Server).endSession},
		{method: http.MethodPost, path: session + "/renew", handle: (*Server).renewSession, readsBody: true},
		{method: http.MethodGet, path: "/v1/kinds", handle: (*Server).listKinds, parameters: []string{"limit", "continue"}},
		{method: http.MethodGet, path: schema, handle: (*Server).getSchema},
		{method: http.MethodPut, path: schema, handle: (*Server).setSchema, readsBody: true, parameters: []string{"force"}},
		{method: http.MethodDelete, path: schema, handle: (*Server).removeSchema},
		{method: http.MethodGet, path: "/v1/indexes/{kind}", handle: (*Server).listIndexes},
		{method: http.MethodPut, path: index, handle: (*Server).addIndex, readsBody: true},
		{method: http.MethodDelete, path: index, handle: (*Server).removeIndex},
		{method: http.MethodGet, path: "/v1/openapi.json", handle: (*Server).describe},
	}
}

// route sets the route of a request, its item and its query. http.ServeMux does not fit: it would redirect a write of the name a//b to
// the item a/b.
func (s *Server) route(q *request) error {
	path, named := splitPath(q.URL.EscapedPath())
	if strings.HasPrefix(path, "/v1/sessions/") { // it has an ID and an action instead of a kind and a name
		path, q.id = strings.TrimSuffix("/v1/sessions/{id}/"+named.name, "/"), named.kind
		named = target{}
	}
	method := q.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	var allowed []string
	for _, r := range s.routes {
		if r.path != path {
			continue
		}
		if r.method == method {
			q.route, q.target = r, named
			return q.parseQuery()
		}
		allowed = append(allowed, r.method)
		if r.method == http.MethodGet {
			allowed = append(allowed, http.MethodHead)
		}
	}
	if allowed == nil {
		return errkind.New(errkind.NotFound, "there is no endpoint %.200q", q.URL.Path).
			WithHint("items are at /v1/resources/KIND/NAME, and /v1/openapi.json describes all endpoints")
	}
	list := strings.Join(allowed, ", ")
	q.w.Header().Set("Allow", list)
	return withStatus(http.StatusMethodNotAllowed, errkind.New(errkind.Invalid, "%s accepts only %s", path, list))
}

// splitPath returns the pattern of an escaped path, with the kind and the name in it. The name is the whole rest, with its slashes.
func splitPath(escaped string) (pattern string, t target) {
	const version = "/v1/"
	rest, isKnown := strings.CutPrefix(escaped, version)
	collection, rest, hasKind := strings.Cut(rest, "/")
	kind, name, hasName := strings.Cut(rest, "/")
	kind, kindErr := url.PathUnescape(kind)
	name, nameErr := url.PathUnescape(name)
	switch {
	case !isKnown || kindErr != nil || nameErr != nil || hasKind && kind == "" || hasName && name == "":
		return "", target{}
	case hasName:
		return version + collection + "/{kind}/{name}", target{kind, name}
	case hasKind:
		return version + collection + "/{kind}", target{kind: kind}
	}
	return version + collection, target{}
}

// parseQuery refuses what the route would ignore. A misspelled selector must not return everything.
func (q *request) parseQuery() (err error) {
	if q.URL.RawQuery == "" {
		return nil
	}
	if q.query, err = url.ParseQuery(q.URL.RawQuery); err != nil {
		return errkind.Field("query", "is malformed: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(q.query)) {
		if !slices.Contains(q.route.parameters, name) {
			return errUnknown("parameter", name, q.route.parameters)
		}
		if len(q.query[name]) > 1 {
			return errkind.Field(name, "is given more than once")
		}
	}
	return nil
}

// flag returns a parameter that is true or false. The default is false.
func (q *request) flag(name string) (bool, error) {
	isSet, err := strconv.ParseBool(q.query.Get(name))
	if err != nil && q.query.Has(name) {
		return false, errkind.Field(name, "must be true or false")
	}
	return isSet, nil
}

// refuseUnused refuses the conditions and the fields that a route would ignore.
func (q *request) refuseUnused(ctx context.Context) error {
	if isAboutItem := q.target.name != ""; !isAboutItem && q.route.method != http.MethodGet {
		if err := q.refuseConditions(); err != nil {
			return err
		}
	}
	if q.route.readsBody {
		return nil
	}

	_, err := q.checkedFields(ctx, q.refuseFields)
	return err
}

func errUnknown(what, name string, known []string) error {
	e := errkind.New(errkind.Invalid, "unknown %s %.100q", what, name)
	if len(known) == 0 {
		return e
	}
	return e.WithHint("the valid %ss are %s", what, strings.Join(known, ", "))
}

func (*Server) describe(_ context.Context, q *request) error {
	q.begin(http.StatusOK, typeJSON)
	return q.send([]byte(description))
}
