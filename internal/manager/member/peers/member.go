// Package peers makes a manager a member of its cluster: it joins, opens the raft node and the store, and watches the other members.
package peers

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/host/version"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/member/clocks"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/manager/member/rawio"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/proxy"
	"holdfast/internal/manager/upgrade"
	"holdfast/internal/model/id"
	"holdfast/internal/wire/connection"
	"holdfast/manager/backup"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/raft/transport"
	"holdfast/manager/state/store"
)

// CallTimeout limits a short call to another manager.
const CallTimeout = 3 * time.Second

// silence is the time after which a peer counts as down. Peers report once a second at least.
const silence = 2 * time.Second

// Self is what a manager knows of itself before it is a member.
type Self struct {
	NodeID, Hostname string
	JoinAddr         string // of a member; may be empty
	Replace          string // hostname or node ID of a lost manager
	Keys             *ca.Keychain
	Logger           *slog.Logger
	Clock            func() time.Time
	Backups          *backup.Schedule // may be nil

	addr atomic.Pointer[string]
}

// Addr returns where the other managers reach this one.
func (s *Self) Addr() string { return *s.addr.Load() }

// SetAddr sets that address. It must be called before the other methods.
func (s *Self) SetAddr(addr string) { s.addr.Store(&addr) }

// Hello asks the manager at an address who it is.
func (s *Self) Hello(ctx context.Context, addr string) (*holdfast.HelloResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	return connection.Call[holdfast.HelloResponse](ctx, addr, s.Keys.Client(), holdfast.Raft_Hello_FullMethodName, &holdfast.HelloRequest{})
}

func (s *Self) dial(addr string) (*grpc.ClientConn, error) {
	return connection.New(addr, rawio.Client(s.Keys.Client()), time.Second, connection.StaticWindows()...)
}

// Member is a manager with its raft node and its store.
type Member struct {
	*Self
	ClusterID string
	RaftID    uint64
	Node      *raft.Node
	Store     *store.MemoryStore
	Transport *transport.Transport
	Proxy     *proxy.Proxy // to the leader
	Health    Health
	Clocks    *clocks.Watch

	// KeepsLeadership is that of upgrade.Task.
	KeepsLeadership atomic.Bool

	dir    string        // of the log
	moved  chan struct{} // has a value if the address has changed
	hashes hashComparison
	users  certificates.InUse

	unlockedVersion atomic.Uint64 // see holdfast.Upkeep

	confirmed atomic.Pointer[func(nodeID string) time.Time]
}

// SetConfirmed supplies store.Options.Confirmed. The part of a manager that hears the engines is created after its store.
func (m *Member) SetConfirmed(confirmed func(nodeID string) time.Time) { m.confirmed.Store(&confirmed) }

func (m *Member) confirmedUntil(nodeID string) time.Time {
	if confirmed := m.confirmed.Load(); confirmed != nil {
		return (*confirmed)(nodeID)
	}
	return time.Time{}
}

// Open loads the log in a state directory. The caller runs the node.
func Open(self *Self, dir storage.Dir, maxPending int, counts *metrics.Metrics) (*Member, error) {
	m := &Member{Self: self, Health: newHealthServer(), Clocks: clocks.NewWatch(self.Clock), dir: dir.Path, moved: make(chan struct{}, 1)}
	build := func(n *raft.Node, ident storage.Identity) (_ state.Machine, _ raft.Transport, err error) {
		if ident.NodeID != m.NodeID {
			return nil, nil, errkind.Field("--state-dir", "%s holds the log of node %s, but the ID of node %s",
				filepath.Dir(dir.Path), ident.NodeID, m.NodeID).WithHint("restore the log and the ID of the same node")
		}
		m.ClusterID, m.RaftID, m.Transport = ident.ClusterID, ident.RaftID, m.newTransport(ident)
		m.Store, err = store.New(store.Options{
			ClusterID: ident.ClusterID, Proposer: n, Clock: m.Clock, NewID: id.NewSequence(m.Clock).New, NewTxnID: id.NewTransaction,
			Distrusts: m.Clocks.Distrusts, MaxPending: maxPending, Committed: counts.Committed, Full: counts.Counter(metrics.PendingWrites),
			Admit: AdmitUnlessHandedBack, AdmitRequest: m.admitRequest, Confirmed: m.confirmedUntil,
		})
		return m.Store, m.Transport, err
	}
	var err error
	if m.Node, err = raft.Open(raft.Config{
		Dir: dir, Logger: m.Logger, Build: build, Settings: m.settings,
		CheckEntry: store.CheckEntry, CheckSnapshot: store.CheckSnapshot, Saving: counts.Saving,
		Disk: diskOf(dir.Path), SpaceChanged: func() { m.Transport.ReportSoon() },
		ClusterVersion: func() uint64 { return m.Store.LastChanged(holdfast.Kind_KIND_CLUSTER, holdfast.Kind_KIND_NODE) },
	}); err != nil {
		return nil, errors.Join(err, m.Close())
	}
	m.Transport.Attach(m.Node)
	m.Proxy = m.newProxy()
	return m, nil
}

