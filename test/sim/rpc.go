package sim

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/proxy"
	"holdfast/internal/manager/server/socket"
	"holdfast/internal/wire/codec"
	"holdfast/manager/state"
)

// Methods of the simulated gRPC service.
const (
	methodWrite   = "/sim/write"
	methodRead    = "/sim/read"
	methodChanges = "/sim/changes"
)

func methods() map[string]call.Method {
	return map[string]call.Method{
		methodWrite: {Class: call.Writing, Callers: call.Operators}, methodRead: {Class: call.Reading, Callers: call.Operators},
		methodChanges: {Class: call.Local, Callers: call.Operators},
	}
}

func unaryInfo(method string) *grpc.UnaryServerInfo { return &grpc.UnaryServerInfo{FullMethod: method} }

// request is an encoded operation.
type request struct{ data []byte }

// MarshalToSizedBuffer writes the encoded operation. The interceptor needs this and Size.
func (r *request) MarshalToSizedBuffer(buffer []byte) (int, error) { return copy(buffer, r.data), nil }

// Size returns the length of the encoded operation.
func (r *request) Size() int { return len(r.data) }

// rpc is one call over the simulated network.
type rpc struct {
	c       *cluster
	caller  *group
	outcome *state.Outcome
	data    []byte
	trailer metadata.MD
}

// reply answers the caller after d. Only the first reply counts.
func (r *rpc) reply(d time.Duration, data []byte, trailer metadata.MD, err error) {
	r.c.after(d, func() {
		if _, known := r.outcome.Known(); known {
			return
		}
		r.data, r.trailer = data, trailer
		r.outcome.Set(err)
		r.caller.poll()
	})
}

// breakOff fails the call after d because of a broken connection.
func (r *rpc) breakOff(d time.Duration) {
	r.reply(d, nil, nil, status.Error(codes.Unavailable, "the connection broke"))
}

// errRefused is the error of a call that did not reach a process.
var errRefused = status.Error(codes.Unavailable, "connection refused")

// call makes a call to a member and waits for the answer, or until ctx ends. from is 0 for a client.
func (c *cluster) call(ctx context.Context, caller *group, from, to uint64, method string, data []byte, md metadata.MD,
) ([]byte, metadata.MD, error) {
	r := &rpc{c: c, caller: caller, outcome: state.NewOutcome()}
	c.after(c.delay(), func() {
		m := c.machineOf(to)
		switch {
		case m == nil || m.proc == nil:
			r.reply(c.upTo(20*time.Millisecond), nil, nil, errRefused)
		case c.cuts[link{from, to}] || !c.calm && c.chance(c.profile.loseCall):
			r.breakOff(c.upTo(2 * time.Second))
		default:
			m.proc.accept(ctx, r, from, method, data, md)
		}
	})
	wait(ctx, r.outcome.Done(), nil)
	err, known := r.outcome.Known()
	if !known {
		return nil, nil, status.Error(codes.Canceled, "the caller gave up")
	}
	return r.data, r.trailer, err
}

// trailers collects the trailers of a call, as grpc's transport does.
type trailers struct{ md metadata.MD }

// Method implements grpc.ServerTransportStream.
func (*trailers) Method() string { return "" }

// SetHeader implements grpc.ServerTransportStream.
func (*trailers) SetHeader(metadata.MD) error { return nil }

// SendHeader implements grpc.ServerTransportStream.
func (*trailers) SendHeader(metadata.MD) error { return nil }

// SetTrailer implements grpc.ServerTransportStream.
func (t *trailers) SetTrailer(md metadata.MD) error {
	t.md = metadata.Join(t.md, md)
	return nil
}

// scope is a context that an event of the simulation ends. The contexts of calls that were made within it end
// too, after a network delay.
type scope struct {
	cancel context.CancelFunc
	within []func()
	ended  bool
}

type scopeKey struct{}

func newScope(parent context.Context) (context.Context, *scope) {
	ctx, cancel := context.WithCancel(parent)
	s := &scope{cancel: cancel}
	return context.WithValue(ctx, scopeKey{}, s), s
}

// end ends the scope now.
func (s *scope) end() {
	s.cancel()
	s.ended = true
	for _, end := range s.within {
		end()
	}
	s.within = nil
}

// onEnd runs end when the scope ends, or now if it has already ended.
func (s *scope) onEnd(end func()) {
	if s.ended {
		end()
		return
	}
	s.within = append(s.within, end)
}

