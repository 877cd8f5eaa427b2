package gossip

import (
	"encoding/binary"
	"io"
	"log"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// The first bytes of what members send. Streams begin with a type and a length.
const (
	encrypted     = 10 // type of all streams
	withoutPad    = 1  // version of the encryption
	emptyLength   = 29 // of an encrypted message without contents
	streamHeader  = 6
	maxStreams    = 16 // at the same time; each can take tens of megabytes
	maxPerAddress = 4
)

// guard is the network of a member. It keeps away from memberlist what would crash it or fill the memory: messages in the first version
// of the encryption, which no engine uses, empty ones, and too many connections.
type guard struct {
	*memberlist.NetTransport
	packets chan *memberlist.Packet
	streams chan net.Conn
	done    chan struct{}
	stop    func()

	mu    sync.Mutex
	open  int
	peers map[string]int // number of streams from each address
}

func newGuard(listen net.IP, port int, logger *log.Logger) (*guard, error) {
	t, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{listen.String()}, BindPort: port, Logger: logger})
	if err != nil {
		return nil, err
	}
	g := &guard{
		NetTransport: t, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), done: make(chan struct{}), peers: map[string]int{},
	}
	g.stop = sync.OnceFunc(func() { close(g.done) })
	go g.run()
	return g, nil
}

// run passes on what is harmless, until Shutdown.
func (g *guard) run() {
	for {
		select {
		case p := <-g.NetTransport.PacketCh():
			if p.Buf[0] != withoutPad {
				continue
			}
			select {
			case g.packets <- p:
			case <-g.done:
			}
		case conn := <-g.NetTransport.StreamCh():
			if s := g.admit(conn); s != nil {
				go g.begin(s)
			} else {
				conn.Close() //nolint:errcheck // nothing was written
			}
		case <-g.done:
			return
		}
	}
}

// begin passes a stream on if its first bytes are those of an encrypted message.
func (g *guard) begin(s *stream) {
	err := s.SetDeadline(time.Now().Add(callTimeout))
	if err == nil {
		_, err = io.ReadFull(s.Conn, s.head)
	}
	if err == nil && s.head[0] == encrypted && binary.BigEndian.Uint32(s.head[1:]) > emptyLength && s.head[streamHeader-1] == withoutPad {
		select {
		case g.streams <- s: // memberlist closes it
			return
		case <-g.done:
		}
	}
	s.Close() //nolint:errcheck // nothing was written
}

// PacketCh implements memberlist.Transport.
func (g *guard) PacketCh() <-chan *memberlist.Packet { return g.packets }

// StreamCh implements memberlist.Transport.
func (g *guard) StreamCh() <-chan net.Conn { return g.streams }

// Shutdown implements memberlist.Transport.
func (g *guard) Shutdown() error {
	defer g.stop() // the listeners do not end while they wait for run
	return g.NetTransport.Shutdown()
}

// stream is a connection whose first bytes were read.
type stream struct {
	net.Conn
	head  []byte
	close func() error
}

// admit counts a connection until it is closed. It returns nil if there are too many.
func (g *guard) admit(conn net.Conn) *stream {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.open == maxStreams || g.peers[host] == maxPerAddress {
		return nil
	}
	g.open++
	g.peers[host]++
	return &stream{Conn: conn, head: make([]byte, streamHeader), close: sync.OnceValue(func() error {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.open--
		g.peers[host]--
		if g.peers[host] == 0 {
			delete(g.peers, host)
		}
		return conn.Close()
	})}
}

// Read implements io.Reader.
func (s *stream) Read(b []byte) (int, error) {
	if len(s.head) > 0 {
		n := copy(b, s.head)
		s.head = s.head[n:]
		return n, nil
	}
	return s.Conn.Read(b)
}

// Close implements io.Closer.
func (s *stream) Close() error { return s.close() }
