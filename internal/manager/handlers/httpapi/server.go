// Package httpapi serves resources as plain JSON over HTTP. openapi.json describes the API.
//
//	s, err := httpapi.New(httpapi.Config{Dial: inner.Connect, ...})
//	err = s.Serve(ctx, listener)
//
// The server is a client of its own manager. Each request becomes gRPC calls in the name of its caller, so it passes the same rights,
// rules, forwarding and audit log as a command of ctl. commit.go explains how a write by name becomes a transaction of the store.
package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"runtime/debug"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/sleep"
	"holdfast/internal/manager/server/call"
	"holdfast/manager/state/store"
)

// Config configures a Server. All fields are required.
type Config struct {
	// Dial connects to this manager, through a connection on which the server may name other callers.
	Dial func(ctx context.Context, endpoint string) (net.Conn, error)
	// Local returns the state that this manager has applied, or nil while it starts. The server never answers from that state.
	Local func() store.ReadTx
	// Outdated returns why a certificate is refused that TLS has accepted, or nil.
	Outdated func(ca.Identity, ca.Proof) error
	Audit    func(call.Event) // called for requests that are refused here
	Full     func()           // called when a request is refused because the server is busy
	Logger   *slog.Logger
}

// Server serves the API.
type Server struct {
	cfg    Config
	client *client.Client
	routes []route

	watches, starters  *semaphore.Weighted
	memory             memory
	decoders, fetchers workers
	turns              turns
}

// New returns a server, which must be closed.
func New(cfg Config) (*Server, error) {
	c, err := client.New(client.Options{Endpoints: []string{"unix:///this-manager"}, Dial: cfg.Dial, RetryFor: leaderPatience})
	if err != nil {
		return nil, err
	}
	return &Server{
		cfg: cfg, client: c, routes: routes(),
		watches: semaphore.NewWeighted(maxWatches), starters: semaphore.NewWeighted(maxStarters),
		decoders: make(workers, maxWorkers), fetchers: make(workers, maxWorkers),
	}, nil
}

// Close closes the connection to the manager.
func (s *Server) Close() error { return s.client.Close() }

// Serve serves a Unix socket, or a listener with TLS that verifies the certificates of clients. It returns once ctx has ended and the
// connections are closed.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler:           http.HandlerFunc(s.serveHTTP),
		ReadHeaderTimeout: headerTimeout, ReadTimeout: callTimeout, IdleTimeout: idleTimeout, MaxHeaderBytes: maxHeaders,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: withPeer,
		ErrorLog:    slog.NewLogLogger(s.cfg.Logger.Handler(), slog.LevelDebug), // strangers can cause these
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l) }()
	select {
	case err := <-ended:
		return errors.Join(err, server.Close())
	case <-ctx.Done():
		err := server.Close()
		if last := <-ended; !errors.Is(last, http.ErrServerClosed) {
			err = errors.Join(err, last)
		}
		return err
	}
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	q := &request{Request: r, server: s, w: w}
	defer s.finish(q)
	h := w.Header()
	h.Set("Cache-Control", "no-store")
	// Browsers that are too old for refuseBrowsers must not load an answer as a script or an image.
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	if err := s.handle(q); err != nil {
		q.discardBody()
		q.fail(err)
	}
}

func (s *Server) handle(q *request) error {
	if err := s.admit(q); err != nil {
		s.cfg.Audit(call.Event{Caller: q.caller, Method: q.line(), Err: err})
		return err
	}
	if err := s.route(q); err != nil {
		return err
	}
	if s.cfg.Local() == nil {
		return errkind.New(errkind.NoLeader, "this manager is starting, or is locked").WithHint("try again, or try another manager")
	}
	ctx := call.As(q.Context(), q.caller)
	if !q.route.isEndless {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	if err := q.refuseForms(); err != nil {
		return err
	}
	if err := q.refuseUnused(ctx); err != nil {
		return err
	}
	return q.route.handle(s, ctx, q)
}

// finish releases what a request holds, and logs a panic. It must be deferred.
func (s *Server) finish(q *request) {
	q.releaseTo(0)
	p := recover()
	if p == nil {
		return
	}
	if p != http.ErrAbortHandler { //nolint:errorlint // it is never wrapped
		s.cfg.Logger.Error("call panicked", "method", q.line(), "panic", p, "stack", string(debug.Stack()))
	}
	panic(http.ErrAbortHandler)
}

// pause waits for a time, or until ctx ends.
func pause(ctx context.Context, d time.Duration) error {
	if !sleep.For(ctx, d) {
		return errWaited(ctx)
	}
	return nil
}
