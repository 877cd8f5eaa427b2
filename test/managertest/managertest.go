// Package managertest runs a manager's services and controllers without sockets, files or raft, so that they work in a bubble of
// testing/synctest. It is for Holdfast's own tests of ctl, which cannot import the manager's internal packages,
// and it may change at any time.
//
//	m := managertest.New(t, "node1")
//	c, err := client.New(client.Options{Endpoints: []string{"unix:///m"}, Dial: m.Dial})
package managertest

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/test/bufconn"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/engines/dispatcher"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/orchestrator"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// ClusterID is the ID of the cluster.
const ClusterID = "cluster"

// Manager is a cluster of one manager. Its methods may be called concurrently, except Start, Stop, Elect and Upgrade.
type Manager struct {
	// Ahead is how far the manager's clock is ahead, and Latency how long each call takes to arrive. Both are in nanoseconds.
	Ahead, Latency atomic.Int64

	t       testing.TB
	options Options
	store   *store.MemoryStore
	files   *descriptors.Files
	logger  *slog.Logger
	metrics *metrics.Metrics
	user    *os.File // a real socket, by which the servers identify the local user

	process atomic.Pointer[process] // nil while the manager is stopped
}

// process is what runs between Start and Stop.
type process struct {
	ctx             context.Context //nolint:containedctx // it ends with the process
	stop            context.CancelFunc
	running         sync.WaitGroup
	control, docker *bufconn.Listener
	stacks          *stackapi.Server
	dispatcher      *dispatcher.Server
	workers         atomic.Pointer[dispatcher.Leader]
	resign          func()
}

// New founds a cluster with some engines that have joined, and starts its manager. The manager stops when the test ends.
func New(t testing.TB, engines ...string) *Manager {
	t.Helper()
	return NewWith(t, Options{Engines: engines})
}

// Options describes a cluster.
type Options struct {
	Engines []string // their hostnames

	// Managers has the hostnames of the members, the leader first. Only their records exist. The default is one, with the name "manager".
	Managers []string
	// Lifelike gives objects IDs of the usual form, engines a version and a platform, one-off commands a supervisor, and the user the name
	// root. Otherwise, the ID of a node is its hostname.
	Lifelike bool
	// Register may add services, such as those that a manager passes on to engines.
	Register func(grpc.ServiceRegistrar)
}

// engineID returns the ID of the node of an engine.
func (o Options) engineID(hostname string) string {
	if o.Lifelike {
		return id.Scatter(hostname)
	}
	return hostname
}

// NewWith is like New, with all options.
func NewWith(t testing.TB, o Options) *Manager {
	t.Helper()
	m := &Manager{t: t, options: o, metrics: metrics.New()}
	m.logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	storeOptions := store.Options{ClusterID: ClusterID, Clock: m.now, Confirmed: m.confirmed}
	if o.Lifelike {
		storeOptions.NewID = repeatableIDs(m.now)
	}

	m.store = storetest.NewLeader(t, "m", storeOptions).Auto(true).Store
	_, err := m.store.Update(t.Context(), func(tx *store.Tx) error { return found(tx, o) })
	m.check(err)
	m.files, err = descriptors.New()
	m.check(err)
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	m.check(err)
	m.user = os.NewFile(uintptr(pair[0]), "user") //nolint:gosec // a file descriptor
	m.metrics.Watch(metrics.Sources{
		Store: m.store, Node: leading{}, ClusterID: ClusterID, Clock: m.now, StateDir: os.TempDir(),
		Watches: func() (int64, int64) { return 0, 0 }, Certificate: func() ca.Period { return ca.Period{} },
	})
	t.Cleanup(func() {
		m.Stop()
		m.check(errors.Join(m.user.Close(), unix.Close(pair[1])))
	})
	m.Start()
	return m
}

// repeatableIDs returns a source of IDs that begin with the time, as those of a real manager do, but are the same in each run.
func repeatableIDs(clock func() time.Time) func() string {
	const timeDigits = 10
	sequence := id.NewSequence(clock)
	return func() string {
		start := sequence.New()[:timeDigits]
		return start + id.Scatter(start)[timeDigits:]
	}
}

func found(tx *store.Tx, o Options) error {
	spec := rules.DefaultClusterSpec()
	spec.Controllers = true
	_, err := store.Clusters.Create(tx, &api.Cluster{ID: ClusterID, Format: store.Format, Spec: spec})

	nodes := managerNodes(o)
	for _, name := range o.Engines {
		nodes = append(nodes, &api.Node{ID: o.engineID(name), Spec: api.NodeSpec{Membership: api.NodeSpec_ACCEPTED}})
	}
	for _, n := range nodes {
		if err == nil {
			_, err = store.Nodes.Create(tx, n)
		}
	}
	return err
}

