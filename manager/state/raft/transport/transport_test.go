package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/grpc"

	"holdfast/api/holdfast"
)

func TestMessagesComeInOrder(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		a.SetPeers(peers(a, b))
		var want []string
		for i := range uint64(200) {
			size := 10
			if i%50 == 3 { // an entry of a whole transaction
				size = 4<<20 + 1<<10
			}
			a.Send([]*pb.Message{message(1, 2, i, size)})
			want = append(want, fmt.Sprint("MsgApp ", i))
		}
		time.Sleep(time.Second)
		got, _, _ := b.node.look()
		if _, unreachable, _ := a.node.look(); !slices.Equal(got, want) || unreachable > 0 {
			t.Errorf("got %d messages, %d were dropped", len(got), unreachable)
		}
		h, ok := b.Heard(1)
		if !ok || h.Revision != 7 || string(h.Hash) != "h" || h.Process != 101 || b.Process(1) != 101 || h.Reads != readable || h.Version != "v1" {
			t.Errorf("heard %+v", h)
		}
		if b.Process(9) != 0 {
			t.Error("heard of one that never spoke")
		}
	})
}

// A commit index waits for the entries that follow, but not for long.
func TestCommitIndexTravelsWithEntries(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		a.SetPeers(peers(a, b))
		commit := func(index uint64) *pb.Message {
			m := message(1, 2, index, 0)
			m.Entries = nil
			return m
		}
		a.Send([]*pb.Message{message(1, 2, 1, 10)})
		time.Sleep(announceEvery / 2)
		a.Send([]*pb.Message{commit(2)})
		time.Sleep(commitDelay / 2)
		a.Send([]*pb.Message{commit(3)})
		a.Send([]*pb.Message{message(1, 2, 4, 10)})
		synctest.Wait()
		if got, _, _ := b.node.look(); !slices.Equal(got, []string{"MsgApp 1", "MsgApp 4"}) {
			t.Errorf("received %v", got)
		}
		a.Send([]*pb.Message{commit(5)})
		time.Sleep(2 * commitDelay)
		if got, _, _ := b.node.look(); !slices.Equal(got, []string{"MsgApp 1", "MsgApp 4", "MsgApp 5"}) {
			t.Errorf("received %v", got)
		}
	})
}

// The queue of a peer is bounded. Messages that do not fit are dropped and reported.
func TestQueueIsBounded(t *testing.T) {
	for _, c := range []struct {
		name string
		size int
		n    int
		most int
	}{{"by number", 1, maxQueued + 100, maxQueued}, {"by bytes", 1 << 20, 100, maxQueuedBytes >> 20}} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				a, b := w.endpoint(1, "a"), w.endpoint(2, "b")
				p := newPeer(a.Transport, 2, "b") // its run is not called, so nothing is sent
				a.peers[2] = p
				_ = b
				for i := range c.n {
					a.Send([]*pb.Message{message(1, 2, uint64(i), c.size)})
				}
				_, unreachable, _ := a.node.look()
				if len(p.queue) > c.most || unreachable != c.n-len(p.queue) || p.bytes > maxQueuedBytes {
					t.Errorf("%d wait, %d are reported, of %d", len(p.queue), unreachable, c.n)
				}
				for len(p.queue) > 0 {
					if batch, _ := p.take(); len(batch) > 1 && len(batch)*c.size > maxBatchBytes {
						t.Fatalf("a batch of %d", len(batch))
					}
				}
				if p.bytes != 0 {
					t.Errorf("%d bytes are counted in an empty queue", p.bytes)
				}
				a.Send([]*pb.Message{message(1, 2, 0, maxQueuedBytes)})
				if len(p.queue) != 1 {
					t.Error("a message larger than the bound never goes")
				}
			})
		})
	}
}

// A slow receiver blocks only its own peer, whose queue is bounded.
func TestSlowReceiver(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b, c := w.endpoint(1, "a"), w.endpoint(2, "b").listen(), w.endpoint(3, "c").listen()
		goOn := make(chan struct{})
		b.node.receive = func() { <-goOn }
		a.SetPeers(peers(a, b, c))
		for i := range uint64(200) {
			a.Send([]*pb.Message{message(1, 2, i, 1<<20), message(1, 3, i, 10)})
		}
		time.Sleep(time.Second)
		if got, _, _ := c.node.look(); len(got) != 200 {
			t.Errorf("the other peer got %d", len(got))
		}
		if _, unreachable, _ := a.node.look(); unreachable < 50 {
			t.Errorf("%d were dropped", unreachable)
		}
		close(goOn)
	})
}

