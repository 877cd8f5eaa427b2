package httpapi

import (
	"slices"
	"sync"
	"time"
)

// A watch whose client does not read fills the buffers between the store and this server. It then counts towards maxHeld, and is the first
// to go when memory is short. Its client loses nothing by that, since it can resume.
const (
	// stallBytes is about what those buffers hold: a message at each end of the gRPC stream, and the window between them.
	stallBytes = 4 << 20
	// stallTime is how long a write must block for its watch to count as stalled.
	stallTime = 250 * time.Millisecond

	// maxStarters limits the watches that are catching up and have not stalled. Each fills its buffers at once.
	maxStarters = 16
	// starterGrace is how long a watch may stall before one that is catching up takes its memory. Without it, many slow readers would keep
	// each other from ever getting their initial items.
	starterGrace = 2 * time.Second
)

// memory counts what all requests hold. The zero value is ready.
type memory struct {
	mu      sync.Mutex
	held    int
	stalled []*stall // those that count, in the order in which they began to
}

// acquire reports whether a request may hold more bytes. It drops stalled watches to make room.
func (m *memory) acquire(bytes int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.take(bytes, 0)
}

func (m *memory) release(bytes int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.held -= bytes
}

// take is acquire with the lock held. It spares the watches that have stalled for less than a time.
func (m *memory) take(bytes int, grace time.Duration) bool {
	for m.held+bytes > maxHeld {
		if len(m.stalled) == 0 || time.Since(m.stalled[0].since) < grace {
			return false
		}

		m.stalled[0].drop()
		m.forget(m.stalled[0])
	}

	m.held += bytes
	return true
}

func (m *memory) forget(s *stall) {
	if i := slices.Index(m.stalled, s); i >= 0 {
		m.stalled, m.held = slices.Delete(m.stalled, i, i+1), m.held-stallBytes
	}
}

// stall notices when the client of a watch does not read. The lock of memory guards its fields.
type stall struct {
	memory *memory
	timer  *time.Timer
	since  time.Time // when the present write began; zero between two writes

	drop         func() // breaks the connection
	leaveStarter func() // gives up the place among the starters; nil if the watch has none
}

// during runs a write. s may be nil.
func (s *stall) during(write func() error) error {
	if s == nil {
		return write()
	}

	s.begin()
	defer s.end()
	return write()
}

func (s *stall) begin() {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()

	s.since = time.Now()
	if s.timer == nil {
		s.timer = time.AfterFunc(stallTime, s.count)
	} else {
		s.timer.Reset(stallTime)
	}
}

func (s *stall) end() {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()

	s.since = time.Time{}
	s.timer.Stop()
	s.memory.forget(s)
}

// count makes a watch hold memory, because its write has blocked.
func (s *stall) count() {
	m := s.memory
	m.mu.Lock()
	defer m.mu.Unlock()
	if isOver := s.since.IsZero() || time.Since(s.since) < stallTime; isOver || slices.Contains(m.stalled, s) {
		return
	}

	switch isStarter := s.leaveStarter != nil; {
	case isStarter && m.take(stallBytes, starterGrace):
		s.leaveStarter()
		s.leaveStarter = nil
		m.stalled = append(m.stalled, s)
	case isStarter: // it keeps its place, so that no further watch fills its buffers
		s.timer.Reset(stallTime)
	case m.take(stallBytes, 0):
		m.stalled = append(m.stalled, s)
	default:
		s.drop()
	}
}

// finishStart lets the next watch start, once this one has caught up or has ended.
func (s *stall) finishStart() {
	s.memory.mu.Lock()
	defer s.memory.mu.Unlock()

	if s.leaveStarter != nil {
		s.leaveStarter()
		s.leaveStarter = nil
	}
}
