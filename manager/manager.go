package manager

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"

	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/connection"
	"holdfast/internal/id"
	"holdfast/internal/version"
	"holdfast/manager/call"
	"holdfast/manager/dispatcher"
	"holdfast/manager/follow"
	"holdfast/manager/follow/member"
	"holdfast/manager/gossip"
	"holdfast/manager/logs"
	"holdfast/manager/metrics"
	"holdfast/manager/proxy"
	"holdfast/manager/socket"
	"holdfast/manager/stackapi"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/transport"
	"holdfast/manager/state/store"
	"holdfast/manager/support"
)

// handoverTimeout limits how long a stopping leader tries to hand leadership over and to finish its calls.
const handoverTimeout = 3 * time.Second

// Manager is one manager of a cluster. Open returns it, and Run runs it once.
type Manager struct {
	cfg    Config
	dir    *stateDir
	nodeID string
	keys   *ca.Keychain
	vault  *vault

	control    listener
	remote     listener
	inner      socket.Inner           // for the calls of Docker's API
	running    atomic.Bool            // Open has returned, and Run serves
	advertised atomic.Pointer[string] // see addr
	moved      chan struct{}          // has a value if that has changed
	servers    []*grpc.Server
	calls      call.Drain

	starting *startupServer // answers from Open until Run serves, and is nil otherwise

	node       *raft.Node
	store      *store.MemoryStore
	writes     *follow.Store                 // the same store, for the services
	swarm      atomic.Pointer[member.Member] // nil while this manager is in no Docker swarm
	transport  *transport.Transport
	proxy      *proxy.Proxy
	workers    *dispatcher.Leader
	dispatcher *dispatcher.Server
	stacks     *stackapi.Server
	broker     *logs.Broker
	logs       *logs.Server
	gossip     *gossip.Gossip // nil if this manager takes no part
	hashes     hashComparison
	audited    auditLog
	health     healthServer
	metrics    *metrics.Metrics
	support    *support.Server
	log        *support.Log // the handler of cfg.Logger
	stopDocker func() error // stops Docker's API; may be nil
	stopHTTP   func() error // stops the server of the metrics; may be nil
}

// Open locks the state folder, listens, joins a cluster if the folder is empty, and loads the state. Until Run is
// called, calls fail because this manager is starting. If Open fails, it releases everything.
func Open(ctx context.Context, cfg Config) (_ *Manager, err error) {
	if err := cfg.check(); err != nil {
		return nil, err
	}
	log := support.NewLog(cfg.Logger.Handler())
	cfg.Logger = slog.New(log)
	m := &Manager{cfg: cfg, log: log, health: newHealthServer(), metrics: metrics.New(), moved: make(chan struct{}, 1), inner: socket.ListenInner()}
	if cfg.AuditLog != nil {
		m.audited.log = slog.New(slog.NewJSONHandler(auditWriter{cfg.AuditLog, cfg.Logger}, nil))
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, m.close())
		}
	}()
	if m.dir, err = openStateDir(cfg.StateDir); err != nil {
		return nil, err
	}
	if err := m.loadCertificate(); err != nil {
		return nil, err
	}
	if err := m.listen(); err != nil {
		return nil, err
	}
	if err := m.serveMetrics(); err != nil {
		return nil, err
	}
	hasLog, err := m.dir.hasLog(cfg.Join != "")
	if err != nil {
		return nil, err
	}
	if err := m.checkCluster(ctx, hasLog); err != nil {
		return nil, err
	}
	if m.nodeID, err = m.dir.nodeID(); err != nil {
		return nil, err
	}
	if hasLog {
		if m.vault, err = openVault(m.dir.keys()); err != nil {
			return nil, err
		}
	}
	if m.starting, err = newStartupServer(m.nodeID, m.clusterID(), m.vault, m.control, m.remote); err != nil {
		return nil, err
	}
	if err := m.serveDocker(); err != nil {
		return nil, err
	}
	if hasLog {
		err = m.unlock(ctx)
	} else {
		err = m.join(ctx)
	}
	if err != nil {
		return nil, err
	}
	m.node, err = raft.Open(raft.Config{
		Dir: m.dir.raft(m.vault.keys), Logger: cfg.Logger, Build: m.build, Settings: m.settings,
		CheckEntry: store.CheckEntry, CheckSnapshot: store.CheckSnapshot, Saving: m.metrics.Saving,
	})
	if err != nil {
		return nil, err
	}
	m.transport.Attach(m.node)
	if _, err := os.Stat(SwarmDir(cfg.StateDir)); err == nil { // the log there needs data keys, too
		return m, nil
	}
	return m, m.vault.prune()
}

