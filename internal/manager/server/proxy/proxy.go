// Package proxy forwards calls from a follower to the leader. It sends the request, its metadata and its deadline on
// unchanged, and returns the leader's reply as it came.
//
//	p := proxy.New(proxy.Config{Leader: leaderAddr, Dial: dial, ...})
//	reply, err := p.Forward(ctx, caller, method, request)
package proxy

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/internal/wire/codec"
)

// Config configures a Proxy. All fields but Sending and NodeID are required.
type Config struct {
	// Leader returns the leader's address, or "" if this manager knows no leader.
	Leader func() string
	// NoLeader returns the error for calls while Leader returns "".
	NoLeader func() error
	// WithLeader returns a child of ctx for a call to the current leader. It ends soon after this manager follows
	// another leader, or none.
	WithLeader func(ctx context.Context) (context.Context, context.CancelFunc)
	Dial       func(addr string) (Conn, error)
	Self       string // the name by which the leader knows this manager
	// NewRequestID returns a request ID for a call that has none. The ID holds a revision, which must be at least seen.
	NewRequestID func(seen uint64) string
	// Sending is called before a call is forwarded, with the request ID that the leader gets.
	Sending func(ctx context.Context, method, id string, request any)
	NodeID  string // of this manager
}

// Conn is a connection to another manager: a *grpc.ClientConn.
type Conn interface {
	grpc.ClientConnInterface
	Close() error
}

// Proxy forwards calls, and keeps one connection to each manager that it has called.
type Proxy struct {
	cfg Config

	mu    sync.Mutex
	conns map[string]Conn
}

// New returns a Proxy. Close it to close its connections.
func New(cfg Config) *Proxy { return &Proxy{cfg: cfg, conns: map[string]Conn{}} }

// Forward sends a call to the leader once, and returns the encoded reply for the codec to send as it is. caller holds
// the headers that say who made the call. It fails with errkind.NoLeader if nothing was sent, and with errkind.UnknownOutcome if the leader
// did not answer. It does not wait for a leader that was replaced or lost: a retry with the same request ID gets the
// outcome from the next leader.
func (p *Proxy) Forward(ctx context.Context, caller metadata.MD, method string, request any) (any, error) {
	reply, err := p.forward(ctx, caller, method, request, 0)
	if now, forgotten := wire.IsForgottenID(err); forgotten && wire.Incoming(ctx, wire.RequestID) == "" {
		return p.forward(ctx, caller, method, request, now) // this manager is far behind, and nothing was done
	}
	// A manager serves for a moment after it was removed, or after the certificate of its connection was replaced. The leader refuses it
	// then, and not its caller, who can use another manager.
	if e, ok := errors.AsType[*errkind.Error](err); ok && e.Kind == errkind.NotAllowed && e.Object == "node" && e.ID == p.cfg.NodeID {
		return nil, errkind.New(errkind.NoLeader, "the leader refuses this manager: %v", e).WithHint("nothing was done: use another manager")
	}
	return reply, err
}

// forward sends a call once. If it has to make a request ID, that holds a revision of at least seen.
func (p *Proxy) forward(ctx context.Context, caller metadata.MD, method string, request any, seen uint64) (any, error) {
	if wire.Incoming(ctx, wire.Forwarded) != "" {
		return nil, errkind.New(errkind.NoLeader, "the call was forwarded to a manager that is not the leader").
			WithHint("an election is under way: try again")
	}
	leaderCtx, cancel := p.cfg.WithLeader(ctx)
	defer cancel()
	addr := p.cfg.Leader()
	if addr == "" {
		return nil, p.cfg.NoLeader()
	}
	conn, err := p.ConnTo(addr)
	if err != nil {
		return nil, notConnected(addr, err)
	}
	var reply codec.Raw
	var trailer metadata.MD
	var to peer.Peer // stays empty if nothing was sent
	headers := p.headers(ctx, caller, seen)
	if p.cfg.Sending != nil {
		p.cfg.Sending(ctx, method, headers.Get(wire.RequestID)[0], request)
	}
	err = conn.Invoke(metadata.NewOutgoingContext(leaderCtx, headers), method, request, &reply, grpc.Trailer(&trailer), grpc.Peer(&to))
	if revision := trailer.Get(wire.Revision); len(revision) > 0 {
		if trailerErr := grpc.SetTrailer(ctx, metadata.Pairs(wire.Revision, revision[0])); trailerErr != nil {
			return nil, trailerErr
		}
	}
	if err != nil {
		return nil, failed(err, addr, to.Addr != nil, leaderCtx.Err() != nil && ctx.Err() == nil)
	}
	return &reply, nil
}

