package raft

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/raft/storage"
)

// Defaults of Config and Settings.
const (
	DefaultTick             = 100 * time.Millisecond
	DefaultElectionTicks    = 10
	DefaultSnapshotInterval = 10_000
	DefaultSnapshotBytes    = 64 << 20
	DefaultKeepEntries      = 500
	DefaultKeepBytes        = 64 << 20
	DefaultMemoryBytes      = 2 << 20
)

// Transport sends messages to peers. Its methods do not block. A message that cannot be sent is dropped and
// reported to the node.
type Transport interface {
	// Send sends messages, in order for each peer.
	Send(messages []*pb.Message)
	// SetPeers sets the peers and their addresses. Peers that are not in the list are forgotten.
	SetPeers(peers []holdfast.Peer)
	// Process identifies the current process of a peer: the value changes when the peer restarts. It is 0 until
	// the peer has reported it.
	Process(raftID uint64) uint64
}

// Settings can change while the node runs. The zero value selects the defaults.
type Settings struct {
	SnapshotInterval uint64 // entries between two snapshots; more are used for a large state
	SnapshotBytes    uint64 // bytes of entries between two snapshots; at least half the size of the last one is used
	KeepEntries      uint64 // entries to keep in the log after a snapshot, for slow followers
	KeepBytes        uint64 // bytes of entries to keep after a snapshot
	MemoryBytes      uint64 // bytes of applied entries to keep in memory; older ones are read from the log's files
}

func (s Settings) withDefaults() Settings {
	if s.SnapshotInterval == 0 {
		s.SnapshotInterval = DefaultSnapshotInterval
	}
	if s.SnapshotBytes == 0 {
		s.SnapshotBytes = DefaultSnapshotBytes
	}
	if s.KeepEntries == 0 {
		s.KeepEntries = DefaultKeepEntries
	}
	if s.KeepBytes == 0 {
		s.KeepBytes = DefaultKeepBytes
	}
	if s.MemoryBytes == 0 {
		s.MemoryBytes = DefaultMemoryBytes
	}
	return s
}

// Config configures a node. Tick, ElectionTicks, Settings, Wait and SegmentSize have defaults.
type Config struct {
	Dir    storage.Dir
	Logger *slog.Logger
	// Build returns the store and the transport of the member that the log belongs to. It may keep n but must
	// not call it, since the node is not open yet.
	Build func(n *Node, id storage.Identity) (state.Machine, Transport, error)
	// CheckEntry and CheckSnapshot return an error if the store cannot read an entry's data, or a snapshot,
	// given its first record. Open calls them before it writes to the log. Both may be nil.
	CheckEntry    func(data []byte) error
	CheckSnapshot func(record []byte) error
	// Saving is called before a snapshot is written, and the function that it returns once that has succeeded. It may be nil.
	Saving func() (saved func())
	// Disk returns the free and the total bytes of Dir's file system. If it is nil, the node takes the disk for large enough.
	Disk func() (free, size uint64, err error)
	// SpaceChanged is called when the result of Space.IsShort has changed. It may be nil.
	SpaceChanged func()
	// ClusterVersion returns a number that changes whenever an object changes that describes the cluster itself: see WaitForCluster. If it
	// is nil, all objects count.
	ClusterVersion func() uint64

	Tick          time.Duration
	ElectionTicks int
	Settings      func() Settings // may be called from any goroutine
	Wait          state.Wait      // default: state.Block
	SegmentSize   int64           // of the log; default: storage.DefaultSegmentSize
}

func (c *Config) setDefaults() {
	if c.Tick == 0 {
		c.Tick = DefaultTick
	}
	if c.ElectionTicks == 0 {
		c.ElectionTicks = DefaultElectionTicks
	}
	if c.Wait == nil {
		c.Wait = state.Block
	}
	if c.Saving == nil {
		c.Saving = func() func() { return func() {} }
	}
	settings := c.Settings
	c.Settings = func() Settings {
		if settings == nil {
			return Settings{}.withDefaults()
		}
		return settings().withDefaults()
	}
}

// Bootstrap creates the log of the first member of a new cluster. Its first entry, already committed, adds the
// member itself. If data is not nil, it is the second entry: the initial state of the cluster.
func Bootstrap(dir storage.Dir, id storage.Identity, addr, hostname string, data []byte) error {
	change, err := newChange(randomID(), state.AddVoter, holdfast.Peer{
		RaftID: id.RaftID, NodeID: id.NodeID, Addr: addr, Hostname: hostname,
	})
	if err != nil {
		return err
	}
	member, err := proto.Marshal(change.cc)
	if err != nil {
		return fmt.Errorf("encode first member: %w", err)
	}
	const term = 1
	entries := []*pb.Entry{{Term: new(uint64(term)), Index: new(uint64(1)), Type: pb.EntryConfChange.Enum(), Data: member}}
	if data != nil {
		entries = append(entries, &pb.Entry{Term: new(uint64(term)), Index: new(uint64(2)), Data: data})
	}
	return storage.Create(dir, id, storage.Batch{
		HardState: &pb.HardState{Term: new(uint64(term)), Vote: new(uint64(0)), Commit: new(uint64(len(entries)))},
		Entries:   entries,
	})
}

// Join creates the empty log of a member that joins a cluster. The leader then sends it what it needs.
func Join(dir storage.Dir, id storage.Identity) error {
	return storage.Create(dir, id, storage.Batch{})
}

// randomID returns 16 random bytes.
func randomID() []byte {
	b := make([]byte, 16)
	rand.Read(b)
	return b
}
