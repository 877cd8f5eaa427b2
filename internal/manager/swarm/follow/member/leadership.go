package member

import (
	"context"
	"sync"

	"holdfast/errkind"
)

// leadership is who leads the swarm, for calls that go there. Its methods may be called from any goroutine.
type leadership struct {
	mu   sync.Mutex
	id   uint64          // 0: nobody, as far as this member knows
	ctx  context.Context //nolint:containedctx // ends with the leadership
	over context.CancelCauseFunc
}

func newLeadership() *leadership {
	return &leadership{ctx: context.Background(), over: func(error) {}}
}

func errNoLeader() error {
	return errkind.New(errkind.NoLeader, "the swarm has no leader, as far as this manager knows").WithHint("nothing was done: try again")
}

// set records the leader.
func (l *leadership) set(id uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id == l.id {
		return
	}
	l.over(errkind.New(errkind.NoLeader, "the swarm's leader has changed").WithHint("try again"))
	l.id = id
	l.ctx, l.over = context.WithCancelCause(context.Background())
}

// get returns the Raft ID of the leader, or 0.
func (l *leadership) get() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.id
}

// with returns the leader, and a child of ctx that ends with the leadership.
func (l *leadership) with(ctx context.Context) (id uint64, child context.Context, cancel context.CancelFunc, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.id == 0 {
		return 0, nil, nil, errNoLeader()
	}
	child, end := context.WithCancelCause(ctx)
	lead := l.ctx
	stop := context.AfterFunc(lead, func() { end(context.Cause(lead)) })
	return l.id, child, func() { stop(); end(nil) }, nil
}