func TestPeerComesBack(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b")
		a.SetPeers(peers(a, b))
		a.Send([]*pb.Message{message(1, 2, 1, 10)})
		time.Sleep(time.Minute)
		if n := w.dialed("b"); n < 30 || n > 200 {
			t.Errorf("%d attempts in a minute", n)
		}
		if _, unreachable, _ := a.node.look(); unreachable == 0 {
			t.Error("nothing was reported")
		}
		b.listen()
		time.Sleep(2 * time.Second)
		a.Send([]*pb.Message{message(1, 2, 2, 10)})
		time.Sleep(time.Second)
		if got, _, _ := b.node.look(); !slices.Equal(got, []string{"MsgApp 2"}) {
			t.Errorf("got %v", got)
		}
		b.stop()
		time.Sleep(5 * time.Second) // the break is noticed even if there is nothing to send
		b.listen()
		time.Sleep(2 * time.Second)
		a.Send([]*pb.Message{message(1, 2, 3, 10)})
		time.Sleep(time.Second)
		if got, _, _ := b.node.look(); !slices.Equal(got, []string{"MsgApp 2", "MsgApp 3"}) {
			t.Errorf("after a restart: got %v", got)
		}
	})
}

// The node learns that the process of a peer has ended, but not again and again.
func TestPeerIsGone(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		a.SetPeers(peers(a, b))
		time.Sleep(10 * time.Second)
		if a.node.ends() > 0 {
			t.Error("it is reported while it runs")
		}
		b.stop()
		time.Sleep(100 * time.Millisecond)
		if a.node.ends() == 0 {
			t.Error("it is not reported at once")
		}
		time.Sleep(time.Minute)
		if n := a.node.ends(); n > maxLooks {
			t.Errorf("it is reported %d times", n)
		}
	})
}

// halfEnded is a stream that tells its sender, once, that it has ended, but not its receiver.
type halfEnded struct {
	grpc.ClientStream
	told *atomic.Bool
}

func (s halfEnded) SendMsg(m any) error {
	if err := s.ClientStream.SendMsg(m); err != nil || s.told.Swap(true) {
		return err
	}
	return io.EOF
}

// gRPC can tell a sender that its stream has ended and reopen it by itself, so that the receiver notices
// nothing. The peer must not be lost because of that.
func TestStreamThatHalfEnds(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		told := new(atomic.Bool)
		w.options = append(w.options, grpc.WithStreamInterceptor(
			func(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, streamer grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
				s, err := streamer(ctx, desc, cc, method, opts...)
				return halfEnded{s, told}, err
			}))
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		a.SetPeers(peers(a, b))
		a.Send([]*pb.Message{message(1, 2, 1, 10)})
		time.Sleep(time.Minute)
		if _, unreachable, _ := a.node.look(); unreachable != 1 || !told.Load() {
			t.Errorf("reported unreachable %d times", unreachable)
		}
		a.Send([]*pb.Message{message(1, 2, 2, 10)})
		time.Sleep(time.Second)
		if got, _, _ := b.node.look(); !slices.Equal(got, []string{"MsgApp 1", "MsgApp 2"}) {
			t.Errorf("got %v", got)
		}
	})
}

// A peer that refuses messages is asked again with a backoff. Messages that were sent before it refused do not
// reset the backoff.
func TestRefusalBacksOff(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		b.cfg.ClusterID = "other"
		a.SetPeers(peers(a, b))
		for range 600 {
			a.Send([]*pb.Message{message(1, 2, 1, 10)})
			time.Sleep(100 * time.Millisecond)
		}
		if n := w.dialed("b"); n > 150 {
			t.Errorf("%d attempts in a minute", n)
		}
		if got, _, _ := b.node.look(); len(got) > 0 {
			t.Errorf("a message of another cluster was taken: %v", got)
		}
	})
}