// checkCluster refuses a folder without a log if there is no cluster to join, since a new manager looks the same as
// one whose disk is not mounted. It also refuses to join another cluster than the folder's.
func (m *Manager) checkCluster(ctx context.Context, hasLog bool) error {
	if !hasLog && m.cfg.Join == "" {
		return errkind.Field("--state-dir", "%s holds no manager's state", m.cfg.StateDir).
			WithHint("if this manager has run before, check that its disk is mounted. "+
				"Create a new cluster with: managerd init --state-dir %s, or join one with --join-addr and --join-token", m.cfg.StateDir)
	}
	if !hasLog && m.cfg.Token == "" {
		return errkind.Field("--join-token", "is required to join a cluster").
			WithHint("get it on a manager with: ctl cluster token manager -q")
	}
	if !hasLog || m.cfg.Token == "" || m.cfg.Join == "" {
		return nil
	}
	b, err := m.dir.certificate()
	if err != nil || ca.CheckRoot(m.cfg.Token, b.Roots) == nil {
		return err
	}
	// The token may be older than the cluster's present root. It is another cluster's if the manager there has its root.
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	if root, err := askForRoot(ctx, m.cfg.Join); err != nil || ca.CheckRoot(m.cfg.Token, root) != nil {
		return nil //nolint:nilerr // the manager there need not run: this one is no new member
	}
	return errkind.Field("--join-token", "is of another cluster than the state folder %s, which belongs to cluster %s", m.cfg.StateDir, m.clusterID()).
		WithHint("to continue in that cluster, start without --join-addr and --join-token; to join another one, use another state folder")
}

// clusterID returns the ID of the cluster that this manager's log belongs to. It returns "" if there is no log, or if
// it cannot be read, which raft.Open reports.
func (m *Manager) clusterID() string {
	ident, err := storage.ReadIdentity(m.dir.raft(nil))
	if err != nil {
		return ""
	}
	return ident.ClusterID
}

// build makes the store and the transport for the identity that the log holds.
func (m *Manager) build(n *raft.Node, ident storage.Identity) (state.Machine, raft.Transport, error) {
	if ident.NodeID != m.nodeID {
		return nil, nil, errkind.Field("--state-dir", "%s holds the log of node %s, but the ID of node %s",
			m.cfg.StateDir, ident.NodeID, m.nodeID).WithHint("restore the log and the ID of the same node")
	}
	var err error
	m.store, err = store.New(store.Options{
		ClusterID: ident.ClusterID, Proposer: n, Clock: m.cfg.clock, NewID: id.NewSequence(m.cfg.clock).New, NewTxnID: transactionID,
		MaxPending: m.cfg.MaxPending, Committed: m.metrics.Committed, Full: m.metrics.Counter(metrics.PendingWrites),
	})
	if err != nil {
		return nil, nil, err
	}
	m.writes = &follow.Store{MemoryStore: m.store, ClusterID: ident.ClusterID, Leader: m.swarmLeader}
	m.transport = transport.New(transport.Config{
		ClusterID: ident.ClusterID, NodeID: ident.NodeID, RaftID: ident.RaftID, Addr: m.addr(),
		Process: randomUint64(), Dial: m.dial, Refuses: connection.Refuses, Logger: m.cfg.Logger,
		Position: m.position,
		Format:   store.Format, CheckFormat: store.CheckFormat, Version: version.Read().Version,
		IsRemoved: m.isRemoved,
	})
	return m.store, m.transport, nil
}

func (m *Manager) isRemoved(raftID uint64) bool {
	for _, gone := range m.store.Applied().Removed {
		if gone == raftID {
			return true
		}
	}
	return false
}

// settings returns the cluster's raft settings, or none before the cluster object is known.
func (m *Manager) settings() raft.Settings {
	c := store.Clusters.Get(m.store.Root(), m.node.Identity().ClusterID)
	if c == nil {
		return raft.Settings{}
	}
	return raft.Settings{
		SnapshotInterval: c.Spec.Raft.SnapshotInterval,
		KeepEntries:      c.Spec.Raft.LogEntriesForSlowFollowers,
	}
}