func (m *Manager) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *Manager) now() time.Time { return time.Now().Add(time.Duration(m.Ahead.Load())) }

func (m *Manager) confirmed(nodeID string) time.Time {
	if p := m.process.Load(); p != nil && p.workers.Load() != nil {
		return p.workers.Load().Confirmed(nodeID)
	}
	return time.Time{}
}

// Start starts the manager, unless it runs. Only the store is left from before.
func (m *Manager) Start() {
	if m.process.Load() != nil {
		return
	}
	const buffer = 16 << 10
	p := &process{control: bufconn.Listen(buffer), docker: bufconn.Listen(buffer), resign: func() {}}
	p.ctx, p.stop = context.WithCancel(context.Background())
	m.serve(p)
	m.process.Store(p)
	m.Elect()
}

// Stop stops the manager, unless it is stopped. That is an outage of all managers.
func (m *Manager) Stop() {
	if p := m.process.Swap(nil); p != nil {
		p.stop()
		p.resign()
		p.running.Wait()
	}
}

// Elect replaces all that runs on the leader, as an election does. Clients and engines keep their connections.
func (m *Manager) Elect() {
	p := m.process.Load()
	if p == nil {
		return
	}
	p.resign()
	workers := &dispatcher.Leader{Store: m.store, ClusterID: ClusterID, Clock: m.now}
	p.workers.Store(workers)
	tasks := []leader.Task{
		workers,
		&leader.Deletions{Store: m.store},
		&stackapi.Recorder{Store: m.store, Clock: m.now},
		&orchestrator.FutureTimes{Store: m.store, Clock: m.now},
		&orchestrator.Services{Store: m.store, ClusterID: ClusterID, Clock: m.now, Confirmed: workers.Confirmed},
		&orchestrator.Scheduler{Store: m.store, ClusterID: ClusterID, Clock: m.now},
		&orchestrator.Networks{Store: m.store, ClusterID: ClusterID},
		&stackapi.Outcomes{Stacks: p.stacks, Store: m.store, Clock: m.now, Confirmed: workers.Confirmed},
	}
	term, end := context.WithCancel(p.ctx)
	var leading sync.WaitGroup
	leading.Go(func() { leader.Run(term, m.store, m.logger, tasks...) })
	p.resign = func() {
		end()
		leading.Wait()
	}
}

// DropVerdicts leaves the services as a migration of old data does: without verdicts, and with a new leader.
func (m *Manager) DropVerdicts() {
	m.Elect()
	editAll(m, store.Services, func(s *api.Service) { s.Verdict = nil })
}

// DropUndoRecords leaves the releases as a migration of old data does: without records of what they have changed.
//
// A scaling that has taken the place of another keeps its record. Managers that wrote no records kept both releases.
func (m *Manager) DropUndoRecords() {
	editAll(m, store.Releases, func(r *api.Release) {
		if isMerged := r.Undo.GetOnlyScales() && r.Undo.ReturnsTo+1 < r.Number; !isMerged {
			r.Undo = nil
		}
	})
}

func editAll[T kinds.Typed[T]](m *Manager, table *store.Table[T], edit func(T)) {
	_, err := m.store.Update(m.t.Context(), func(tx *store.Tx) error {
		all, err := table.FindAll(tx, store.All())
		for _, o := range all {
			o = o.Copy()
			edit(o)
			if _, err := table.Update(tx, o); err != nil {
				return err
			}
		}
		return err
	})
	m.check(err)
}

// Content returns the data of the secret or config with an ID, and whether it exists. No API returns the data of a secret.
func (m *Manager) Content(id string) (data []byte, found bool) {
	if s := store.Secrets.Get(m.store.Root(), id); s != nil {
		return s.Spec.Data, true
	}
	if c := store.Configs.Get(m.store.Root(), id); c != nil {
		return c.Spec.Data, true
	}
	return nil, false
}

// Revision returns the revision of the store, or 0 while the manager is stopped.
func (m *Manager) Revision() uint64 {
	if m.process.Load() == nil {
		return 0
	}
	return m.store.Root().Revision()
}

// WriteMetrics writes what Prometheus gets.
func (m *Manager) WriteMetrics(w io.Writer) error { return m.metrics.WriteMetrics(w) }

// leading stands in for the raft node of a leader.
type leading struct{}

func (leading) Status(context.Context) (raft.Status, error) { return raft.Status{Leading: true}, nil }

func (leading) Log() storage.Metrics { return storage.Metrics{} }