func TestServerRefuses(t *testing.T) {
	good := func() *holdfast.Batch { return &holdfast.Batch{ClusterID: "c", From: 1, To: 2, Addr: "a"} }
	for _, c := range []struct {
		name   string
		change func(b *holdfast.Batch)
		want   string
	}{
		{"another cluster", func(b *holdfast.Batch) { b.ClusterID = "x" }, "cluster x"},
		{"another member", func(b *holdfast.Batch) { b.To = 3 }, "for member 3"},
		{"oneself", func(b *holdfast.Batch) { b.From = 2 }, "from member 2"},
		{"nobody", func(b *holdfast.Batch) { b.From = 0 }, "from member 0"},
		{"removed", func(b *holdfast.Batch) { b.From = 9 }, "removed from the cluster"},
		{"garbage", func(b *holdfast.Batch) { b.Messages = [][]byte{{0xff}} }, "not a raft message"},
		{"empty entries", func(b *holdfast.Batch) { b.Messages = [][]byte{bytes.Repeat([]byte{7<<3 | 2, 0}, 1<<20)} }, "too large"},
		{"of another sender", func(b *holdfast.Batch) { b.Messages = [][]byte{encode(t, message(4, 2, 1, 1))} }, "from 4"},
		{"to another member", func(b *holdfast.Batch) { b.Messages = [][]byte{encode(t, message(1, 4, 1, 1))} }, "to 4"},
		{"snapshot", func(b *holdfast.Batch) { b.Messages = [][]byte{encode(t, snapshotMessage(1, 2, 1))} }, "MsgSnap"},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, func(t *testing.T, w *world) {
				w.removed = []uint64{9}
				b := w.endpoint(2, "b").listen()
				conn, err := w.dial("b")
				if err != nil {
					t.Fatal(err)
				}
				defer conn.Close()
				stream, err := holdfast.NewRaftClient(conn).Messages(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				batch := good()
				c.change(batch)
				if err := stream.Send(batch); err != nil && !errors.Is(err, io.EOF) { // the stream has ended, and waitEnd says why
					t.Fatal(err)
				}
				if err := waitEnd(stream); err == nil || !strings.Contains(err.Error(), c.want) {
					t.Errorf("got %v", err)
				}
				if got, _, _ := b.node.look(); len(got) > 0 {
					t.Errorf("taken: %v", got)
				}
			})
		})
	}
}

// A removed member learns that it was removed, even if it has nothing more to send.
func TestRemovedMemberIsTold(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		a.SetPeers(peers(a, b))
		a.Send([]*pb.Message{message(1, 2, 1, 10)})
		time.Sleep(time.Second)
		w.mu.Lock()
		w.removed = []uint64{1}
		w.mu.Unlock()
		time.Sleep(2 * announceEvery)
		a.node.mu.Lock()
		if !a.node.removed {
			t.Error("it does not know")
		}
		a.node.mu.Unlock()
		if got, _, _ := b.node.look(); !slices.Equal(got, []string{"MsgApp 1"}) {
			t.Errorf("taken: %v", got)
		}
	})
}

// A member that joins knows no peers. It answers those that send to it, up to a limit.
func TestMeet(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		lead, joiner := w.endpoint(1, "a").listen(), w.endpoint(2, "b").listen()
		lead.SetPeers(peers(lead, joiner))
		lead.Send([]*pb.Message{message(1, 2, 1, 10)})
		time.Sleep(time.Second)
		joiner.Send([]*pb.Message{message(2, 1, 5, 10)})
		time.Sleep(time.Second)
		if got, _, _ := lead.node.look(); !slices.Equal(got, []string{"MsgApp 5"}) {
			t.Errorf("the leader got %v", got)
		}
		for i := range uint64(100) {
			joiner.noteSender(&holdfast.Batch{From: 10 + i, Addr: "x"})
		}
		if known, heard := joiner.knows(); known > maxDiscovered+1 || heard > maxDiscovered+1 {
			t.Errorf("%d peers, heard of %d", known, heard)
		}
		joiner.SetPeers(peers(lead, joiner)) // now it knows the members
		if known, heard := joiner.knows(); known != 1 || heard > 1 {
			t.Errorf("%d peers after the membership is known, heard of %d", known, heard)
		}
	})
}

