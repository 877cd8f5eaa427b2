package transport

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

// Limits of the backoff between two attempts to reach a peer.
const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// commitDelay limits how long a commit index waits for entries to be sent with.
const commitDelay = 2 * time.Millisecond

// announceEvery is how often a member without messages sends an empty batch. If it was removed, the peer refuses that, and the
// member learns of it. A learner would otherwise wait for a leader forever.
const announceEvery = time.Second

// A stream that breaks may mean that the peer's process has ended. This is looked at twice, since a process that ends closes its connections
// one after the other.
const maxLooks = 2

// endReasonTimeout limits how long to wait for the reason why a stream ended.
const endReasonTimeout = time.Second

// peer sends to one other member, at one address.
type peer struct {
	transport  *Transport
	id         uint64
	addr       string
	memberAddr string // its address in the membership; like discovered, it is guarded by the transport's lock
	discovered bool   // known from its own messages, and not from the membership

	ctx      context.Context //nolint:containedctx // of the peer's goroutine
	cancel   context.CancelFunc
	reported time.Time // when that goroutine last sent this member's upkeep
	urged    uint64    // the transport's count of urgent reports at that time

	mu       sync.Mutex
	queue    []*pb.Message
	bytes    int
	snapshot *pb.Message // the next one to send
	sending  bool        // another snapshot is being sent
	stopped  bool        // drop everything from now on
	wake     chan struct{}
	later    *time.Timer // signals wake for a message that can wait
}

func newPeer(t *Transport, id uint64, addr string) *peer {
	p := &peer{transport: t, id: id, addr: addr, wake: make(chan struct{}, 1)}
	p.later = time.AfterFunc(time.Hour, p.signal)
	p.later.Stop()
	p.ctx, p.cancel = context.WithCancel(t.ctx)
	return p
}

// put queues a message, or drops it if the queue is full. A message that only raises the commit index waits for the next one,
// which has that index too and replaces it: while writes follow each other, this saves half of the messages.
func (p *peer) put(m *pb.Message) {
	p.mu.Lock()
	if n := len(p.queue); n > 0 && m.GetType() == pb.MsgApp && onlyCommits(p.queue[n-1]) && m.GetTerm() == p.queue[n-1].GetTerm() {
		p.bytes -= proto.Size(p.queue[n-1])
		p.queue = p.queue[:n-1]
	}
	size := proto.Size(m)
	full := p.stopped || len(p.queue) >= maxQueued || len(p.queue) > 0 && p.bytes+size > maxQueuedBytes
	if !full {
		p.queue = append(p.queue, m)
		p.bytes += size
	}
	p.mu.Unlock()
	if full {
		p.transport.node.ReportUnreachable(p.id)
		return
	}
	if onlyCommits(m) {
		p.later.Reset(commitDelay)
		return
	}
	p.signal()
}

// onlyCommits reports whether a message has nothing but a commit index.
func onlyCommits(m *pb.Message) bool { return m.GetType() == pb.MsgApp && len(m.GetEntries()) == 0 }

// queueSnapshot queues a snapshot. If another one is waiting, that one is dropped and reported as failed.
func (p *peer) queueSnapshot(m *pb.Message) {
	p.mu.Lock()
	old := p.snapshot
	if p.stopped {
		old = m
	} else {
		p.snapshot = m
	}
	p.mu.Unlock()
	if old != nil {
		p.transport.node.ReportSnapshot(p.id, false)
	}
	p.signal()
}

func (p *peer) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// take returns the next batch of messages. It also returns the waiting snapshot, unless another one is being
// sent.
func (p *peer) take() (batch []*pb.Message, snapshot *pb.Message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	size, n := 0, 0
	for n < len(p.queue) {
		add := proto.Size(p.queue[n])
		if n > 0 && size+add > maxBatchBytes {
			break
		}
		size += add
		n++
	}
	batch = p.queue[:n:n]
	p.queue = p.queue[n:]
	p.bytes -= size
	if !p.sending {
		snapshot, p.snapshot = p.snapshot, nil
		p.sending = snapshot != nil
	}
	return batch, snapshot
}

// snapshotSent allows the next snapshot to be sent.
func (p *peer) snapshotSent() {
	p.mu.Lock()
	p.sending = false
	p.mu.Unlock()
	p.signal()
}

