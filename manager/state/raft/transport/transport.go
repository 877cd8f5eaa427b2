// Package transport sends raft messages and snapshots between managers, over gRPC.
//
//	t := transport.New(transport.Config{ClusterID: cluster, RaftID: id, Addr: addr, Dial: dial, ...})
//	t.Attach(node)
//	holdfast.RegisterRaftServer(grpcServer, transport.NewServer(t))
//
// Each peer has a queue, and a goroutine that sends the queued messages in batches on one stream. Snapshots
// have their own streams, one at a time for each peer, so that messages and snapshots do not wait for each
// other.
//
// Nothing here blocks raft. If a queue is full or a stream breaks, messages are dropped and the peer is
// reported as unreachable. raft then sends them again.
package transport

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	"holdfast/api/holdfast"
)

// Limits of what is queued and sent.
const (
	maxQueued      = 4096
	maxQueuedBytes = 64 << 20
	maxBatchBytes  = 2 << 20
	chunkBytes     = 1 << 20 // the receiver requests each chunk, which takes a round trip
	maxDiscovered  = 16      // peers that are known only from their own messages
)

// maxDecoded is the memory that one received message may take when decoded. The longest one has an entry of 4
// MiB.
const maxDecoded = 32 << 20

// Node is the part of the raft node that a transport needs.
type Node interface {
	Receive(messages []*pb.Message)
	ReceiveSnapshot(m *pb.Message, file io.Reader) error
	ReportUnreachable(raftID uint64)
	ReportGone(raftID uint64)
	ReportSnapshot(raftID uint64, ok bool)
	SnapshotFile(m *pb.Message) (io.ReadCloser, int64, error)
	Removed()
	Fail(err error)
}

// Position is the state of a member: its newest revision, and a checkpoint, which is a revision at which all
// members report their state hash.
type Position struct {
	Revision       uint64
	Hash           []byte
	Checkpoint     uint64
	CheckpointHash []byte
	Format         uint32 // of the cluster, at Revision
	Incarnation    uint64 // 0 without a state
}

// Config configures a transport.
type Config struct {
	ClusterID string
	NodeID    string
	RaftID    uint64
	Addr      string // where the others reach this member
	Process   uint64 // identifies this process: it differs from that of the process before
	Dial      func(addr string) (*grpc.ClientConn, error)
	// Refuses reports whether a peer's process has ended: its machine answers, and says that nothing listens at the address.
	Refuses  func(ctx context.Context, addr string) bool
	Position func() Position
	Upkeep   func() *holdfast.Upkeep // may be nil
	Format   uint32                  // newest format that this build reads
	Version  string                  // of this build
	// CheckFormat returns an error if this build cannot read a cluster's format.
	CheckFormat func(format uint32) error
	// IsRemoved reports whether a raft ID belongs to a member that was removed.
	IsRemoved func(raftID uint64) bool
	Logger    *slog.Logger
}

// Transport sends messages and snapshots to peers.
type Transport struct {
	urged atomic.Uint64 // calls of ReportSoon
	cfg   Config
	node  Node
	addr  atomic.Pointer[string] // see Advertise

	ctx    context.Context //nolint:containedctx // of the peers' goroutines, ended by Stop
	cancel context.CancelFunc
	group  sync.WaitGroup

	mu    sync.Mutex
	peers map[uint64]*peer

	heard heard
}

// New returns a transport. Call Attach before the node runs.
func New(cfg Config) *Transport {
	t := &Transport{cfg: cfg, peers: map[uint64]*peer{}}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.Advertise(cfg.Addr)
	return t
}

// Advertise sets the address that this member names in its messages, and at which the others answer.
func (t *Transport) Advertise(addr string) { t.addr.Store(&addr) }

// Attach sets the node that gets received messages and reports.
func (t *Transport) Attach(n Node) { t.node = n }

// Stop stops all sending, and waits until it has ended.
func (t *Transport) Stop() {
	t.mu.Lock() // a peer that is being started gets into the group before the wait begins
	t.cancel()
	t.mu.Unlock()
	t.group.Wait()
}

// SetPeers sets the members and their addresses. It does not block.
func (t *Transport) SetPeers(members []holdfast.Peer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return
	}
	now := make(map[uint64]*peer, len(members))
	joined := false
	for _, m := range members {
		if m.RaftID == t.cfg.RaftID {
			joined = true
			continue
		}
		// A peer that has announced its address itself is kept there until the membership has a newer address.
		if old, ok := t.peers[m.RaftID]; ok && (old.addr == m.Addr || old.memberAddr == m.Addr) {
			old.discovered, old.memberAddr = false, m.Addr
			now[m.RaftID] = old
			delete(t.peers, m.RaftID)
			continue
		}
		now[m.RaftID] = t.startLocked(m.RaftID, m.Addr)
		now[m.RaftID].memberAddr = m.Addr
	}
	for id, rest := range t.peers {
		if _, replaced := now[id]; joined || replaced {
			rest.cancel()
		} else {
			now[id] = rest // a discovered peer; this old membership does not even have this member
		}
	}
	t.peers = now
	t.heard.forget(now)
}