// failed returns the error of a call that the leader did not get, or did not answer. lost reports that this manager
// no longer follows that leader.
func failed(err error, addr string, sent, lost bool) error {
	s := status.Convert(err)
	switch {
	case len(s.Details()) > 0: // the leader's own error
	case s.Code() == codes.Unavailable && !sent:
		return notConnected(addr, err)
	case s.Code() == codes.Unavailable:
		return wire.BrokeOff(addr, err)
	case s.Code() == codes.DeadlineExceeded && sent && !lost:
		return errkind.New(errkind.UnknownOutcome, "the leader at %s did not answer in time", addr).
			WithHint("try again with the same request ID to get the outcome")
	case lost && !sent:
		return errkind.New(errkind.NoLeader, "the connection to the leader at %s was lost before the leader received the call", addr).
			WithHint("nothing was done: try again")
	case lost:
		return errkind.New(errkind.UnknownOutcome, "the connection to the leader at %s was lost before the leader answered", addr).
			WithHint("try again with the same request ID to get the outcome")
	}
	return errkind.FromStatus(err)
}

// notConnected returns the error of a call that was not sent. A manager engine repeats a call that fails with the words "connection error".
func notConnected(addr string, err error) error {
	return &errkind.Error{
		Kind: errkind.NoLeader, Err: err, Hint: "nothing was done: try again",
		Msg: "cannot connect to the leader at " + addr + " because of a connection error: " + errkind.FromStatus(err).Error(),
	}
}

// headers returns the metadata that belongs to the call, and the headers of its caller.
func (p *Proxy) headers(ctx context.Context, caller metadata.MD, seen uint64) metadata.MD {
	out := caller.Copy()
	for _, key := range []string{wire.Read, wire.RequestID, wire.Retry, wire.Message, wire.Format} {
		if value := wire.Incoming(ctx, key); value != "" {
			out.Set(key, value)
		}
	}
	if len(out.Get(wire.RequestID)) == 0 {
		out.Set(wire.RequestID, p.cfg.NewRequestID(seen))
		// The leader must not conclude from this ID that the caller knows Holdfast's fields.
		out.Set(wire.Format, cmp.Or(wire.Incoming(ctx, wire.Format), strconv.Itoa(wire.NoFormat)))
	}
	out.Set(wire.Forwarded, p.cfg.Self)
	return out
}

// Call makes a call of this manager's own to the leader.
func (p *Proxy) Call(ctx context.Context, method string, request, reply any) error {
	ctx, cancel := p.cfg.WithLeader(ctx)
	defer cancel()
	addr := p.cfg.Leader()
	if addr == "" {
		return p.cfg.NoLeader()
	}
	conn, err := p.ConnTo(addr)
	if err != nil {
		return notConnected(addr, err)
	}
	return errkind.FromStatus(conn.Invoke(ctx, method, request, reply))
}

// ConnTo returns the connection to the manager at an address.
func (p *Proxy) ConnTo(addr string) (Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if conn, ok := p.conns[addr]; ok {
		return conn, nil
	}
	conn, err := p.cfg.Dial(addr)
	if err != nil {
		return nil, err
	}
	p.conns[addr] = conn
	return conn, nil
}

// Close closes the connections.
func (p *Proxy) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var first error
	for addr, conn := range p.conns {
		if err := conn.Close(); err != nil && first == nil {
			first = err
		}
		delete(p.conns, addr)
	}
	return first
}
