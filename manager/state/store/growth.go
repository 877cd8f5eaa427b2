package store

// growth wakes one waiter when the change log grows over a limit. It costs two comparisons per commit.
type growth struct {
	keep Retention
	over chan struct{} // nil if nobody waits
}

// Growth returns a channel that is closed once the change log exceeds a limit of keep by the same margin as in Excess.
// It ignores keep.Age: the caller needs a timer for that. Only one caller can wait at a time: the next call closes the
// previous channel.
func (s *MemoryStore) Growth(keep Retention) <-chan struct{} {
	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	g := &s.events.growth
	g.wake()
	over := make(chan struct{})
	g.keep, g.over = keep, over
	g.check(&s.root.Load().log)
	return over
}

func (g *growth) check(log *changeLog) {
	if g.over != nil && retention(g.keep).exceeded(log) {
		g.wake()
	}
}

func (g *growth) wake() {
	if g.over != nil {
		close(g.over)
		g.over = nil
	}
}
