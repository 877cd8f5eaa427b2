package store

import (
	"slices"
	"sync"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/watch"
)

// publisher replaces the root and publishes the changes in one step, so that a watcher gets exactly the events after
// the view that it started with.
type publisher struct {
	mu       sync.Mutex
	queue    *watch.Queue // nil until somebody watches
	watching []watching   // stopped watchers are removed later
	// closed is not derived from queue: without it, watch would create a new queue after Close, and nobody would close
	// that.
	closed bool

	sleepers sleepers
	growth   growth
}

// watching is a watcher and the kinds that it watches.
type watching struct {
	*watch.Watcher
	kinds KindSet
}

// publish makes a copy of next the root, and publishes the new revisions. The caller may go on to change next.
func (s *MemoryStore) publish(next *root, entries ...*changelog.Entry) {
	published := *next
	published.followLabels(entries)

	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	s.root.Store(&published)
	s.events.growth.check(&published.log)
	var events []any
	for _, e := range entries {
		if s.events.wanted(e) {
			for _, c := range e.Decoded() {
				events = append(events, state.EventChange{Revision: e.Revision, Change: c})
			}
			events = append(events, state.EventCommit{Revision: e.Revision})
		}
		s.events.sleepers.committed(e)
	}
	s.send(events...)
}

// wanted reports whether anybody watches one of the changed kinds. Other changes are not put into the queue.
func (p *publisher) wanted(e *changelog.Entry) bool {
	if len(p.watching) == 0 {
		return false
	}
	kinds := KindSet(e.ChangedKinds())
	for i := 0; i < len(p.watching); {
		switch w := p.watching[i]; {
		case w.kinds&kinds == 0:
			i++
		case w.Err() == nil:
			return true
		default:
			p.watching = slices.Delete(p.watching, i, i+1)
		}
	}
	return false
}

// reset replaces the root with one from a snapshot, which does not continue the old root.
func (s *MemoryStore) reset(next *root) {
	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	s.events.sleepers.replaced(s.root.Load().Revision, next)
	s.root.Store(next)
	s.checkpoint.Store(nil)
	s.events.growth.check(&next.log)
	s.send(state.EventReset{Revision: next.Revision})
}

// send publishes events if there are watchers. The caller holds events.mu.
func (s *MemoryStore) send(events ...any) {
	if len(events) == 0 || s.events.queue == nil || s.events.closed {
		return
	}
	if err := s.events.queue.PublishAll(events); err != nil { // impossible: only Close closes the queue
		s.events.closed = true
	}
}

// ViewAndWatch calls fn with a view, and returns a watcher that gets exactly the events after that view: for each
// revision an EventChange per change and then an EventCommit, and an EventReset when the state was replaced. If kinds
// are given, the watcher gets only their changes, and no events for revisions without any.
//
// If more than limit events wait for the consumer, the watcher is stopped with a watch.SlowError. It holds the revision
// after which the consumer can continue with Changes. Stop the watcher when you are done.
func (s *MemoryStore) ViewAndWatch(limit int, fn func(ReadTx) error, kinds ...holdfast.Kind) (*watch.Watcher, error) {
	set := Kinds(kinds...)
	if len(kinds) == 0 {
		set = ^KindSet(0)
	}
	w, tx, err := s.watch(limit, set)
	if err != nil {
		return nil, err
	}
	if err := fn(tx); err != nil {
		w.Stop() //nolint:errcheck // it fails only if the store was closed, which stopped the watcher
		return nil, err
	}
	return w, nil
}

func (s *MemoryStore) watch(limit int, kinds KindSet) (*watch.Watcher, ReadTx, error) {
	p := &s.events
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, nil, watch.ErrClosed
	}
	if p.queue == nil {
		p.queue = watch.NewQueue()
	}
	tx := s.Root()
	w, err := p.queue.WatchFunc(limit, tx.Revision(), eventsOf(kinds))
	if err != nil {
		return nil, nil, err
	}
	p.watching = slices.DeleteFunc(p.watching, func(w watching) bool { return w.Err() != nil })
	p.watching = append(p.watching, watching{w, kinds})
	return w, tx, nil
}

// eventsOf returns a filter that passes the changes of some kinds, and the commits of revisions with such a change.
func eventsOf(kinds KindSet) func(any) bool {
	some := false // whether the current revision has such a change
	return func(e any) bool {
		switch e := e.(type) {
		case state.EventChange:
			wanted := kinds.Has(e.Kind)
			some = some || wanted
			return wanted
		case state.EventCommit:
			wanted := some
			some = false
			return wanted
		}
		return true
	}
}

// Close stops all watchers. The store can still be read.
func (s *MemoryStore) Close() error {
	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	s.events.closed = true
	if s.events.queue == nil {
		return nil
	}
	return s.events.queue.Close()
}