// run sends what is queued until the peer is stopped.
func (p *peer) run() {
	defer p.stop()
	wait := backoff.NewExponentialBackOff()
	wait.InitialInterval, wait.MaxInterval = minBackoff, maxBackoff
	for looks := maxLooks; ; {
		began := time.Now()
		err := p.connect()
		if p.ctx.Err() != nil {
			return
		}
		if errkind.Is(err, errkind.Refused) && errkind.Hint(err) == hintRemoved {
			p.transport.node.Removed()
			return
		}
		p.transport.cfg.Logger.Debug("raft stream to peer broke", "peer", p.id, "addr", p.addr, "err", err)
		p.clearQueue()
		p.transport.node.ReportUnreachable(p.id)
		if time.Since(began) > maxBackoff { // a message that was sent may still have been refused
			wait.Reset()
			looks = 0
		}
		looks++
		if looks <= maxLooks && p.transport.cfg.Refuses(p.ctx, p.addr) {
			p.transport.node.ReportGone(p.id)
		}
		select {
		case <-time.After(wait.NextBackOff()):
		case <-p.ctx.Done():
			return
		}
	}
}

// stop drops everything that is queued, now and later.
func (p *peer) stop() {
	p.cancel()
	p.later.Stop()
	p.mu.Lock()
	p.stopped = true
	p.mu.Unlock()
	p.clearQueue()
}

// clearQueue drops what is queued. It would be outdated by the time the peer is back.
func (p *peer) clearQueue() {
	p.mu.Lock()
	p.queue, p.bytes = nil, 0
	snapshot := p.snapshot
	p.snapshot = nil
	p.mu.Unlock()
	if snapshot != nil {
		p.transport.node.ReportSnapshot(p.id, false)
	}
}

// connect opens a stream and sends on it until the stream breaks or the peer is stopped.
func (p *peer) connect() error {
	conn, err := p.transport.cfg.Dial(p.addr)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(p.ctx)
	var group sync.WaitGroup // of the goroutines that use conn
	defer func() {
		cancel()
		group.Wait()
		conn.Close() //nolint:errcheck,gosec // nothing is lost with it
	}()
	client := holdfast.NewRaftClient(conn)
	stream, err := client.Messages(ctx)
	if err != nil {
		return errkind.FromStatus(err)
	}
	ended := make(chan error, 1)
	group.Go(func() { ended <- waitEnd(stream) })
	announce := time.NewTicker(announceEvery)
	defer announce.Stop()
	for {
		batch, snapshot := p.take()
		if snapshot != nil {
			group.Go(func() {
				p.streamSnapshot(ctx, client, snapshot)
				p.snapshotSent()
			})
		}
		if len(batch) == 0 {
			select {
			case <-p.wake:
				continue
			case err := <-ended:
				return err
			case <-announce.C:
			}
		}
		switch err := p.send(stream, batch); {
		case errors.Is(err, io.EOF): // this only says that the peer ended the stream
			return endReason(ended)
		case err != nil:
			return err
		}
	}
}

// endReason returns the reason why a stream ended, if it arrives in time. It never arrives if gRPC reopened the
// stream by itself just when it told the sender that the old one had ended. The stream must then be given up,
// or nothing would be sent to the peer any more.
func endReason(ended <-chan error) error {
	select {
	case err := <-ended:
		return err
	case <-time.After(endReasonTimeout):
		return errors.New("the stream ended for an unknown reason")
	}
}

// waitEnd waits until the peer ends a stream, and returns its error. A peer never ends a stream without one.
func waitEnd(stream grpc.ClientStream) error {
	if err := stream.RecvMsg(&holdfast.BatchEnd{}); err != nil {
		return errkind.FromStatus(err)
	}
	return errors.New("the peer ended the stream")
}

func (p *peer) send(stream grpc.ClientStreamingClient[holdfast.Batch, holdfast.BatchEnd], batch []*pb.Message) error {
	at := p.transport.cfg.Position()
	return stream.SendMsg(&outgoing{messages: batch, header: &holdfast.Batch{
		ClusterID: p.transport.cfg.ClusterID, From: p.transport.cfg.RaftID, To: p.id,
		Revision: at.Revision, Hash: at.Hash, Checkpoint: at.Checkpoint, CheckpointHash: at.CheckpointHash, Process: p.transport.cfg.Process,
		Format: p.transport.cfg.Format, ClusterFormat: at.Format, Addr: *p.transport.addr.Load(), Version: p.transport.cfg.Version,
		Incarnation: at.Incarnation, Upkeep: p.upkeep(),
	}})
}

// upkeep returns what to report of this member, or nil if it was reported in the last second.
func (p *peer) upkeep() *holdfast.Upkeep {
	urged := p.transport.urged.Load()
	if p.transport.cfg.Upkeep == nil || time.Since(p.reported) < time.Second && urged == p.urged {
		return nil
	}
	p.reported, p.urged = time.Now(), urged
	return p.transport.cfg.Upkeep()
}
