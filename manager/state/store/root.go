package store

import (
	"time"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// position is what the next transaction has to follow. It never changes.
type position struct {
	revision uint64
	txnID    []byte    // the transaction's ID
	at       time.Time // the transaction's time
}

// root is the whole replicated state at one log index. It never changes: Apply publishes a new one through an
// atomic pointer.
type root struct {
	position
	db          *memdb.MemDB // the objects
	directories directories
	keys        indexes
	index       uint64
	term        uint64 // of the entry at index
	incarnation uint64
	format      uint32 // the Cluster object's format
	hash        []byte
	log         changeLog
	versions    versions
	usage       usage
	timesLeft   timesLeft
	tallies     *rootTallies
	requests    requestTable
	peers       []holdfast.Peer
	removed     []uint64
	followed    uint64 // see Tx.Follow
}

func (r *root) read() ReadTx { return readTx{r} }

// view returns a view of an earlier revision, or of the root's own. The caller has checked the revision.
func (r *root) view(revision uint64) ReadTx {
	if revision == r.revision {
		return r.read()
	}
	return &pastTx{root: r, txn: r.reader(), revision: revision}
}

// head is the leader's newest state, on which the next transaction runs: ROOT, and what is ahead of it.
type head struct {
	position
	term  uint64
	ahead ahead
	usage usage
}

// newHead returns a HEAD that equals ROOT, which is at a position and has a usage.
func newHead(term uint64, at position, used usage) *head {
	return &head{position: at, term: term, usage: used.clone()}
}

// advance moves HEAD past a transaction that is not committed yet. keys are the objects that it has put ahead of ROOT.
func (h *head) advance(to position, changes []state.Change, keys []objectKey) {
	h.position = to
	h.ahead.log = append(h.ahead.log, step{to, keys})
	h.usage.follow(changes)
}

// headAtRoot returns a HEAD that has nothing ahead of ROOT.
func (s *MemoryStore) headAtRoot(term uint64) *head {
	r := s.root.Load()
	return newHead(term, r.position, r.usage)
}

// New returns an empty store. It accepts writes once raft has elected this member.
func New(o Options) (*MemoryStore, error) {
	o.setDefaults()
	db, err := newDB()
	if err != nil {
		return nil, err
	}
	s := &MemoryStore{opts: o}
	s.queue.init(o.MaxPending, o.MaxPendingBytes, o.MaxEntryBytes)
	s.root.Store(&root{
		db: db, keys: newIndexes(len(tables)), versions: newVersions(), incarnation: 1, format: 1, tallies: &rootTallies{},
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
		Index: r.index, Term: r.term, Revision: r.revision, Hash: r.hash,
		Peers: r.peers, Removed: r.removed,
	}
}

// Position returns the incarnation and the newest committed revision. It takes no lock.
func (s *MemoryStore) Position() (incarnation, revision uint64) {
	r := s.root.Load()
	return r.incarnation, r.revision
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
		Incarnation: r.incarnation, Revision: r.revision, At: r.at, Floor: r.log.floor, Hash: r.hash, Format: r.format,
		LogEntries: r.log.count, LogBytes: r.log.bytes, Versions: r.versions.count, VersionBytes: r.versions.bytes,
		Requests: r.requests.count, RequestsFloor: r.requests.floor, PackedEntries: r.log.Packed(),
	}
	st.Pending, st.PendingBytes, st.RefusedOwn = s.queue.status()
	return st
}
