package store

import (
	"sync"
	"sync/atomic"
	"time"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/schema"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/labelindex"
	"holdfast/manager/state/store/internal/pipeline"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/requests"
	"holdfast/manager/state/store/internal/tallies"
	"holdfast/manager/state/store/internal/timeleft"
	"holdfast/manager/state/store/internal/usage"
	"holdfast/manager/state/store/internal/versions"
)

// Options configures a store. Fields without a default must be set.
type Options struct {
	ClusterID string
	Proposer  state.Proposer
	Clock     func() time.Time // the leader's clock
	NewID     func() string    // IDs of objects: 25 base-36 characters
	NewTxnID  func() []byte    // IDs of transactions: 16 random bytes
	Wait      state.Wait       // state.Block if nil
	// Distrusts reports whether a time that Clock has just returned may be wrong. Nothing expires by such a time. It may be nil.
	Distrusts func(time.Time) bool
	// Confirmed returns until when the leader knows the stored states of a node's tasks to have been true. It runs under the write lock.
	// If it is nil, these states count as true.
	Confirmed func(nodeID string) time.Time
	// Committed is called with the times that a committed write took. It may be nil.
	Committed func(Stages)
	// Full is called once for each write that arrives while too many are pending. It may be nil.
	Full func()
	// Admit can refuse a transaction that has changed something, before that is proposed. It gets the cluster object as it was before the
	// transaction, or nil. It runs under the write lock, and must not change its arguments. It may be nil.
	Admit func(before *api.Cluster, changes []state.Change) error
	// AdmitRequest is like Admit, for a rule that depends on who asks. It may be nil.
	AdmitRequest func(r state.Request, changes []state.Change) error

	MaxPending      int // uncommitted transactions; default 4096
	MaxPendingBytes int // default 64 MiB
	MaxRequests     int // request IDs that are remembered; default 100,000
	MaxEntryBytes   int // size up to which transactions are packed into one entry; default 1 MiB
	// UnpackedLogBytes is the memory that the newest part of the change log may take; default 2 MiB. The rest is compressed.
	UnpackedLogBytes int

	// The limits of the change log, which hold even if no leader compacts it. They decide which revisions are kept,
	// so they must be the same on all members, and there is no flag for them.
	MaxLog      int // revisions; default 2,000,000
	MaxLogBytes int // bytes of changes; default 512 MiB
}

// defaultMaxRequests is the number of request IDs that a cluster remembers.
const defaultMaxRequests = 100_000

func (o *Options) setDefaults() {
	if o.Admit == nil {
		o.Admit = func(*api.Cluster, []state.Change) error { return nil }
	}
	if o.Wait == nil {
		o.Wait = state.Block
	}
	for _, d := range []struct {
		field *int
		value int
	}{
		{&o.MaxPending, 4096},
		{&o.MaxPendingBytes, 64 << 20},
		{&o.MaxLog, 2_000_000},
		{&o.MaxLogBytes, 512 << 20},
		{&o.MaxRequests, defaultMaxRequests},
		{&o.MaxEntryBytes, 1 << 20},
		{&o.UnpackedLogBytes, 2 << 20},
	} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
}

// Stages are the times that a write took, one after another.
type Stages struct {
	Wait      time.Duration // for room among the pending writes, and for the write lock
	Run       time.Duration // with the lock
	Replicate time.Duration // until it was committed and applied
}

// Result is the outcome of a transaction.
type Result struct {
	Revision uint64
	IDs      []string // of the changed objects, in the order of the changes
	// Replayed is true if the request had been carried out before. The result is that of the first run, and the
	// function did not run again.
	Replayed bool
	// Given is set if a Docker swarm has made the changes in place of this store. Then Replayed is set, too: the objects are those at
	// Revision. Given has the IDs that the swarm gave to new objects, by those that they had in the transaction.
	Given map[string]string
}

// MemoryStore is the replicated object store. See the package comment for which goroutine may call what.
type MemoryStore struct {
	opts  Options
	root  atomic.Pointer[root]
	queue pipeline.Queue

	schemas schema.Cache

	mu      sync.Mutex     // the write lock
	head    *pipeline.Head // valid only while the queue leads in its term; may be nil
	writers uint64         // number of those that have had the lock
	writer  atomic.Uint64  // see Writer
	// late is the highest revision in the IDs of the requests that may have been answered without a record. mu guards it. See MayBeLate.
	late uint64
	// distrusted is the revision of the last transaction that this leader has begun with a time that may be wrong.
	distrusted atomic.Uint64

	checkpoint atomic.Pointer[checkpoint] // the last one that was asked for

	packer changelog.Packer // used by Apply and Restore

	events publisher
}