// A peer that sends from a new address is answered there, until the membership has a newer one.
func TestPeerMoves(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a").listen(), w.endpoint(2, "new").listen()
		old := []holdfast.Peer{{RaftID: 1, Addr: "a"}, {RaftID: 2, Addr: "old"}}
		a.SetPeers(old)
		b.SetPeers(old)
		b.Send([]*pb.Message{message(2, 1, 1, 10)})
		time.Sleep(time.Second)
		a.SetPeers(slices.Clone(old)) // after another membership change, which still has the old address
		a.Send([]*pb.Message{message(1, 2, 7, 10)})
		time.Sleep(time.Second)
		synctest.Wait() // the peer announces its address at this very moment, which would undo the change below
		if got, _, _ := b.node.look(); !slices.Equal(got, []string{"MsgApp 7"}) || a.Addr(2) != "new" {
			t.Errorf("the peer got %v at %s", got, a.Addr(2))
		}
		a.SetPeers([]holdfast.Peer{{RaftID: 1, Addr: "a"}, {RaftID: 2, Addr: "newer"}})
		if a.Addr(2) != "newer" {
			t.Errorf("the peer is reached at %s", a.Addr(2))
		}
		a.Moved(9, "x")
		if a.Addr(9) != "" {
			t.Error("one that is no member is known by where it is")
		}
	})
}

// A member that cannot read the cluster's format stops before raft sees any message.
func TestUnreadableFormat(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		var cluster atomic.Uint32
		a.cfg.Position = func() Position { return Position{Format: cluster.Load()} }
		for _, format := range []uint32{readable, readable + 1} {
			stops := format > readable
			cluster.Store(format)
			a.SetPeers(peers(a, b))
			a.Send([]*pb.Message{message(1, 2, uint64(format), 10)})
			time.Sleep(time.Second)
			got, _, _ := b.node.look()
			b.node.mu.Lock()
			failed := b.node.failed
			b.node.mu.Unlock()
			if taken := slices.Contains(got, fmt.Sprint("MsgApp ", format)); taken == stops || (failed != nil) != stops {
				t.Errorf("format %d: taken %v, stopped by %v", format, taken, failed)
			}
		}
	})
}

// Stop ends everything that is in progress. (goleak and the synctest bubble detect what is left.)
func TestStop(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		b.node.reading = func() { time.Sleep(time.Hour) }
		a.SetPeers(append(peers(a, b), holdfast.Peer{RaftID: 3, Addr: "away"}))
		a.Send([]*pb.Message{snapshotMessage(1, 2, 9), message(1, 2, 1, 10), message(1, 3, 1, 10)})
		time.Sleep(time.Second)
		began := time.Now()
		a.Stop()
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("it took %v", waited)
		}
		a.Send([]*pb.Message{snapshotMessage(1, 2, 9), message(1, 2, 1, 10)})
		a.SetPeers(peers(a, b))
		a.noteSender(&holdfast.Batch{From: 7, Addr: "x"})
		if _, _, reports := a.node.look(); len(reports) != 2 {
			t.Errorf("reports %v", reports)
		}
	})
}

func TestHello(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		w.endpoint(2, "b").listen()
		conn, err := w.dial("b")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		got, err := holdfast.NewRaftClient(conn).Hello(t.Context(), &holdfast.HelloRequest{})
		if err != nil || got.ClusterID != "c" || got.NodeID != "n2" || got.RaftID != 2 || got.Version != "v1" {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

// A follower of release 0.3.0 forwards read index requests with the ID of the member that made them. They are dropped, and the stream
// stays open.
func TestForwardedReadIndexKeepsTheStream(t *testing.T) {
	bubble(t, func(t *testing.T, w *world) {
		a, b := w.endpoint(1, "a"), w.endpoint(2, "b").listen()
		a.SetPeers(peers(a, b))
		readIndex := func(from uint64) *pb.Message {
			return &pb.Message{Type: pb.MsgReadIndex.Enum(), From: &from, To: new(uint64(2)), Index: &from, Entries: []*pb.Entry{{}}}
		}
		a.Send([]*pb.Message{readIndex(3), readIndex(1), message(1, 2, 5, 10)})
		time.Sleep(time.Second)
		a.Send([]*pb.Message{message(1, 2, 6, 10)})
		time.Sleep(time.Second)
		got, _, _ := b.node.look()
		if _, unreachable, _ := a.node.look(); !slices.Equal(got, []string{"MsgReadIndex 1", "MsgApp 5", "MsgApp 6"}) || unreachable > 0 {
			t.Errorf("received %v, and reported the peer as unreachable %d times", got, unreachable)
		}
	})
}
