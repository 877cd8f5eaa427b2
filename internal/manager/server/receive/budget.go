package receive

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

// budget is an amount of memory that calls share. One peer gets at most perPeer bytes of it.
type budget struct {
	all     *semaphore.Weighted
	perPeer int

	mu    sync.Mutex
	peers map[string]*share
}

// share is the part of the budget that one peer may use. It exists while calls of that peer hold or wait for memory.
type share struct {
	*semaphore.Weighted
	users int
}

func newBudget(perPeer, all int) *budget {
	return &budget{all: semaphore.NewWeighted(int64(all)), perPeer: perPeer, peers: map[string]*share{}}
}

// acquire reserves n bytes for peer. It blocks until they are available, or ctx ends. release returns them.
func (b *budget) acquire(ctx context.Context, peer string, n int) (release func(), err error) {
	share, weight := b.join(peer), int64(n)
	if err := share.Acquire(ctx, weight); err != nil {
		b.leave(peer)
		return nil, err
	}
	if err := b.all.Acquire(ctx, weight); err != nil {
		share.Release(weight)
		b.leave(peer)
		return nil, err
	}
	return func() {
		b.all.Release(weight)
		share.Release(weight)
		b.leave(peer)
	}, nil
}

func (b *budget) join(peer string) *share {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := b.peers[peer]
	if s == nil {
		s = &share{Weighted: semaphore.NewWeighted(int64(b.perPeer))}
		b.peers[peer] = s
	}
	s.users++
	return s
}

func (b *budget) leave(peer string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s := b.peers[peer]; s.users > 1 {
		s.users--
	} else {
		delete(b.peers, peer)
	}
}