// Run serves until ctx ends. Then it hands leadership over, lets the calls in progress finish, and stops. It returns
// an error if the manager cannot continue: raft.ErrRemoved, a fault of the disk or the store, or a failed listener.
func (m *Manager) Run(ctx context.Context) error {
	m.proxy, m.support = m.newProxy(), m.newSupport()
	err := m.newDispatchers()
	if err == nil {
		err = m.serve()
	}
	if err == nil {
		err = m.starting.stop()
		m.starting = nil
	}
	if err != nil {
		return errors.Join(err, m.close())
	}
	group, groupCtx := errgroup.WithContext(ctx)
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx))
	defer stopNode()
	var raftErr error
	group.Go(func() error {
		if raftErr = m.node.Run(nodeCtx); raftErr == nil && groupCtx.Err() == nil {
			raftErr = errors.New("raft stopped unexpectedly")
		}
		return raftErr
	})
	group.Go(func() error { return m.dispatcher.Run(groupCtx) })
	if m.gossip != nil {
		group.Go(func() error { return m.gossip.Run(groupCtx) })
	}
	group.Go(func() error { return m.serveUntil(groupCtx, m.servers[0], m.control) })
	group.Go(func() error { return m.serveUntil(groupCtx, m.servers[1], m.remote) })
	group.Go(func() error { return m.serveUntil(groupCtx, m.servers[0], m.inner) })
	m.running.Store(true)
	group.Go(func() error { return m.ready(groupCtx) })
	group.Go(func() error { return m.announce(groupCtx) })
	group.Go(func() error { return m.locate(groupCtx) })
	group.Go(func() error { return m.metrics.Guard(groupCtx, m.stepDown) })
	group.Go(func() error { return m.monitor(groupCtx) })
	group.Go(func() error { return m.support.Trace(groupCtx) })
	group.Go(func() error { return m.keepCertificate(groupCtx) })
	group.Go(func() error { return m.followAuthority(groupCtx) })
	group.Go(func() error { return m.keepLocked(groupCtx) })
	group.Go(func() error { return m.lead(groupCtx) })
	group.Go(func() error { return m.compareHashes(groupCtx) })
	group.Go(func() error { return m.follow(groupCtx) })
	group.Go(func() error { return m.makeBackups(groupCtx) })
	group.Go(func() error {
		<-groupCtx.Done()
		m.stop()
		stopNode()
		return nil
	})
	if err = group.Wait(); raftErr != nil { // others may have noticed first that raft has stopped, and do not know why
		err = raftErr
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, m.close())
}

// stop hands leadership over, and lets the calls in progress finish.
func (m *Manager) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), handoverTimeout)
	defer cancel()
	if m.node.Leading() && len(m.store.Applied().Peers) > 1 {
		if err := m.node.Transfer(ctx); err != nil {
			m.cfg.Logger.Warn("could not hand leadership over", "err", err)
		}
	}
	m.stopServers(ctx)
	m.transport.Stop()
}

// close releases what Open and Run have acquired.
func (m *Manager) close() error {
	var errs []error
	if m.stopDocker != nil {
		errs = append(errs, m.stopDocker())
	}
	if m.starting != nil {
		errs = append(errs, m.starting.stop())
	}
	for _, s := range m.servers {
		s.Stop()
	}
	if m.stopHTTP != nil {
		errs = append(errs, m.stopHTTP())
	}
	if m.proxy != nil {
		errs = append(errs, m.proxy.Close())
	}
	if m.transport != nil {
		m.transport.Stop()
	}
	if m.store != nil {
		errs = append(errs, m.store.Close())
	}
	for _, l := range []listener{m.control, m.remote} {
		if l.Listener != nil {
			if err := l.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
				errs = append(errs, err)
			}
		}
	}
	if m.dir != nil {
		errs = append(errs, m.dir.close())
	}
	return errors.Join(errs...)
}

// readyRetry is the pause between checks for a leader.
const readyRetry = 200 * time.Millisecond

// ready calls Config.Ready once this manager is a voter, there is a leader, and all that was committed by then is
// applied here. It has no time limit: without a quorum, a manager waits for the others.
func (m *Manager) ready(ctx context.Context) error {
	ident := m.node.Identity()
	err := m.waitForVote(ctx)
	for err == nil {
		if err = m.node.ReadIndex(ctx); err == nil {
			break
		}
		if ctx.Err() == nil && errkind.Is(err, errkind.NoLeader) {
			err = nil
		}
		select {
		case <-ctx.Done():
		case <-time.After(readyRetry):
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil
	case err != nil:
		return fmt.Errorf("waiting for a leader: %w", err)
	}
	m.cfg.Ready(Ready{NodeID: ident.NodeID, Control: m.cfg.Control, Remote: m.addr()})
	return nil
}

// Counters are counters for benchmarks.
type Counters struct {
	Log   storage.Metrics
	Store store.Status
}

// Counters returns the current counters.
func (m *Manager) Counters() Counters {
	return Counters{Log: m.node.LogMetrics(), Store: m.store.Status()}
}

// leaderAddr returns the leader's address, or "" if it is unknown.
func (m *Manager) leaderAddr() string {
	leader := m.node.Leader()
	if leader == m.node.Identity().RaftID {
		return m.addr()
	}
	return m.transport.Addr(leader)
}

func randomUint64() uint64 { return binary.BigEndian.Uint64(randomBytes(8)) }

func transactionID() []byte { return randomBytes(16) }

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b)
	return b
}
