// Package dockerapi serves the part of the Docker Engine API that concerns a swarm, so that docker and the tools around it can drive the cluster.
//
//	s := dockerapi.New(dockerapi.Config{Client: c, State: state, ...})
//	err := s.Serve(ctx, listener)
//
// It keeps no state but a cache of JSON and the execs in progress. Each request becomes calls of this manager's gRPC services in the name
// of its caller, so it passes the same rights, rules, forwarding and audit log as a command of ctl. Package convert translates the
// objects. Requests that are not about the swarm or its tasks go to a Docker Engine, if there is one.
//
// Never log a URL or an error that has one: dockerode repeats the body of a request in its query, secrets included.
package dockerapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"time"

	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/convert"
	"holdfast/internal/wire"
)

// Bounds.
const (
	maxBody    = 2 << 20 // the largest config, in base64
	maxStreams = 500     // of logs and events

	headerTimeout = 10 * time.Second // also for the TLS handshake
	idleTimeout   = 2 * time.Minute
	callTimeout   = 30 * time.Second
)

// ageHeader marks an answer that was made without a leader. Its value is the number of seconds for which the state may be out of date.
const ageHeader = "Holdfast-State-Age"

// State is the state of this manager.
type State struct {
	NodeID, ClusterID string
	Addr              string // HOST:PORT
	Locked            bool
	Serves            bool // it has loaded its state
	HasLeader         bool
	// CurrentAt is the last time at which the manager's objects were known to be current. It is only set if there is no leader.
	CurrentAt time.Time
}

// Config configures a Server. All fields but Engine and Outdated are required.
type Config struct {
	Client *client.Client // of this manager, through a connection on which it may name other callers
	State  func() State
	Unlock func(key []byte) error
	Engine string           // path of the socket of a Docker Engine
	Audit  func(call.Event) // called for requests that are refused here, and for changes that are passed to the engine
	Full   func()           // called when there are too many streams
	Logger *slog.Logger
	// Outdated returns why a certificate is refused that TLS has accepted, or nil.
	Outdated func(ca.Identity, ca.Proof) error
}

// Server serves the API.
type Server struct {
	cfg     Config
	client  *client.Client
	engine  *engine // may be nil
	mux     *http.ServeMux
	streams chan struct{} // has a value for each one
	listed  listedCache
	execs   execs
}

// New returns a server.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, client: cfg.Client, mux: http.NewServeMux(), streams: make(chan struct{}, maxStreams)}
	if cfg.Engine != "" {
		s.engine = newEngine(cfg.Engine, cfg.Logger)
	}
	for _, r := range s.routes() {
		s.mux.HandleFunc(r.pattern, func(w http.ResponseWriter, routed *http.Request) {
			q := routed.Context().Value(requestKey{}).(*request) //nolint:errcheck // serveHTTP has put it there
			q.name = routed.PathValue("name")
			q.fail(s.handle(q.Context(), r, q))
		})
	}
	return s
}

// route is an endpoint. Unless its traits say otherwise, it is for admins, needs the cluster's state, and ends within callTimeout.
type route struct {
	pattern string
	handle  func(context.Context, *request) error
	traits  int
}

// Traits of routes.
const (
	viewers   = 1 << iota // may use it, too
	deployers             // with a scope of stacks may use it, besides the routes of viewers
	always                // also answers while this manager starts, or is locked
	endless               // lasts as long as the client wants
	counted               // towards maxStreams
)

func (s *Server) routes() []route {
	return []route{
		{"GET /_ping", s.ping, viewers | always},
		{"GET /version", s.version, viewers | always},
		{"GET /info", s.info, viewers | always},
		{"GET /events", s.events, viewers | endless | counted},

		{"GET /swarm", s.inspectSwarm, viewers},
		{"POST /swarm/update", s.updateSwarm, 0},
		{"GET /swarm/unlockkey", s.unlockKey, 0},
		{"POST /swarm/unlock", s.unlock, always},
		{"POST /swarm/init", refuseJoin, always},
		{"POST /swarm/join", refuseJoin, always},
		{"POST /swarm/leave", refuseLeave, always},

		{"GET /nodes", s.listNodes, viewers},
		{"GET /nodes/{name}", s.inspectNode, viewers},
		{"POST /nodes/{name}/update", s.updateNode, 0},
		{"DELETE /nodes/{name}", s.removeNode, 0},

		{"GET /services", s.listServices, viewers},
		{"GET /services/{name}", s.inspectService, viewers},
		{"POST /services/create", s.createService, 0},
		{"POST /services/{name}/update", s.updateService, deployers},
		{"DELETE /services/{name}", s.removeService, 0},
		{"GET /services/{name}/logs", s.serviceLogs, deployers | endless | counted},

		{"GET /tasks", s.listTasks, viewers},
		{"GET /tasks/{name}", s.inspectTask, viewers},
		{"GET /tasks/{name}/logs", s.taskLogs, deployers | endless | counted},

		{"GET /secrets", s.listSecrets, viewers},
		{"GET /secrets/{name}", inspect(s, convert.Secret), viewers},
		{"POST /secrets/create", s.createSecret, 0},
		{"POST /secrets/{name}/update", s.updateSecret, deployers},
		{"DELETE /secrets/{name}", s.removeSecret, 0},

		{"GET /configs", s.listConfigs, viewers},
		{"GET /configs/{name}", inspect(s, convert.Config), viewers},
		{"POST /configs/create", s.createConfig, 0},
		{"POST /configs/{name}/update", s.updateConfig, deployers},
		{"DELETE /configs/{name}", s.removeConfig, 0},

		{"GET /networks", s.listNetworks, viewers},
		{"GET /networks/{$}", s.listNetworks, viewers},
		{"GET /networks/{name}", s.inspectNetwork, viewers},
		{"POST /networks/create", s.createNetwork, 0},
		{"DELETE /networks/{name}", s.removeNetwork, 0},

		// Local volumes are the engine's, whatever the state of this manager is, and their drivers may take any time.
		{"GET /volumes", s.listVolumes, viewers | always},
		{"GET /volumes/{name}", s.inspectVolume, viewers | always},
		{"POST /volumes/create", s.createVolume, always | endless},
		{"PUT /volumes/{name}", s.updateVolume, 0},
		{"DELETE /volumes/{name}", s.removeVolume, always | endless},

		// These leave viewers, and containers of this manager's own engine, to passOn. The Containers service bounds their streams.
		{"GET /containers/{name}/json", s.forContainer(s.inspectContainer), viewers | always | endless},
		{"GET /containers/{name}/top", s.forContainer(s.top), viewers | always | endless},
		{"GET /containers/{name}/stats", s.forContainer(s.stats), viewers | always | endless},
		{"GET /containers/{name}/archive", s.forContainer(s.getArchive), viewers | always | endless},
		{"PUT /containers/{name}/archive", s.forContainer(s.putArchive), viewers | always | endless},
		{"POST /containers/{name}/exec", s.forContainer(s.createExec), viewers | always | endless},
		{"POST /exec/{name}/start", s.forExec(s.startExec), viewers | always | endless},
		{"POST /exec/{name}/resize", s.forExec(s.resizeExec), viewers | always | endless},
		{"GET /exec/{name}/json", s.forExec(s.inspectExec), viewers | always | endless},

		{"GET /distribution/{name...}", s.inspectImage, viewers | always | endless}, // it leaves all but deployers to passOn

		{"/", s.passOn, viewers | always | endless}, // it has no engine for viewers
	}
}