// accept receives a call and answers it in a task of its own.
func (p *process) accept(caller context.Context, r *rpc, from uint64, method string, data []byte, md metadata.MD) {
	p.waiting = append(p.waiting, r)
	ctx, sc := newScope(context.Background())
	if outer, ok := caller.Value(scopeKey{}).(*scope); ok {
		outer.onEnd(func() {
			p.do(p.delay(), func() {
				sc.end()
				p.calls.poll()
			})
		})
	}
	p.do(0, func() { p.serve(ctx, sc, r, from, method, data, md) })
}

func (p *process) serve(ctx context.Context, sc *scope, r *rpc, from uint64, method string, data []byte, md metadata.MD) {
	t := &trailers{}
	ctx = grpc.NewContextWithServerTransportStream(metadata.NewIncomingContext(ctx, md), t)
	ctx = grpcpeer.NewContext(ctx, p.peerOf(from))
	p.calls.start(ctx, fmt.Sprintf("%s %s from n%d since %v", method, data, from, p.now), func(ctx context.Context) {
		defer sc.cancel()
		reply, err := p.handle(ctx, method, &request{data})
		p.waiting = slices.DeleteFunc(p.waiting, func(o *rpc) bool { return o == r })
		out := p.encode(reply)
		if p.cuts[link{p.id, from}] || !p.calm && p.chance(p.profile.loseCall) {
			r.breakOff(p.upTo(2 * time.Second))
			return
		}
		if p.dead { // the interceptor turned the kill's panic into an error, but a dead process cannot answer
			r.breakOff(p.delay())
			return
		}
		r.reply(p.delay(), out, t.md, err)
	})
}

// peerOf returns the peer of a call: a local user, or another manager. User names differ between machines, so
// a client that retries through another member is another user there.
func (p *process) peerOf(from uint64) *grpcpeer.Peer {
	if from == 0 {
		return &grpcpeer.Peer{Addr: &net.UnixAddr{}, AuthInfo: socket.Peer{User: fmt.Sprint(userOn, p.id)}}
	}
	certificate := &x509.Certificate{Subject: pkix.Name{
		CommonName: fmt.Sprint("n", from), OrganizationalUnit: []string{string(ca.Manager)}, Organization: []string{clusterID},
	}}
	return &grpcpeer.Peer{Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}, AuthInfo: credentials.TLSInfo{
		State: tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{certificate}}},
	}}
}

// userOn is the prefix of user names; the ID of their machine follows.
const userOn = "user on n"

// encode returns the encoded reply.
func (c *cluster) encode(reply any) []byte {
	if raw, ok := reply.(*codec.Raw); ok {
		return *raw
	}
	data, err := json.Marshal(reply)
	if err != nil {
		c.fail("replies can be encoded", "%v", err)
	}
	return data
}

// conn is a connection from one manager to another, for the proxy.
type conn struct {
	from *process
	to   uint64
}

func (p *process) dial(addr string) (proxy.Conn, error) {
	for _, m := range p.machines {
		if peer(m.id).Addr[1:] == addr[1:] { // at its old or new address
			return &conn{p, m.id}, nil
		}
	}
	return nil, errors.New("nobody is there")
}

// Invoke implements grpc.ClientConnInterface.
func (c *conn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	r, ok := args.(*request)
	if !ok {
		return errkind.New(errkind.Internal, "a request of type %T", args)
	}
	md, _ := metadata.FromOutgoingContext(ctx)
	data, trailer, err := c.from.call(ctx, &c.from.calls, c.from.id, c.to, method, r.data, md)
	for _, o := range opts {
		switch o := o.(type) {
		case grpc.TrailerCallOption:
			*o.TrailerAddr = trailer
		case grpc.PeerCallOption: // like grpc: set only if the call was sent
			if !errors.Is(err, errRefused) {
				o.PeerAddr.Addr = &net.UnixAddr{}
			}
		}
	}
	if raw, isRaw := reply.(*codec.Raw); isRaw {
		*raw = data
	}
	return err
}

// NewStream implements grpc.ClientConnInterface. There are no streams in the simulation.
func (c *conn) NewStream(context.Context, *grpc.StreamDesc, string, ...grpc.CallOption) (grpc.ClientStream, error) {
	return nil, errkind.New(errkind.Internal, "no streams")
}

// Close implements proxy.Conn.
func (c *conn) Close() error { return nil }
