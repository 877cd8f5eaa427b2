package client

import (
	"sync"

	"holdfast/internal/wire"
)

// senders has a gatherer for each wire.Sender that has writes in progress. Only a manager's client of itself has any.
type senders struct {
	mu     sync.Mutex
	active map[any]*sending
}

type sending struct {
	*writes
	count int // in progress; guarded by senders.mu
}

// enter returns the gatherer of a sender, which uses the same connection as the client's own. Call leave when the write has ended.
func (s *senders) enter(sender *wire.Sender, own *writes) *writes {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active == nil {
		s.active = map[any]*sending{}
	}
	a := s.active[sender.Key]
	if a == nil {
		a = &sending{writes: newWrites(own.client, own.conn, sender.Headers)}
		s.active[sender.Key] = a
	}
	a.count++
	return a.writes
}

func (s *senders) leave(sender *wire.Sender) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.active[sender.Key]
	a.count--
	if a.count == 0 {
		delete(s.active, sender.Key)
	}
}
