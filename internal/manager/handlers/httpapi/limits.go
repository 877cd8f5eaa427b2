package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"holdfast/errkind"
)

const (
	maxBody    = 4 << 20 // as a transaction of the store
	maxHeaders = 64 << 10

	defaultPage = 1000
	maxPage     = 10_000

	maxWatchedKinds = 64
	maxWatches      = 500

	// All requests together hold at most maxHeld bytes of bodies, items, pages and unsent events. The first freeBytes of each request do
	// not count, so that small requests pass while large ones are refused.
	maxHeld   = 128 << 20
	freeBytes = 64 << 10

	// maxWorkers limits work whose memory is not known in advance: decoded JSON can be many times larger than its text, and the size of a
	// page is known only when it has arrived.
	maxWorkers = 4

	maxAttempts = 100 // of a write

	headerTimeout  = 10 * time.Second
	callTimeout    = 30 * time.Second
	sendTimeout    = 30 * time.Second // for a reply, or for one event of a watch
	idleTimeout    = 2 * time.Minute
	leaderPatience = 5 * time.Second // an election takes less

	// Before it refuses a request, the server discards up to maxDiscarded bytes of its body. It gives up after discardTimeout, or when the
	// client has sent nothing for discardPause.
	maxDiscarded   = 64 << 20
	discardTimeout = 10 * time.Second
	discardPause   = 2 * time.Second
)

// hold counts memory until the request ends. It does not wait, since requests that wait for each other's memory would all time out.
func (q *request) hold(bytes int) error {
	if more := counted(q.held+bytes) - counted(q.held); more > 0 && !q.server.memory.acquire(more) {
		return q.server.busy("has no memory for another large request")
	}
	q.held += bytes
	return nil
}

// releaseTo releases what was held after q.held had the given value.
func (q *request) releaseTo(held int) {
	if less := counted(q.held) - counted(held); less > 0 {
		q.server.memory.release(less)
	}
	q.held = held
}

func counted(held int) int { return max(0, held-freeBytes) }

func (s *Server) busy(format string, args ...any) error {
	s.cfg.Full()
	return withStatus(http.StatusTooManyRequests,
		errkind.New(errkind.Limit, "this manager %s", fmt.Sprintf(format, args...)).WithHint("try again later, or try another manager"))
}

// errWaited is the error of a request whose context has ended while it waited in this package.
func errWaited(ctx context.Context) error {
	return &errkind.Error{
		Kind: errkind.DeadlineReached, Msg: "this manager is busy or stopping, and nothing was done", Hint: "try again", Err: ctx.Err(),
	}
}

// workers limits how many functions run at the same time. It has a value for each.
type workers chan struct{}

func (w workers) do(ctx context.Context, f func() error) error {
	select {
	case w <- struct{}{}:
		defer func() { <-w }()
		return f()
	case <-ctx.Done():
		return errWaited(ctx)
	}
}

// turns lets the writes of one item run one after another. Otherwise all but one of them would fail with a conflict, and start over.
type turns struct {
	mu    sync.Mutex
	items map[string]*turn
}

type turn struct {
	workers
	requests int // that have or await the turn; guarded by turns.mu
}

func (t *turns) do(ctx context.Context, item string, f func() error) error {
	own := t.count(item, 1)
	defer t.count(item, -1)
	return own.do(ctx, f)
}

// count changes the number of requests for an item, and forgets an item that has none.
func (t *turns) count(item string, change int) *turn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.items == nil {
		t.items = map[string]*turn{}
	}
	own := t.items[item]
	if own == nil {
		own = &turn{workers: make(workers, 1)}
		t.items[item] = own
	}
	own.requests += change
	if own.requests == 0 {
		delete(t.items, item)
	}
	return own
}
