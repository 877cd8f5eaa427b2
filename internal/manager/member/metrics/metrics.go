// Package metrics shows Prometheus what a manager does, and whether it works.
//
//	m := metrics.New()
//	... // pass m.Committed, m.Handled and m.Started to those who call them
//	m.Watch(metrics.Sources{Store: store, Node: node, ...})
//	http.Serve(listener, m.Handler())
//
// Metrics that SwarmKit's managers have, too, have the same names, so that dashboards for Docker's swarm show them.
package metrics

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/common/expfmt"
	"google.golang.org/grpc/status"

	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// Sources are what the metrics and the checks are read from.
type Sources struct {
	Store interface {
		Root() store.ReadTx
		Status() store.Status
		Writer() uint64
	}
	Node interface {
		Status(ctx context.Context) (raft.Status, error)
		Log() storage.Metrics
	}
	Watches     func() (streams, watchers int64)
	StateDir    string
	ClusterID   string
	Certificate func() ca.Period // in which this manager's certificate is valid
	LastBackup  func() time.Time // when this manager made its last good backup; nil if it makes none
	BackupError func() string    // why its backups fail, or ""; nil if it makes none
	Clock       func() time.Time
	ClockState  func() *holdfast.ClockState // may be nil
	Space       func() raft.Space           // may be nil
	Users       func() []UserCertificate    // one for each user; may be nil
}

// UserCertificate is a client certificate that is in use.
type UserCertificate struct {
	User   string
	Life   ca.Period
	UsedAt time.Time
}

// Metrics collects what happens, and reads the rest when it is asked.
type Metrics struct {
	registry    *prometheus.Registry
	handled     *prometheus.HistogramVec
	streams     *prometheus.GaugeVec
	ended       *prometheus.CounterVec
	bounds      *prometheus.CounterVec
	writes      prometheus.Histogram
	waited      prometheus.Histogram
	locked      prometheus.Histogram
	snapshots   prometheus.Histogram
	replication prometheus.Histogram
	started     prometheus.Histogram
	unfed       prometheus.Gauge
	feed        *prometheus.CounterVec
	relays      prometheus.Gauge
	carried     *prometheus.CounterVec
	checks      checks
}

// New returns metrics that count from now on.
func New() *Metrics {
	seconds := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: name, Help: help, Buckets: buckets})
	}
	short, long := prometheus.ExponentialBuckets(0.0005, 2, 15), prometheus.ExponentialBuckets(0.1, 2, 14)
	tiny := prometheus.ExponentialBuckets(0.00001, 3, 14)
	m := &Metrics{
		registry: prometheus.NewRegistry(),
		handled: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "holdfast_request_duration_seconds", Help: "Duration of requests to this manager, excluding streams.",
			Buckets: prometheus.DefBuckets,
		}, []string{"method", "code"}),
		streams: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "holdfast_streams", Help: "Number of streams that are open."}, []string{"method"}),
		ended: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "holdfast_streams_ended_total", Help: "Number of streams that have ended.",
		}, []string{"method", "code"}),
		bounds: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "holdfast_bound_reached_total",
			Help: "Number of times that an operation was refused or delayed because a limit was reached.",
		}, []string{"bound"}),
		unfed: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "holdfast_manager_engines_unfed",
			Help: "Number of manager engines that do not accept the leader's feed. Reported only by the leader.",
		}),
		feed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "holdfast_manager_engine_feed_bytes_total", Help: "Bytes that were sent to manager engines, as entries or as snapshots.",
		}, []string{"form"}),
		relays: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "holdfast_relays", Help: "Number of nodes on which this manager runs a relay for exec, cp, top and stats.",
		}),
		carried: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "holdfast_container_stream_bytes_total", Help: "Bytes of input and output of exec, cp, top and stats.",
		}, []string{"direction"}),
		waited: seconds("holdfast_write_wait_seconds", "How long writes waited before they were processed.", tiny),
		locked: seconds("swarm_store_memory_store_lock_duration_seconds", "How long writes held the write lock.", tiny),
		snapshots: seconds("swarm_raft_snapshot_latency_seconds",
			"How long it took to write snapshots, including the pauses that throttle disk usage.",
			prometheus.ExponentialBuckets(0.01, 2, 15)),
		writes:      seconds("swarm_store_write_tx_latency_seconds", "How long writes took, from the call until they were committed and applied.", short),
		replication: seconds("swarm_raft_transaction_latency_seconds", "How long it took to replicate writes through Raft.", short),
		started:     seconds("swarm_dispatcher_scheduling_delay_seconds", "How long it took from the creation of a task until it ran.", long),
	}
	m.registry.MustRegister(
		m.handled, m.streams, m.ended, m.bounds, m.writes, m.waited, m.locked, m.replication, m.snapshots, m.started, m.unfed, m.feed,
		m.relays, m.carried, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	m.Fed("entry", 0)
	m.Fed("snapshot", 0)
	m.Carried("input", 0)
	m.Carried("output", 0)
	return m
}