var _ state.Machine = (*MemoryStore)(nil)

// View calls fn with the state at the last committed revision.
func (s *MemoryStore) View(fn func(ReadTx) error) error { return fn(s.Root()) }

// Root returns a read-only view of the last committed revision.
func (s *MemoryStore) Root() ReadTx { return s.root.Load().read() }

// Writer identifies the write that holds the write lock, or returns 0. If it returns the same for long, that write is stuck.
func (s *MemoryStore) Writer() uint64 { return s.writer.Load() }

// DropDecoded frees the decoded objects of the newest revisions, which the store keeps for watchers and writers. Call it when the store
// is at rest. It changes no result: whoever needs such an object afterwards decodes it again.
func (s *MemoryStore) DropDecoded() { s.root.Load().log.DropDecoded() }

// root is the whole replicated state at one log index. It never changes: Apply publishes a new one through an
// atomic pointer.
type root struct {
	changelog.Position
	db          *memdb.MemDB // the objects
	directories records.Directories
	keys        indexes.Keys
	index       uint64
	term        uint64 // of the entry at index
	incarnation uint64
	format      uint32 // the Cluster object's format
	hash        []byte
	log         changelog.Log
	versions    versions.Set
	usage       usage.Usage
	timesLeft   timeleft.Records
	tallies     *tallies.Cache
	labels      *labelindex.Cache
	requests    requests.Table
	peers       []holdfast.Peer
	removed     []uint64
	followed    uint64 // see Tx.Follow
}

// New returns an empty store. It accepts writes once raft has elected this member.
func New(o Options) (*MemoryStore, error) {
	o.setDefaults()
	db, err := newDB()
	if err != nil {
		return nil, err
	}
	s := &MemoryStore{opts: o}
	s.queue.Init(o.MaxPending, o.MaxPendingBytes, o.MaxEntryBytes)
	s.root.Store(&root{
		db: db, keys: indexes.New(len(tables)), versions: versions.New(), incarnation: 1, format: 1, tallies: &tallies.Cache{},
		labels: &labelindex.Cache{},
	})
	return s, nil
}

// newDB returns an empty database. It is a snapshot, since memdb does not maintain watch channels for writes to a
// snapshot. Nobody uses them here, and they cost time.
func newDB() (*memdb.MemDB, error) {
	schema := &memdb.DBSchema{Tables: map[string]*memdb.TableSchema{}}
	for _, t := range tables {
		schema.Tables[t.config.Table.Name] = t.config.Table
	}
	db, err := memdb.NewMemDB(schema)
	if err != nil {
		return nil, err
	}
	return db.Snapshot(), nil
}

// Applied returns the last applied index, and the membership at that index.
func (s *MemoryStore) Applied() state.Applied {
	r := s.root.Load()
	return state.Applied{
		Index: r.index, Term: r.term, Revision: r.Revision, Hash: r.hash,
		Peers: r.peers, Removed: r.removed,
	}
}

// Position returns the incarnation and the newest committed revision. It takes no lock.
func (s *MemoryStore) Position() (incarnation, revision uint64) {
	r := s.root.Load()
	return r.incarnation, r.Revision
}

// Status describes the store for metrics and status commands.
type Status struct {
	Incarnation   uint64
	Revision      uint64
	At            time.Time // when the revision was made
	Floor         uint64    // oldest revision that can be read
	Hash          []byte    // state hash at Revision
	Format        uint32    // of the cluster
	LogEntries    int
	LogBytes      int
	PackedEntries int // those of LogEntries that are compressed
	Versions      int // of specs
	VersionBytes  int
	Requests      int
	RequestsFloor uint64 // revision of the last request that was forgotten
	Pending       int
	PendingBytes  int
	RefusedOwn    uint64 // transactions of this leader that it refused itself; more than 0 is a bug
}

// Status returns the store's position, and how full its bounded parts are.
func (s *MemoryStore) Status() Status {
	r := s.root.Load()
	st := Status{
		Incarnation: r.incarnation, Revision: r.Revision, At: r.At, Floor: r.log.Floor(), Hash: r.hash, Format: r.format,
		LogEntries: r.log.Count(), LogBytes: r.log.Bytes(), Versions: r.versions.Count(), VersionBytes: r.versions.Bytes(),
		Requests: r.requests.Count(), RequestsFloor: r.requests.Floor(), PackedEntries: r.log.Packed(),
	}
	st.Pending, st.PendingBytes, st.RefusedOwn = s.queue.Status()
	return st
}