// Moved records that a peer has another address than the membership says. It does not block.
func (t *Transport) Moved(id uint64, addr string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.movedLocked(id, addr)
}

func (t *Transport) movedLocked(id uint64, addr string) {
	old, known := t.peers[id]
	if !known || addr == "" || old.addr == addr || t.ctx.Err() != nil {
		return
	}
	t.cfg.Logger.Info("manager is at a new address", "raft", id, "addr", addr, "before", old.addr)
	old.cancel()
	p := t.startLocked(id, addr)
	p.discovered, p.memberAddr = old.discovered, old.memberAddr
	t.peers[id] = p
}

// Addr returns the address at which a peer is reached, or "" if the peer is not known.
func (t *Transport) Addr(id uint64) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p, ok := t.peers[id]; ok {
		return p.addr
	}
	return ""
}

func (t *Transport) startLocked(id uint64, addr string) *peer {
	p := newPeer(t, id, addr)
	t.group.Go(p.run)
	return p
}

// noteSender records what a peer reports about itself, and its address. A member that joins knows no peers yet,
// and a member that was away may have a new address.
func (t *Transport) noteSender(b *holdfast.Batch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if _, known := t.peers[b.From]; !known {
		discovered := 0
		for _, p := range t.peers {
			if p.discovered {
				discovered++
			}
		}
		if b.Addr == "" || discovered >= maxDiscovered || t.ctx.Err() != nil {
			return
		}
		p := t.startLocked(b.From, b.Addr)
		p.discovered = true
		t.peers[b.From] = p
	}
	t.movedLocked(b.From, b.Addr)
	t.heard.note(b)
}

// Send sends messages, in order for each peer. It does not block.
func (t *Transport) Send(messages []*pb.Message) {
	if len(messages) == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, m := range messages {
		p, ok := t.peers[m.GetTo()]
		switch {
		case !ok: // removed, or not known yet
			if m.GetType() == pb.MsgSnap {
				t.node.ReportSnapshot(m.GetTo(), false)
			}
		case m.GetType() == pb.MsgSnap:
			p.queueSnapshot(m)
		default:
			p.put(m)
		}
	}
}

// heard has the last report of each peer.
type heard struct {
	mu    sync.Mutex
	peers map[uint64]Heard
}

// Heard is the last report of a peer about itself.
type Heard struct {
	Position
	Process uint64
	Reads   uint32 // newest format that its build reads
	Version string // of its build
	At      time.Time

	Upkeep   *holdfast.Upkeep
	UpkeepAt time.Time // when that has arrived
}

func (h *heard) note(b *holdfast.Batch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.peers == nil {
		h.peers = map[uint64]Heard{}
	}
	now, upkeepAt := time.Now(), h.peers[b.From].UpkeepAt
	if b.Upkeep != nil {
		upkeepAt = now
	}
	h.peers[b.From] = Heard{
		Position: Position{
			Revision: b.Revision, Hash: b.Hash, Checkpoint: b.Checkpoint, CheckpointHash: b.CheckpointHash,
			Format: b.ClusterFormat,
		},
		Process: b.Process, Reads: b.Format, Version: b.Version, At: now,
		Upkeep: cmp.Or(b.Upkeep, h.peers[b.From].Upkeep), UpkeepAt: upkeepAt,
	}
}

// forget removes the reports of members that are no longer peers.
func (h *heard) forget(peers map[uint64]*peer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id := range h.peers {
		if _, ok := peers[id]; !ok {
			delete(h.peers, id)
		}
	}
}

// Process identifies the current process of a peer: the value changes when the peer restarts. It is 0 until the
// peer has reported it.
func (t *Transport) Process(raftID uint64) uint64 {
	h, _ := t.Heard(raftID)
	return h.Process
}

// ReportSoon makes the next message to each peer carry this member's upkeep.
func (t *Transport) ReportSoon() { t.urged.Add(1) }

// Heard returns the last report of a peer. ok is false if there is none.
func (t *Transport) Heard(raftID uint64) (h Heard, ok bool) {
	t.heard.mu.Lock()
	defer t.heard.mu.Unlock()
	h, ok = t.heard.peers[raftID]
	return h, ok
}
