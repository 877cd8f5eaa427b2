package dockerapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"time"

	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/convert"
	"holdfast/internal/wire/connection"
)

// askTimeout is how long the engine may take for its part of an answer. One that hangs must not keep people from the cluster.
const askTimeout = 5 * time.Second

// engine is the Docker Engine that answers what is not about the swarm.
type engine struct {
	path      string
	transport *http.Transport
	logger    *slog.Logger
}

func newEngine(path string, logger *slog.Logger) *engine {
	return &engine{path: path, logger: logger, transport: connection.ToEngine(path)}
}

func (e *engine) unreachable(err error) error {
	return failure(http.StatusBadGateway, "the Docker Engine at unix://%s does not answer: %v", e.path, err)
}

// noEngine is a 404, on which docker inspect goes on with the next kind of object.
func (q *request) noEngine() error {
	if q.caller.IsViewer() {
		return failure(http.StatusNotFound, "page not found: %v", q.errLimited())
	}
	return errNoEngine()
}

func errNoEngine() error {
	return failure(http.StatusNotFound,
		"page not found: this Holdfast manager serves only the swarm endpoints of the Docker API; "+
			"to serve the other endpoints, start it with --docker-engine")
}

// passOn lets the engine answer a request.
func (s *Server) passOn(ctx context.Context, q *request) (err error) {
	first, _, _ := strings.Cut(strings.TrimPrefix(q.path, "/"), "/")
	switch {
	case slices.Contains([]string{"swarm", "nodes", "services", "tasks", "secrets", "configs"}, first):
		return failure(http.StatusNotFound, "page not found")
	case q.caller.IsViewer():
		s.auditRefusal(q, q.errLimited())
		return q.noEngine()
	case q.engine == nil:
		return q.noEngine()
	case q.Method != http.MethodGet && q.Method != http.MethodHead:
		s.cfg.Audit(call.Event{Caller: q.caller, Method: q.Method + " " + q.path, Message: "passed to the Docker Engine"})
	}
	r := q.WithContext(ctx)
	if q.body != nil {
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(q.body)), int64(len(q.body))
	}
	if err := http.NewResponseController(q.w).EnableFullDuplex(); err != nil { // docker load gets its progress while it still sends
		return err
	}
	clear(q.w.Header())
	proxy := httputil.ReverseProxy{
		Transport: q.engine.transport, FlushInterval: -1, ErrorLog: slog.NewLogLogger(s.cfg.Logger.Handler(), slog.LevelDebug),
		Rewrite: func(p *httputil.ProxyRequest) {
			p.Out.URL.Scheme, p.Out.URL.Host, p.Out.URL.RawQuery = "http", "engine", p.In.URL.RawQuery
		},
		ModifyResponse: func(reply *http.Response) error {
			q.status = reply.StatusCode
			return nil
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, failed error) { err = q.engine.unreachable(failed) },
	}
	proxy.ServeHTTP(q.w, r)
	return err
}

// get sends the engine a request with the client's query.
func (q *request) get(ctx context.Context, path string) (*http.Response, error) {
	if q.engine == nil {
		return nil, q.noEngine()
	}
	return q.engine.get(ctx, q.version, url.URL{Path: path, RawQuery: q.URL.RawQuery}, http.Header{})
}

// get asks for a path with its query. It uses the client's version or, if the engine refuses that, the engine's own.
func (e *engine) get(ctx context.Context, version convert.Version, at url.URL, header http.Header) (*http.Response, error) {
	refusal := &httpError{}
	for _, prefix := range []string{"/v" + version.String(), ""} {
		r := &http.Request{Header: header, URL: &url.URL{Scheme: "http", Host: "engine", Path: prefix + at.Path, RawQuery: at.RawQuery}}
		reply, err := e.transport.RoundTrip(r.WithContext(ctx)) // the errors of an http.Client would have the URL
		if err != nil {
			e.logger.Warn("the Docker Engine does not answer", "socket", e.path, "err", err)
			return nil, e.unreachable(err)
		}
		if reply.StatusCode == http.StatusOK {
			return reply, nil
		}
		if errors.Join(json.NewDecoder(reply.Body).Decode(refusal), reply.Body.Close()) != nil {
			refusal.Message = "the Docker Engine responded with " + reply.Status
		}
		refusal.status = reply.StatusCode
		if refusal.status != http.StatusBadRequest {
			break
		}
	}
	return nil, refusal
}

// ask decodes the engine's part of an answer, unless into is nil, and returns its headers.
func (q *request) ask(ctx context.Context, path string, into any) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	reply, err := q.get(ctx, path)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	if into != nil {
		err = json.NewDecoder(reply.Body).Decode(into)
	}
	return reply.Header, err
}