// Serve serves a unix socket, or a listener with TLS that verifies the certificates of clients. It returns once ctx has ended and the connections are
// closed.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	server := &http.Server{
		Handler:           http.HandlerFunc(s.serveHTTP),
		ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxBody, // for dockerode's queries
		BaseContext:    func(net.Listener) context.Context { return ctx },
		ConnContext:    withConn,
		ErrorLog:       slog.NewLogLogger(s.cfg.Logger.Handler(), slog.LevelDebug), // strangers can cause these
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

type requestKey struct{}

// serveHTTP finds out who calls, and in which version, and routes the rest of the path.
func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	q := &request{Request: r, w: w, query: r.URL.Query(), version: convert.Newest, path: r.URL.Path, state: s.cfg.State()}
	defer s.finish(q, time.Now())
	w.Header().Set("Api-Version", convert.Newest.String())
	w.Header().Set("Ostype", runtime.GOOS)
	w.Header().Set("Docker-Experimental", "false")
	if first, rest, ok := strings.Cut(strings.TrimPrefix(q.path, "/v"), "/"); ok {
		if v, ok := convert.ParseVersion(first); ok {
			q.version, q.versioned, q.path = v, true, "/"+rest
			if !q.checkVersion(first) {
				return
			}
		}
	}
	routed, u := r.WithContext(context.WithValue(r.Context(), requestKey{}, q)), *r.URL
	u.Path, u.RawPath, routed.URL = q.path, "", &u
	s.mux.ServeHTTP(w, routed)
}

// handle does what a route's traits say, and calls it.
func (s *Server) handle(ctx context.Context, r route, q *request) error {
	expires, err := q.admit(r.traits)
	if err == nil && q.TLS != nil && s.cfg.Outdated != nil {
		err = s.cfg.Outdated(q.caller.Identity, q.caller.Proof)
	}
	if err != nil {
		s.auditRefusal(q, err)
		return err
	}
	if !q.caller.IsViewer() { // whoever can read an engine's API can read the secrets in its containers
		q.engine = s.engine
	}
	if err := q.state.check(); err != nil && r.traits&always == 0 {
		return err
	}
	if r.traits&counted != 0 {
		select {
		case s.streams <- struct{}{}:
			defer func() { <-s.streams }()
		default:
			s.cfg.Full()
			return failure(http.StatusTooManyRequests,
				"this manager has reached its limit of %d log and event streams; close some streams, or use another manager", maxStreams)
		}
	}
	if r.traits&endless == 0 {
		expires = time.Now().Add(callTimeout)
	}
	if !expires.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, expires)
		defer cancel()
	}
	ctx = client.WithMessage(call.InNameOf(ctx, q.caller), wire.ThroughDocker)
	reads := q.Method == http.MethodGet
	if !reads || q.state.HasLeader {
		if err := r.handle(ctx, q); !reads || q.status != 0 || !errkind.Is(err, errkind.NoLeader) {
			return err
		}
	}
	q.state.HasLeader = false
	age := time.Since(cmp.Or(s.cfg.State().CurrentAt, time.Now()))
	q.w.Header().Set(ageHeader, strconv.Itoa(int(max(age, 0).Seconds())))
	return r.handle(client.ReadLocal(ctx), q) // containers run on, so proxies must go on finding them
}

// auditRefusal records a request that is refused here, and so never reaches the services that write the audit log.
func (s *Server) auditRefusal(q *request, err error) {
	s.cfg.Audit(call.Event{Caller: q.caller, Method: q.Method + " " + q.path, Err: err})
}

// check fails unless this manager can answer from the cluster's state.
func (s State) check() error {
	switch {
	case s.Locked:
		return failure(http.StatusServiceUnavailable, `Swarm is encrypted and needs to be unlocked before it can be used: run "docker swarm unlock"`)
	case !s.Serves:
		return failure(http.StatusServiceUnavailable, "this manager is starting; try again, or try another manager")
	}
	return nil
}
