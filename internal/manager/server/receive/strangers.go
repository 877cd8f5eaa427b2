package receive

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"

	"holdfast/errkind"
)

const (
	// strangerMessage is the longest message of a stranger: there is a certificate request in it.
	strangerMessage = 16 << 10
	// strangerErrors is how many calls that are not allowed a stranger can make on one connection.
	strangerErrors = 100

	logInterval = time.Minute
)

// StrangerLimits bound what peers without a certificate can do to a server. 0 means the default.
type StrangerLimits struct {
	Handshake   time.Duration // until a connection has shown who is at its other end
	Connections int           // at the same time, and handshakes at the same time
	PerAddress  int           // those from one address, or one /64 of IPv6
	Streams     int           // calls at the same time on one connection, which bound what the server holds for it
	Calls       int           // from one address in a minute, which limits how often a join token can be guessed
}

// DefaultStrangerLimits returns the default limits.
func DefaultStrangerLimits() StrangerLimits {
	return StrangerLimits{Handshake: 10 * time.Second, Connections: 1000, PerAddress: 100, Streams: 2, Calls: 1000}
}

func (l StrangerLimits) orDefault() StrangerLimits {
	d := DefaultStrangerLimits()
	return StrangerLimits{
		cmp.Or(l.Handshake, d.Handshake), cmp.Or(l.Connections, d.Connections), cmp.Or(l.PerAddress, d.PerAddress),
		cmp.Or(l.Streams, d.Streams), cmp.Or(l.Calls, d.Calls),
	}
}

// Strangers limits what peers without a certificate can do to a server. Use its credentials and its Tap:
//
//	s := &receive.Strangers{TransportCredentials: creds, Allowed: allowed, Logger: logger}
//	grpc.NewServer(grpc.Creds(s), grpc.InTapHandle(s.Tap))
//
// Peers with a certificate are limited only while they prove who they are. So nodes can connect while strangers hold all
// the connections that they may have.
type Strangers struct {
	credentials.TransportCredentials
	Allowed func(method string) bool                      // reports whether strangers may call a method
	Refused func(from net.Addr, method string, err error) // called for each call that is not allowed, and each certificate that is not valid; may be nil
	Limited func()                                        // called whenever one of the limits refuses something; may be nil
	Logger  *slog.Logger
	Limits  StrangerLimits

	mu         sync.Mutex
	handshakes connections // of all peers
	strangers  connections
	minute     time.Time            // in which calls counts
	calls      map[netip.Prefix]int // by address
	refused    refusals
	loggedAt   time.Time
}

// refusals counts what each limit has refused since the start.
type refusals struct{ handshakes, connections, streams, calls int }

// connections counts connections.
type connections struct {
	from map[netip.Prefix]int
	all  int
}

// stranger is the AuthInfo of a connection without a certificate.
type stranger struct {
	credentials.AuthInfo
	conn   net.Conn
	calls  atomic.Int32 // in progress
	errors atomic.Int32
}

// strangerConn is a connection that counts until it is closed.
type strangerConn struct {
	net.Conn
	release func()
}

// Close implements net.Conn.
func (c strangerConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// ServerHandshake implements credentials.TransportCredentials.
func (s *Strangers) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	from := network(conn.RemoteAddr())
	shaken, err := s.enter(&s.handshakes, from)
	if err != nil {
		return nil, nil, err
	}
	if err := conn.SetDeadline(time.Now().Add(s.Limits.orDefault().Handshake)); err != nil { // gRPC removes it afterwards
		shaken()
		return nil, nil, err
	}
	secured, info, err := s.TransportCredentials.ServerHandshake(conn)
	shaken()
	if slow, ok := errors.AsType[net.Error](err); ok && slow.Timeout() {
		s.count(&s.refused.handshakes, from)
	}
	if bad, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && s.Refused != nil {
		s.Refused(conn.RemoteAddr(), "connect", errkind.New(errkind.NotAllowed, "%v", bad))
	}
	if err != nil {
		return nil, nil, err
	}
	if t, ok := info.(credentials.TLSInfo); ok && len(t.State.VerifiedChains) > 0 {
		return secured, info, nil
	}
	closed, err := s.enter(&s.strangers, from)
	if err != nil {
		return nil, nil, errors.Join(err, secured.Close())
	}
	return strangerConn{secured, closed}, &stranger{AuthInfo: info, conn: secured}, nil
}