// Committed records how long a write took.
func (m *Metrics) Committed(s store.Stages) {
	m.writes.Observe((s.Wait + s.Run + s.Replicate).Seconds())
	m.waited.Observe(s.Wait.Seconds())
	m.locked.Observe(s.Run.Seconds())
	m.replication.Observe(s.Replicate.Seconds())
}

// Saving records how long a snapshot takes: from now until saved is called.
func (m *Metrics) Saving() (saved func()) {
	timer := prometheus.NewTimer(m.snapshots)
	return func() { timer.ObserveDuration() }
}

// Bound is a limit of a manager.
type Bound string

// The bounds that are counted.
const (
	PendingWrites Bound = "pending_writes"
	RequestSize   Bound = "request_size"
	RequestMemory Bound = "request_memory"
	Watchers      Bound = "watchers"
	Anonymous     Bound = "anonymous"
	DockerStreams Bound = "docker_streams"
	EngineFeed    Bound = "engine_feed"

	ContainerStreams Bound = "container_streams"
	Relays           Bound = "relays"
	HTTPRequests     Bound = "http_requests"
)

// Relays records the number of relays that this manager runs.
func (m *Metrics) Relays(n int) { m.relays.Set(float64(n)) }

// Carried records bytes that were exchanged with a container. direction is "input" or "output".
func (m *Metrics) Carried(direction string, bytes int) {
	m.carried.WithLabelValues(direction).Add(float64(bytes))
}

// Feeding returns the function that records whether one manager engine takes its feed. Call it with true when that needs none any more.
func (m *Metrics) Feeding() (takes func(bool)) {
	m.unfed.Inc()
	took := false
	return func(ok bool) {
		if ok && !took {
			m.unfed.Dec()
		} else if took && !ok {
			m.unfed.Inc()
		}
		took = ok
	}
}

// Fed records bytes that were sent to a manager engine. form is "entry" or "snapshot".
func (m *Metrics) Fed(form string, bytes int) { m.feed.WithLabelValues(form).Add(float64(bytes)) }

// Counter returns the function to call whenever a bound is reached. The count shows as 0 until then, so that Prometheus sees the first increase.
func (m *Metrics) Counter(b Bound) (reached func()) { return m.bounds.WithLabelValues(string(b)).Inc }

// Streaming records a stream, which is open until ended is called.
func (m *Metrics) Streaming(method string) (ended func(error)) {
	open := m.streams.WithLabelValues(method)
	open.Inc()
	return func(err error) {
		open.Dec()
		m.ended.WithLabelValues(method, status.Code(err).String()).Inc()
	}
}

// Handled records a request.
func (m *Metrics) Handled(method string, err error, took time.Duration) {
	m.handled.WithLabelValues(method, status.Code(err).String()).Observe(took.Seconds())
}

// Started records that a task runs, some time after it was created.
func (m *Metrics) Started(after time.Duration) { m.started.Observe(after.Seconds()) }

// Watch begins to show the sources. Call it once.
func (m *Metrics) Watch(s Sources) {
	m.registry.MustRegister(newCollector(s))
	m.checks.watch(s)
}

// Handler serves /metrics, /livez and /readyz.
func (m *Metrics) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{Registry: m.registry}))
	mux.HandleFunc("GET /livez", m.checks.live)
	mux.HandleFunc("GET /readyz", m.checks.ready)
	return mux
}

// WriteMetrics writes what /metrics shows. If some metrics cannot be read, it writes the others and returns the error.
func (m *Metrics) WriteMetrics(w io.Writer) error {
	all, missing := m.registry.Gather()
	for _, f := range all {
		if _, err := expfmt.MetricFamilyToText(w, f); err != nil {
			return err
		}
	}
	return missing
}

// WriteChecks writes what /readyz?verbose shows.
func (m *Metrics) WriteChecks(ctx context.Context, w io.Writer) error {
	text, _ := describe(m.checks.all(ctx), true)
	_, err := io.WriteString(w, text)
	return err
}
