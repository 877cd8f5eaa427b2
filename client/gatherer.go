package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/status"
)

const (
	// few is the number of requests up to which each is sent at once, in a call of its own.
	few = 4
	// many is the number of waiting requests that are worth a call while others are still on their way.
	many = 32
)

// gatherer sends requests of one sort to an endpoint. The first few go at once. Those that come while these are on their way wait, and
// then go together, which costs much less than a call for each. So a few requests are not delayed, and under load all that wait share one
// call. A request never joins a call that has been sent.
type gatherer[T any] struct {
	carrier carrier[T]
	// patience limits how long requests wait for those that are on their way. 0 means no limit.
	patience time.Duration

	mu      sync.Mutex
	flying  int // requests that are on their way
	waiting []*passenger[T]
	timer   *time.Timer // ends the patience of the waiting requests; may be nil
}

// carrier makes the calls of a gatherer.
type carrier[T any] interface {
	// fit returns how many of the waiting requests fit into one call, but at least 1.
	fit(waiting []*passenger[T]) int
	// send makes one call. If that succeeds, it has put the result into each request.
	send(ctx context.Context, all []*passenger[T]) error
}

// passenger is a request that may be sent with others.
type passenger[T any] struct {
	request T
	flight  *flight[T] // nil while it waits

	done chan struct{} // closed when the fields below are set, and the result in request
	sent bool          // whether a manager may have got it
	err  error         // of the whole flight
}

// flight is a call with several requests. It ends when none of their callers waits any longer.
type flight[T any] struct {
	passengers []*passenger[T]
	left       int             // passengers whose callers still wait; guarded by the gatherer's mu
	ctx        context.Context //nolint:containedctx // the call's own
	cancel     context.CancelFunc
}

// first reports whether few other requests are on their way. Then the caller sends its request alone, and calls land after that.
func (g *gatherer[T]) first() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.flying >= few {
		return false
	}
	g.flying++
	return true
}

// share sends a request together with others, and returns it with its result. It fails if ctx ends, or with the error of the shared call.
// ctx has a flag from withSent.
func (g *gatherer[T]) share(ctx context.Context, request T) (*T, error) {
	p := &passenger[T]{request: request, done: make(chan struct{})}
	g.mu.Lock()
	g.waiting = append(g.waiting, p)
	g.mu.Unlock()
	g.land(0) // some may have landed since first looked

	select {
	case <-p.done:
		if p.sent {
			markSent(ctx)
		}
		return &p.request, p.err
	case <-ctx.Done():
		if g.leave(p) {
			markSent(ctx)
		}
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}

// land ends the flight of some requests, and begins the next one.
func (g *gatherer[T]) land(requests int) {
	if f := g.next(requests); f != nil {
		go g.fly(f)
	}
}

// leave is called when the caller of a request no longer waits. It reports whether the request was sent.
func (g *gatherer[T]) leave(p *passenger[T]) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if p.flight == nil {
		g.waiting = slices.DeleteFunc(g.waiting, func(other *passenger[T]) bool { return other == p })
		return false
	}
	p.flight.left--
	if p.flight.left == 0 {
		p.flight.cancel()
	}
	return true
}

// fly sends a flight, and those after it.
func (g *gatherer[T]) fly(f *flight[T]) {
	for f != nil {
		ctx, sent := withSent(f.ctx)
		err := g.carrier.send(ctx, f.passengers)
		for _, p := range f.passengers {
			p.sent, p.err = sent.Load(), err
			close(p.done)
		}
		f.cancel()
		f = g.next(len(f.passengers))
	}
}

// next ends the flight of some requests. It returns the next flight if it is time for one, or else nil.
func (g *gatherer[T]) next(landed int) (f *flight[T]) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.flying -= landed

	// With only one large flight at a time, the managers would be idle while the client handles its replies, and the other way round.
	isWorthAnother := g.flying < few || len(g.waiting) >= max(many, g.flying)
	if len(g.waiting) > 0 && isWorthAnother {
		f = g.board()
	}

	switch {
	case len(g.waiting) == 0 && g.timer != nil:
		g.timer.Stop()
		g.timer = nil
	case len(g.waiting) > 0 && g.timer == nil && g.patience > 0:
		g.timer = time.AfterFunc(g.patience, g.sendWaiting)
	}
	return f
}

// sendWaiting sends all waiting requests, however many others are on their way.
func (g *gatherer[T]) sendWaiting() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.timer = nil
	for len(g.waiting) > 0 {
		go g.fly(g.board())
	}
}

// board returns a flight with the requests that have waited longest. The caller holds the lock.
func (g *gatherer[T]) board() *flight[T] {
	n := g.carrier.fit(g.waiting)
	f := &flight[T]{passengers: slices.Clone(g.waiting[:n]), left: n}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	g.waiting = slices.Delete(g.waiting, 0, n)
	g.flying += n
	for _, p := range f.passengers {
		p.flight = f
	}
	return f
}