// Clone implements credentials.TransportCredentials. The copy has the same limits.
func (s *Strangers) Clone() credentials.TransportCredentials { return s }

// network returns the address whose connections are counted together. A machine has a whole /64 of IPv6.
func network(a net.Addr) netip.Prefix {
	tcp, ok := a.(*net.TCPAddr)
	if !ok {
		return netip.Prefix{}
	}
	ip := tcp.AddrPort().Addr().Unmap().WithZone("")
	bits := 64
	if ip.Is4() {
		bits = 32
	}
	return netip.PrefixFrom(ip, bits).Masked()
}

// enter counts a connection until leave is called. It fails if there are too many.
func (s *Strangers) enter(c *connections, from netip.Prefix) (leave func(), err error) {
	if !s.admit(c, from) {
		s.count(&s.refused.connections, from)
		return nil, errkind.New(errkind.Limit, "too many connections without a certificate")
	}
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.all--
		c.from[from]--
		if c.from[from] == 0 {
			delete(c.from, from)
		}
	}), nil
}

func (s *Strangers) admit(c *connections, from netip.Prefix) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.Limits.orDefault(); c.all >= l.Connections || c.from[from] >= l.PerAddress {
		return false
	}
	if c.from == nil {
		c.from = map[netip.Prefix]int{}
	}
	c.from[from]++
	c.all++
	return true
}

// count adds a refusal to one of the counters, and logs them all from time to time.
func (s *Strangers) count(counter *int, from netip.Prefix) {
	s.mu.Lock()
	defer s.mu.Unlock()
	*counter++
	if s.Limited != nil {
		s.Limited()
	}
	if now := time.Now(); now.Sub(s.loggedAt) >= logInterval {
		s.loggedAt = now
		s.Logger.Warn("unauthenticated peers reached a limit; the counts are the refusals since this manager started",
			"handshakes", s.refused.handshakes,
			"connections", s.refused.connections, "streams", s.refused.streams, "calls", s.refused.calls, "last", from.Addr())
	}
}

// mayCall reports whether there were not too many calls from an address in this minute.
func (s *Strangers) mayCall(from netip.Prefix) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if minute := time.Now().Truncate(time.Minute); !minute.Equal(s.minute) {
		s.minute, s.calls = minute, map[netip.Prefix]int{}
	}
	if s.calls[from] >= s.Limits.orDefault().Calls {
		return false
	}
	s.calls[from]++
	return true
}

// Tap is a tap.ServerInHandle. It ends calls of strangers before anything of their requests is read.
func (s *Strangers) Tap(ctx context.Context, info *tap.Info) (context.Context, error) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return ctx, nil
	}
	who, ok := p.AuthInfo.(*stranger)
	if !ok {
		return ctx, nil
	}
	if !s.Allowed(info.FullMethodName) {
		err := errkind.New(errkind.NotAllowed, "a caller without a certificate may not make this request").
			WithHint("create a certificate on a manager: ctl cluster client-cert NAME")
		if s.Refused != nil {
			s.Refused(p.Addr, info.FullMethodName, err)
		}
		if who.errors.Add(1) > strangerErrors { // gRPC keeps a little of each until the connection ends
			who.conn.Close() //nolint:errcheck // the peer is a stranger
		}
		return ctx, errkind.Status(err).Err()
	}
	from := network(p.Addr)
	if !s.mayCall(from) {
		s.count(&s.refused.calls, from)
		return ctx, errkind.Status(errkind.New(errkind.Limit, "too many calls without a certificate from this address").
			WithHint("try again in a minute")).Err()
	}
	if int(who.calls.Add(1)) > s.Limits.orDefault().Streams {
		who.calls.Add(-1)
		s.count(&s.refused.streams, from)
		return ctx, errkind.Status(errkind.New(errkind.Limit, "too many calls without a certificate at the same time").
			WithHint("wait for the other calls to finish, and try again")).Err()
	}
	context.AfterFunc(ctx, func() { who.calls.Add(-1) })
	return ctx, nil
}
