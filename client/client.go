// Package client is the Go client of a Holdfast cluster. ctl is built on it.
//
//	c, err := client.New(client.Options{Endpoints: []string{"unix:///var/run/holdfast/control.sock"}})
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	services, err := client.Collect(c.Services(ctx, nil))
//
// A Client has the endpoints of one or more managers, and returns the generated gRPC client of
// each service. Every call, whichever service it is for:
//
//   - tries the next endpoint when one cannot be reached or has no leader, and then stays with the
//     endpoint that answered, until a call reaches its deadline there;
//   - sends a write with a request ID, and the same ID with each retry. If the answer to a write was
//     lost, the retry returns the first outcome, and the write is not done twice;
//   - fails with errkind.UnknownOutcome, without another retry, when two managers were lost while they
//     handled it, because the request itself may have crashed them;
//   - returns every error as an *errkind.Error, whose Kind says how to handle it. After retries, the
//     error lists the endpoints and what each of them answered.
//
// Watch streams changes, and continues through another manager when the connection is lost.
//
// Calls are retried until their context ends, so use a context with a deadline. If no manager can be reached at all, a call gives up
// earlier, after Options.ConnectWait. A Client is safe for concurrent use. It starts goroutines only while calls are in progress.
//
// Writes that are made at the same time are sent together, which costs the managers and the client a fraction of the work. Each
// still has its own outcome, and is done once. Concurrent calls of Objects.Read with a single get share a call in the same way.
package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/id"
	"holdfast/internal/wire"
)

const (
	// defaultConnectWait is how long a call is retried while no endpoint can be reached.
	defaultConnectWait = 2 * time.Second
)

// Options configure a Client. Only Endpoints is required, and a certificate for remote managers.
type Options struct {
	// Endpoints are the addresses of managers, unix://PATH or HOST:PORT. They are tried in this order.
	Endpoints []string
	// Certificate is the content of a file that "ctl cluster client-cert" made. HOST:PORT endpoints require it.
	Certificate []byte
	// CertificateFile is the name of such a file. The client reads it if Certificate is empty, and again when it has been replaced. Calls,
	// watches and sessions continue with the new certificate. A file without a valid certificate does not replace the one in use.
	CertificateFile string
	// RetryFor limits how long a call is retried. 0 means until its context ends.
	RetryFor time.Duration
	// ConnectWait limits how long a call is retried while no endpoint can be reached and
	// nothing of the call has been sent. 0 means two seconds.
	ConnectWait time.Duration
	// OnWait, if set, is called once for each call that has failed at least one attempt and still
	// has no answer after 1.5 seconds. err is the error that the call would return if it ended
	// now. OnWait runs in another goroutine, and the call does not return before OnWait does.
	OnWait func(err error)
	// OnWrite, if set, is called before each attempt of a write, in the caller's goroutine. The managers' logs have the same request ID.
	OnWrite func(requestID, method, endpoint string)
	// OnStale, if set, is called when a manager that has no leader, or is behind it, answers a read with the context of ReadLocal. It may
	// be called several times for one read, and from several goroutines.
	OnStale func()
	// Dial replaces the function that connects to an endpoint. It is for tests.
	Dial func(ctx context.Context, endpoint string) (net.Conn, error)
	// Random replaces the function that returns the random part of a request ID. It is for tests.
	Random func() string
}

// EnsureDefaults sets the fields that are empty to their defaults.
func (o *Options) EnsureDefaults() {
	if o.ConnectWait == 0 {
		o.ConnectWait = defaultConnectWait
	}
	if o.Dial == nil {
		o.Dial = dial
	}
	if o.Random == nil {
		o.Random = id.New
	}
}

// Client makes calls to a cluster.
type Client struct {
	opts        Options
	certificate *certificate
	endpoints   []*endpoint

	preferred   atomic.Int64           // index of the endpoint that answered last
	seen        atomic.Uint64          // newest revision in any reply
	incarnation atomic.Uint64          // newest in any reply
	cluster     atomic.Pointer[string] // ID of the cluster, from the first reply
	asked       atomic.Bool            // a manager was asked for its revision
	closed      atomic.Bool
	format      atomic.Uint32 // of the cluster, when the client last learned it
}

// New returns a Client. It connects when the first call is made.
func New(opts Options) (*Client, error) {
	opts.EnsureDefaults()
	if len(opts.Endpoints) == 0 {
		return nil, errkind.Field("endpoints", "is empty")
	}
	certificate, err := newCertificate(opts.Certificate, opts.CertificateFile)
	if err != nil {
		return nil, err
	}
	opts.Endpoints = slices.Clone(opts.Endpoints)
	c := &Client{opts: opts, certificate: certificate}
	for i := range opts.Endpoints {
		e, err := c.newEndpoint(i)
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		c.endpoints = append(c.endpoints, e)
	}
	return c, nil
}

// Close closes all connections. Calls in progress fail. A write that was sent already fails with errkind.UnknownOutcome.
func (c *Client) Close() error {
	c.closed.Store(true)
	var errs []error
	for _, e := range c.endpoints {
		errs = append(errs, e.lanes.close())
	}
	return errors.Join(errs...)
}

// Conn returns the connection that all service clients share, for services that have no method here.
func (c *Client) Conn() grpc.ClientConnInterface { return conn{c} }

// Control returns SwarmKit's control service.
func (c *Client) Control() api.ControlClient { return api.NewControlClient(conn{c}) }

// Health returns the service that reports whether a manager is serving.
func (c *Client) Health() api.HealthClient { return api.NewHealthClient(conn{c}) }

