package relay

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"sync/atomic"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/engines/relay/tunnel"
	"holdfast/internal/model/id"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/wire/connection"
)

const (
	startTimeout   = time.Minute // an engine waits for a silent registry for about 30 seconds
	connectTimeout = 15 * time.Second
	// spareConnections is how many connections of a relay can wait for the caller who has ordered them.
	spareConnections = 64
)

// Relay is the connection to the engine of one node.
type Relay struct {
	ctx       context.Context //nolint:containedctx // the relay's lifetime
	end       context.CancelCauseFunc
	ready     chan struct{} // closed when the relay has connected
	orders    chan struct{} // each value orders a connection
	arrivals  chan net.Conn
	transport *http.Transport
	launched  launch // set before ready is closed
	// waitsForRegistry is true while the engine is pulling the relay's image.
	waitsForRegistry atomic.Bool

	// Pool.mu guards these.
	users     int
	idleSince time.Time
}

func newRelay() *Relay {
	r := &Relay{ready: make(chan struct{}), orders: make(chan struct{}), arrivals: make(chan net.Conn, spareConnections)}
	r.ctx, r.end = context.WithCancelCause(context.Background())
	r.transport = &http.Transport{
		DialContext:        func(ctx context.Context, _, _ string) (net.Conn, error) { return r.Dial(ctx) },
		DisableCompression: true, MaxResponseHeaderBytes: 64 << 10,
		WriteBufferSize: connection.EngineWriteBuffer,
	}
	return r
}

// RoundTrip implements http.RoundTripper. It sends a request to the engine.
func (r *Relay) RoundTrip(request *http.Request) (*http.Response, error) {
	if execID := AttachedExec(request); execID != "" {
		return r.startExec(request, execID)
	}
	return r.transport.RoundTrip(request)
}

// Context returns a context that ends with the relay. Its cause says why the relay has ended.
func (r *Relay) Context() context.Context { return r.ctx }

// ContainerName returns the name of the relay's container on its node.
func (r *Relay) ContainerName() string { return Name + "." + r.launched.taskID }

// ImageID asks the engine for the ID of the relay's image, with which another relay needs no registry. No status has it.
func (r *Relay) ImageID(ctx context.Context) (string, error) {
	at := &url.URL{Scheme: "http", Host: "engine", Path: "/containers/" + r.ContainerName() + "/json"}
	reply, err := r.RoundTrip((&http.Request{URL: at, Header: http.Header{}}).WithContext(ctx))
	if err != nil {
		return "", errLost()
	}
	defer reply.Body.Close()

	var found struct{ Image string }
	err = json.NewDecoder(io.LimitReader(reply.Body, 4<<20)).Decode(&found)
	if err != nil || !regexp.MustCompile(`^sha256:[0-9a-f]{64}$`).MatchString(found.Image) {
		return "", errkind.New(errkind.Refused, "the engine at %s does not know the relay's container", socketOf(r.launched.node)).
			WithHint("if the node has several engines, set the path of the right socket in the node's label %s", SocketLabel)
	}
	return found.Image, nil
}

// Dial returns a new connection to the engine, or to the volumes of a relay from Pool.Mount.
func (r *Relay) Dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, connectTimeout, errkind.New(errkind.DeadlineReached, "the relay does not answer"))
	defer cancel()
	var arrivals chan net.Conn // nil until the connection is ordered
	for orders := r.orders; ; {
		select {
		case orders <- struct{}{}:
			orders, arrivals = nil, r.arrivals
		case conn := <-arrivals:
			return conn, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-r.ctx.Done():
			return nil, context.Cause(r.ctx)
		}
	}
}

// errNotStarted marks the error of a relay whose task the engine has rejected or could not start.
type errNotStarted struct{ error }

func (e errNotStarted) Unwrap() error { return e.error }

// run starts the relay on its node, and serves it until it ends. It then removes the relay from the node.
func (r *Relay) run(door *Door, assign func(context.Context, launch) (*dispatcher.Guest, error), l launch) error {
	l.taskID = id.New()
	first := make(chan net.Conn, 1)
	var forget func()
	l.ticket, forget = door.expect(first, true)
	defer closeAll(first)
	defer forget()
	guest, err := assign(r.ctx, l)
	if err != nil {
		return err
	}
	defer guest.Remove()
	conn, err := r.await(l, guest, first)
	if err != nil {
		return err
	}
	defer conn.Close()
	key, forgetKey := door.expect(r.arrivals, false)
	defer closeAll(r.arrivals)
	defer forgetKey()
	defer r.transport.CloseIdleConnections()
	if _, err := conn.Write(key[:]); err != nil {
		return errLost()
	}
	r.launched = l
	close(r.ready)
	return r.serve(conn, guest)
}

// await returns the relay's first connection.
func (r *Relay) await(l launch, guest *dispatcher.Guest, first <-chan net.Conn) (net.Conn, error) {
	late := time.After(startTimeout)
	defer r.waitsForRegistry.Store(false)
	for state := api.TaskState_ASSIGNED; ; {
		select {
		case conn := <-first:
			return conn, nil
		case status := <-guest.Reports:
			if task.Ended(&api.Task{Status: *status}) {
				return nil, errNotStarted{l.failure(status)}
			}
			state = status.State
			r.waitsForRegistry.Store(l.waitsForRegistry(state))
		case <-late:
			return nil, l.timeout(state)
		case <-guest.SessionEnded:
			return nil, errSessionEnded()
		case <-r.ctx.Done():
			return nil, context.Cause(r.ctx)
		}
	}
}

// serve sends orders to the relay until it ends.
func (r *Relay) serve(conn net.Conn, guest *dispatcher.Guest) error {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		conn.Read(make([]byte, 1)) //nolint:errcheck,gosec // a relay sends nothing here, so any outcome is the end
	}()
	ping := time.NewTicker(tunnel.PingInterval)
	defer ping.Stop()
	for {
		order := tunnel.Ping
		select {
		case <-ping.C:
		case <-r.orders:
			order = tunnel.Connect
		case <-closed:
			return errLost()
		case <-guest.SessionEnded:
			return errSessionEnded()
		case <-r.ctx.Done():
			return context.Cause(r.ctx)
		}
		late := conn.SetWriteDeadline(time.Now().Add(connectTimeout))
		if _, err := conn.Write([]byte{order}); errors.Join(late, err) != nil {
			return errLost()
		}
	}
}

func closeAll(arrivals <-chan net.Conn) {
	for {
		select {
		case conn := <-arrivals:
			conn.Close() //nolint:errcheck,gosec // nothing was written
		default:
			return
		}
	}
}

func errLost() error {
	return errkind.New(errkind.UnknownOutcome, "the connection to the node's relay was lost")
}

func errSessionEnded() error {
	return errkind.New(errkind.UnknownOutcome, "the node's engine has disconnected from its manager")
}
