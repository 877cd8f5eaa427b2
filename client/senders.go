package client

import (
	"sync"

	"holdfast/internal/rpc/wire"
)

// senders has a gatherer for each wire.Sender that has writes in progress. Only a manager's client of itself has any.
type senders struct {
	mu     sync.Mutex
	active map[any]*sending
}

type sending struct {
	gatherer
	writes int // in progress; guarded by senders.mu
}

// enter returns the gatherer of a sender, which uses the same connection as the client's own. Call leave when the write has ended.
func (s *senders) enter(sender *wire.Sender, own *gatherer) *gatherer {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active == nil {
		s.active = map[any]*sending{}
	}
	a := s.active[sender.Key]
	if a == nil {
		a = &sending{gatherer: gatherer{client: own.client, conn: own.conn, headers: sender.Headers}}
		s.active[sender.Key] = a
	}
	a.writes++
	return &a.gatherer
}

func (s *senders) leave(sender *wire.Sender) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.active[sender.Key]
	a.writes--
	if a.writes == 0 {
		delete(s.active, sender.Key)
	}
}