// Objects returns the service that reads and writes objects of any kind.
func (c *Client) Objects() holdfast.ObjectsClient { return holdfast.NewObjectsClient(conn{c}) }

// Expiry returns the service that renews resources with a time to live.
func (c *Client) Expiry() holdfast.ExpiryClient { return holdfast.NewExpiryClient(conn{c}) }

// Containers returns the service that runs commands in the containers of tasks, and copies files to and from them.
func (c *Client) Containers() holdfast.ContainersClient { return holdfast.NewContainersClient(conn{c}) }

// Stacks returns the service that deploys and reads stacks.
func (c *Client) Stacks() holdfast.StacksClient { return holdfast.NewStacksClient(conn{c}) }

// Stops returns the service that stops and starts services and stacks.
func (c *Client) Stops() holdfast.StopsClient { return holdfast.NewStopsClient(conn{c}) }

// Placement returns the service that moves tasks to other nodes.
func (c *Client) Placement() holdfast.PlacementClient { return holdfast.NewPlacementClient(conn{c}) }

// Homes returns the API that decides about slots that have left their local volumes.
func (c *Client) Homes() holdfast.HomesClient { return holdfast.NewHomesClient(conn{c}) }

// Cluster returns the service that shows and changes the managers themselves.
func (c *Client) Cluster() holdfast.ClusterClient { return holdfast.NewClusterClient(conn{c}) }

// Access returns the service that revokes certificates.
func (c *Client) Access() holdfast.AccessClient { return holdfast.NewAccessClient(conn{c}) }

// Scopes returns the service that issues certificates with limited rights.
func (c *Client) Scopes() holdfast.ScopesClient { return holdfast.NewScopesClient(conn{c}) }

// User returns the name in the client's certificate, or "" if it has none.
func (c *Client) User() string { return c.certificate.describe().Owner.Name }

// HandBacks returns the service that aborts a hand-back to Docker.
func (c *Client) HandBacks() holdfast.HandBacksClient { return holdfast.NewHandBacksClient(conn{c}) }

// Migration returns the service that hands the cluster back to Docker.
func (c *Client) Migration() holdfast.MigrationClient { return holdfast.NewMigrationClient(conn{c}) }

// Support returns the service for the log levels of managers, and for reports about them.
func (c *Client) Support() holdfast.SupportClient { return holdfast.NewSupportClient(conn{c}) }

// Revision returns the newest revision in any reply so far, or 0.
func (c *Client) Revision() uint64 { return c.seen.Load() }

// ClusterID returns the ID of the cluster that has answered the client, or "" before the first reply.
func (c *Client) ClusterID() string {
	if id := c.cluster.Load(); id != nil {
		return *id
	}
	return ""
}

// Incarnation returns the newest incarnation of the cluster in any reply so far, or 0. A restore begins a new one.
func (c *Client) Incarnation() uint64 { return c.incarnation.Load() }

// readTrailer keeps the newest revision, the format and the cluster ID from the trailer of a reply. It
// fails if an earlier reply came from another cluster.
func (c *Client) readTrailer(trailer metadata.MD) error {
	c.reportStale(trailer)
	for _, v := range trailer.Get(wire.Revision) {
		if incarnation, revision, err := wire.ParseRevision(v); err == nil { // a newer manager may use another format
			raise(&c.incarnation, incarnation)
			c.sawRevision(revision)
		}
	}
	for _, v := range trailer.Get(wire.ClusterFormat) { // it saves the search of each write for fields that the format may lack
		if format, err := strconv.ParseUint(v, 10, 32); err == nil && c.cluster.Load() == nil {
			c.format.Store(uint32(format))
		}
	}
	for _, id := range trailer.Get(wire.Cluster) {
		if !c.cluster.CompareAndSwap(nil, &id) && *c.cluster.Load() != id {
			return errkind.New(errkind.Refused, "the managers belong to different clusters, %s and %s", *c.cluster.Load(), id).
				WithHint("list only managers of one cluster")
		}
	}
	return nil
}

// reportStale calls Options.OnStale if the header or the trailer of a reply asks for that.
func (c *Client) reportStale(md metadata.MD) {
	if c.opts.OnStale != nil && len(md.Get(wire.Stale)) > 0 {
		c.opts.OnStale()
	}
}

func (c *Client) sawRevision(revision uint64) { raise(&c.seen, revision) }

func raise(highest *atomic.Uint64, to uint64) {
	for {
		old := highest.Load()
		if to <= old || highest.CompareAndSwap(old, to) {
			return
		}
	}
}

// expecting returns a context with which managers of another cluster, or from before a restore, refuse a call.
//
// more has the keys and values of other headers. They are added in the same step, since each step copies the earlier ones.
func (c *Client) expecting(ctx context.Context, more ...string) context.Context {
	headers := append(make([]string, 0, 8), more...)
	if id := c.cluster.Load(); id != nil {
		headers = append(headers, wire.Cluster, *id)
	}
	if seen := c.incarnation.Load(); seen > 1 { // none is before the first
		headers = append(headers, wire.Incarnation, strconv.FormatUint(seen, 10))
	}
	return metadata.AppendToOutgoingContext(ctx, headers...)
}

// prefer makes e the endpoint that calls try first.
func (c *Client) prefer(e *endpoint) { c.preferred.Store(int64(e.position)) }

// avoid makes calls try the endpoint after e first. A manager that hangs keeps its connection for 15 seconds, and they would all wait
// there.
func (c *Client) avoid(e *endpoint) {
	c.preferred.CompareAndSwap(int64(e.position), int64((e.position+1)%len(c.endpoints)))
}
