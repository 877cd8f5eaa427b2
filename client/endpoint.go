package client

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/internal/wire/connection"
)

const (
	unixScheme = "unix://"

	// connectPatience is how long a call waits for an endpoint to connect before it tries the
	// next one. The endpoint continues to connect in the background.
	connectPatience = 100 * time.Millisecond
	// maxDialBackoff limits the pause between two attempts to connect, and so how long it takes
	// to notice that an endpoint is back. (ResetConnectBackoff would make gRPC try at once, but
	// in v1.85.0 it reads a map that other goroutines of the connection modify.)
	maxDialBackoff = 200 * time.Millisecond
)

// endpoint is the address of a manager, and a connection to it.
type endpoint struct {
	name     string
	position int // in Options.Endpoints
	conn     *grpc.ClientConn
	silence  *silence

	// The following fields are empty in the endpoints of further lanes, which carry only streams.
	lanes   lanes
	writes  *writes
	senders senders
	gets    map[wire.Mode]*gets
}

// newEndpoint returns the endpoint at a position in the options.
func (c *Client) newEndpoint(position int) (*endpoint, error) {
	e, err := c.newLane(position)
	if err != nil {
		return nil, err
	}
	e.lanes.all = []*lane{{endpoint: e}}
	e.lanes.open = func() (*endpoint, error) { return c.newLane(position) }
	e.writes = newWrites(c, e.conn, nil)
	e.gets = map[wire.Mode]*gets{wire.Linearizable: newGets(c, e.conn, wire.Linearizable), wire.Min: newGets(c, e.conn, wire.Min)}
	return e, nil
}

// newLane returns an endpoint that has nothing but its connection.
func (c *Client) newLane(position int) (*endpoint, error) {
	name, certificate := c.opts.Endpoints[position], c.certificate
	if err := checkEndpoint(name); err != nil {
		return nil, err
	}
	creds, authority := certificate.credentials(), ""
	if strings.HasPrefix(name, unixScheme) {
		creds = insecure.NewCredentials() // the manager gets the caller's user from the kernel
		authority = "localhost"           // the default would be the path of the socket, which is not a valid authority
	}
	if creds == nil {
		return nil, errkind.Field("certificate", "is required to connect to %s", name).
			WithHint("create a certificate on a manager: ctl cluster client-cert NAME")
	}
	e := &endpoint{name: name, position: position, silence: &silence{}}
	conn, err := connection.New("passthrough:///"+name, listening{creds, e.silence}, maxDialBackoff, append(connection.StaticWindows(),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return c.opts.Dial(ctx, name) }),
		grpc.WithResolvers(certificate.resolverFor(name)),
		grpc.WithAuthority(authority),
		grpc.WithDisableRetry(), // the client retries itself, with a request ID
		grpc.WithStatsHandler(sentTracker{}),
	)...)
	if err != nil {
		return nil, errkind.Field("endpoints", "%q: %v", name, err)
	}
	e.conn, e.silence.probe = conn, e.probe
	return e, nil
}

// probe makes the manager send something. A refusal does as well as an answer.
func (e *endpoint) probe(ctx context.Context) {
	api.NewHealthClient(e.conn).Check(ReadLocal(ctx), &api.HealthCheckRequest{}) //nolint:errcheck,gosec // see above
}

// connect waits until the endpoint is connected or has failed to connect; the next call on it
// returns that failure. connect itself fails if neither happens within patience. The endpoint
// then continues to connect.
func (e *endpoint) connect(ctx context.Context, patience time.Duration) error {
	if e.conn.GetState() == connectivity.Ready { // nearly always, so the timer and the wake-up of the balancer are worth saving
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	e.conn.Connect()
	for {
		s := e.conn.GetState()
		if s != connectivity.Idle && s != connectivity.Connecting {
			return nil
		}
		if !e.conn.WaitForStateChange(ctx, s) {
			return status.Error(codes.Unavailable, "no answer")
		}
	}
}

// checkEndpoint returns an error if the address of an endpoint is not valid.
func checkEndpoint(name string) error {
	if path, ok := strings.CutPrefix(name, unixScheme); ok {
		if !filepath.IsAbs(path) {
			return errkind.Field("endpoints", "%q: the path of the socket must be absolute", name)
		}
		return nil
	}
	host, port, err := net.SplitHostPort(name)
	if err != nil || port == "" || host == "" || strings.Contains(name, "/") {
		return errkind.Field("endpoints", "%q is neither unix://PATH nor HOST:PORT", name)
	}
	return nil
}

// dial connects to an endpoint.
func dial(ctx context.Context, name string) (net.Conn, error) {
	var d net.Dialer
	if path, ok := strings.CutPrefix(name, unixScheme); ok {
		return d.DialContext(ctx, "unix", path)
	}
	return d.DialContext(ctx, "tcp", name)
}

type sentKey struct{}

// withSent returns a context for one attempt of a call, and a flag that is set once any of the
// attempt was passed to a connection. An attempt that was not sent cannot have been done.
func withSent(ctx context.Context) (context.Context, *atomic.Bool) {
	sent := new(atomic.Bool)
	return context.WithValue(ctx, sentKey{}, sent), sent
}

// markSent sets the flag in a context from withSent.
func markSent(ctx context.Context) {
	if sent, ok := ctx.Value(sentKey{}).(*atomic.Bool); ok {
		sent.Store(true)
	}
}

// sentTracker sets the flag that withSent returned.
type sentTracker struct{}

var _ stats.Handler = sentTracker{}

func (sentTracker) HandleRPC(ctx context.Context, s stats.RPCStats) {
	if _, ok := s.(*stats.OutHeader); ok {
		markSent(ctx)
	}
}

func (sentTracker) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (sentTracker) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (sentTracker) HandleConn(context.Context, stats.ConnStats)                       {}