// admitRequest is the value for store.Options.AdmitRequest.
func (m *Member) admitRequest(r state.Request, changes []state.Change) error {
	if m.Store.ClusterFormat() < store.Format { // this spares each write of an upgraded cluster a lookup
		if err := upgrade.Admit(store.ClusterOf(m.Store.Root()), r, changes, !m.KeepsLeadership.Load()); err != nil {
			return err
		}
	}
	return m.admitWrite(r, changes)
}

// Close releases the connections and the store.
func (m *Member) Close() (err error) {
	if m.Proxy != nil {
		err = m.Proxy.Close()
	}
	if m.Transport != nil {
		m.Transport.Stop()
	}
	if m.Store != nil {
		err = errors.Join(err, m.Store.Close())
	}
	return err
}

func (m *Member) newTransport(ident storage.Identity) *transport.Transport {
	return transport.New(transport.Config{
		ClusterID: ident.ClusterID, NodeID: ident.NodeID, RaftID: ident.RaftID, Addr: m.Addr(),
		Process: id.NewNumber(), Dial: m.dial, Refuses: connection.Refuses, Logger: m.Logger, Position: m.position, Upkeep: m.upkeep,
		Format: store.Format, CheckFormat: store.CheckFormat, Version: version.Read().Version,
		IsRemoved: func(raftID uint64) bool { return slices.Contains(m.Store.Applied().Removed, raftID) },
	})
}

// settings returns the cluster's raft settings, or none before the cluster object is known.
func (m *Member) settings() raft.Settings {
	spec := store.Clusters.Get(m.Store.Root(), m.ClusterID).GetSpec().Raft
	return raft.Settings{SnapshotInterval: spec.SnapshotInterval, KeepEntries: spec.LogEntriesForSlowFollowers}
}

// Cluster returns the cluster object. It returns nil while the state lacks it, and while the log is replayed after a start:
// until then the state is an old one, with an authority and keys that may have been replaced.
func (m *Member) Cluster() *api.Cluster {
	if !m.Node.Replayed() {
		return nil
	}
	return store.Clusters.Get(m.Store.Root(), m.ClusterID)
}

// Loaded reports whether Cluster returns the object.
func (m *Member) Loaded() bool { return m.Cluster() != nil }

// HasLeader reports whether this manager knows a leader, and keeps up with it.
func (m *Member) HasLeader() bool { return m.Node.Leader() != 0 && !m.Node.Behind() }

// Reader returns the reader of states as fresh as a caller asks for.
func (m *Member) Reader() call.Reader { return call.Reader{Node: m.Node, Store: m.Store} }

// Peers returns the addresses of the other managers.
func (m *Member) Peers() (all []string) {
	for _, p := range m.Store.Applied().Peers {
		if p.RaftID != m.RaftID {
			all = append(all, m.Transport.Addr(p.RaftID))
		}
	}
	return all
}

// SilentPeers returns the addresses of the other managers that were not heard from for some time.
func (m *Member) SilentPeers() (all []string) {
	for _, p := range m.Store.Applied().Peers {
		if h, _ := m.Transport.Heard(p.RaftID); p.RaftID != m.RaftID && time.Since(h.At) > silence {
			all = append(all, cmp.Or(m.Transport.Addr(p.RaftID), p.Addr))
		}
	}
	return all
}

// RevisionOf returns the last revision that a peer has reported.
func (m *Member) RevisionOf(raftID uint64) uint64 {
	h, _ := m.Transport.Heard(raftID)
	return h.Revision
}

// FormatOf returns the newest format that a peer can read, or 0 if it has not reported one yet.
func (m *Member) FormatOf(raftID uint64) uint32 {
	h, _ := m.Transport.Heard(raftID)
	return h.Reads
}

// VersionOf returns the version of a member's build, or "" if the member has not reported it.
func (m *Member) VersionOf(raftID uint64) string {
	if raftID == m.RaftID {
		return version.Read().Version
	}
	h, _ := m.Transport.Heard(raftID)
	return h.Version
}
