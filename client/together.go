package client

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/rpc/wire"
)

const (
	// few is the number of writes up to which each is sent at once, in a call of its own.
	few = 4
	// many is the number of waiting writes that are worth a call while others are still on their way.
	many = 32
	// maxTogetherBytes limits the writes that are sent together. A large write is sent alone.
	maxTogetherBytes = 1 << 20
	largeWrite       = 64 << 10
)

// gatherer sends the writes to an endpoint. The first few go at once. Those that come while these are on their way wait, and
// then go together, which costs much less than a call for each. So a few writes are not delayed, and under load all that wait
// share one call.
type gatherer struct {
	client *Client
	conn   *grpc.ClientConn
	// headers name the sender of all its writes. They are nil if that is the client itself.
	headers metadata.MD

	mu      sync.Mutex
	flying  int // writes that are on their way
	waiting []*write
}

// write is a write that may be sent with others.
type write struct {
	holdfast.Write
	flight *flight // nil while it waits

	done   chan struct{} // closed when the fields below are set
	sent   bool          // whether a manager may have got it
	result holdfast.WriteResult
	err    error // of the whole flight
}

// flight is a call with several writes. It ends when none of their callers waits any longer.
type flight struct {
	writes []*write
	left   int             // writes whose callers still wait; guarded by the gatherer's mu
	ctx    context.Context //nolint:containedctx // the call's own
	cancel context.CancelFunc
}

// do makes a write together with others. ctx has a flag from withSent. alone sends the write in a call of its own.
func (g *gatherer) do(ctx context.Context, w *write, reply unmarshaler, alone func() error) error {
	g.join(w)
	select {
	case <-w.done:
	case <-ctx.Done():
		if g.leave(w) {
			markSent(ctx)
		}
		return status.FromContextError(ctx.Err()).Err()
	}
	if w.sent {
		markSent(ctx)
	}
	switch {
	case w.result.Alone, w.err != nil && refusesTogether(w.err):
		return alone()
	case w.err != nil:
		return w.err
	case w.result.Reason != "":
		return errkind.FromInfo(w.result.Reason, w.result.Error, w.result.Details)
	}
	return reply.Unmarshal(w.result.Reply)
}

// refusesTogether reports whether an error says that a call with several writes was not accepted. Then none of them was run,
// and each may succeed alone.
func refusesTogether(err error) bool {
	kind := errkind.Of(errkind.FromStatus(err))
	return kind == errkind.Limit || kind == errkind.Invalid || kind == errkind.NotAllowed
}

// first reports whether few other writes are on their way. Then the caller sends its write alone, and calls land after that.
func (g *gatherer) first() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.flying >= few {
		return false
	}
	g.flying++
	return true
}

// land ends the flight of some writes, and begins the next one.
func (g *gatherer) land(writes int) {
	if f := g.next(writes); f != nil {
		go g.fly(f)
	}
}

// join adds a write to those that wait.
func (g *gatherer) join(w *write) {
	w.done = make(chan struct{})
	g.mu.Lock()
	g.waiting = append(g.waiting, w)
	g.mu.Unlock()
	g.land(0) // some may have landed since first looked
}

// leave is called when the caller of a write no longer waits. It reports whether the write was sent.
func (g *gatherer) leave(w *write) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if w.flight == nil {
		g.waiting = slices.DeleteFunc(g.waiting, func(other *write) bool { return other == w })
		return false
	}
	w.flight.left--
	if w.flight.left == 0 {
		w.flight.cancel()
	}
	return true
}

// fly sends a flight, and those after it.
func (g *gatherer) fly(f *flight) {
	for f != nil {
		g.send(f)
		f.cancel()
		f = g.next(len(f.writes))
	}
}

// next ends the flight of some writes. It returns the next flight if it is time for one, or else nil.
func (g *gatherer) next(landed int) *flight {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.flying -= landed
	// With only one large flight at a time, the managers would be idle while the client handles its replies, and the other way round.
	isWorthAnother := len(g.waiting) >= max(many, g.flying)
	if len(g.waiting) == 0 || g.flying >= few && !isWorthAnother {
		return nil
	}
	n, bytes := 0, 0
	for n < len(g.waiting) && n < wire.MaxTogether && bytes < maxTogetherBytes {
		bytes += len(g.waiting[n].Request)
		n++
	}
	f := &flight{writes: slices.Clone(g.waiting[:n]), left: n}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	g.waiting = slices.Delete(g.waiting, 0, n)
	g.flying += n
	for _, w := range f.writes {
		w.flight = f
	}
	return f
}

// send makes the call of a flight, and passes the results on to the callers of its writes.
func (g *gatherer) send(f *flight) {
	ctx, sent := withSent(f.ctx)
	if g.headers != nil {
		ctx = metadata.NewOutgoingContext(ctx, g.headers)
	}
	ctx = g.client.expecting(ctx)
	request := &holdfast.SendRequest{Writes: make([]holdfast.Write, len(f.writes))}
	for i, w := range f.writes {
		request.Writes[i] = w.Write
	}
	var trailer metadata.MD
	reply := &holdfast.SendResponse{}
	err := g.conn.Invoke(ctx, holdfast.Writes_Send_FullMethodName, request, reply, grpc.Trailer(&trailer))
	if other := g.client.readTrailer(trailer); err == nil {
		err = other
	}
	if err == nil && len(reply.Results) != len(f.writes) {
		err = errkind.New(errkind.UnknownOutcome, "the manager answered %d of %d writes", len(reply.Results), len(f.writes))
	}
	for i, w := range f.writes {
		w.sent, w.err = sent.Load(), err
		if err == nil {
			w.result = reply.Results[i]
		}
		close(w.done)
	}
}
