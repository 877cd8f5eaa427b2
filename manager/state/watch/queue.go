// Package watch delivers events to consumers in the same process. It uses docker/go-events.
//
//	w, err := q.Watch(100, position)
//	for e := range w.Events() {
//		...
//	}
//	err = w.Err() // why the watcher ended
//
// A publisher never waits for consumers. If more events than its limit wait for a consumer, its watcher ends with a
// SlowError. A Queue may be used from any goroutine, and each consumer gets the events in the order in which they were
// published.
package watch

import (
	"errors"
	"fmt"
	"sync"

	events "github.com/docker/go-events"
)

// ErrSlow means that a watcher ended because its consumer fell behind. The actual error is a *SlowError.
var ErrSlow = errors.New("watch: consumer fell behind")

// SlowError tells a slow consumer where to continue. All events up to Position were delivered to the watcher's channel,
// so the consumer can read the later ones from another source, or start again.
type SlowError struct{ Position uint64 }

// Error implements error.
func (e *SlowError) Error() string { return fmt.Sprintf("%v: continue after %d", ErrSlow, e.Position) }

// Is makes errors.Is(err, ErrSlow) true.
func (e *SlowError) Is(target error) bool { return target == ErrSlow }

// Positioner is implemented by the last event of a position. Later events belong to later positions.
type Positioner interface{ Position() uint64 }

// ErrClosed means that a watcher ended because it was stopped, or its queue was closed.
var ErrClosed = errors.New("watch: closed")

// Queue publishes events to any number of watchers.
type Queue struct {
	broadcaster *events.Broadcaster
}

// NewQueue returns a queue. It runs a goroutine until Close.
func NewQueue() *Queue { return &Queue{broadcaster: events.NewBroadcaster()} }

// Publish sends an event to all watchers, without waiting for their consumers. It fails after Close.
func (q *Queue) Publish(e any) error { return q.broadcaster.Write(e) }

// PublishAll is like a call of Publish for each event, but much faster. The caller must not change the slice afterwards.
func (q *Queue) PublishAll(events []any) error { return q.broadcaster.Write(series(events)) }

// series is several events that pass the broadcaster as one. Each hand-over to it costs a switch to its goroutine.
type series []any

// Watch returns a watcher for all events that are published after the call. position is the position of the last event
// before them. The watcher holds at most limit events that its consumer has not received yet.
func (q *Queue) Watch(limit int, position uint64) (*Watcher, error) {
	return q.WatchFunc(limit, position, func(any) bool { return true })
}

// WatchFunc is like Watch, but delivers only the events for which wants returns true. wants is called for each event,
// in order, from one goroutine at a time, and must not block.
func (q *Queue) WatchFunc(limit int, position uint64, wants func(any) bool) (*Watcher, error) {
	w := &Watcher{queue: q, c: make(chan any, limit), wants: wants, position: position}
	if err := q.broadcaster.Add(w); err != nil {
		return nil, err
	}
	return w, nil
}

// Close closes the queue and ends all watchers.
func (q *Queue) Close() error { return q.broadcaster.Close() }

// Watcher receives the events of a queue for one consumer.
type Watcher struct {
	queue *Queue
	c     chan any
	wants func(any) bool // only Write calls it

	mu       sync.Mutex
	position uint64 // the last position whose events were all sent to c
	err      error  // set once c is closed
}

var _ events.Sink = (*Watcher)(nil)

// Events returns the channel of events. It is closed when the watcher ends. Err then returns the reason.
func (w *Watcher) Events() <-chan any { return w.c }

// Err returns the reason why the watcher ended, or nil while it is active.
func (w *Watcher) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Stop removes the watcher from its queue. It may be called more than once.
func (w *Watcher) Stop() error {
	err := w.queue.broadcaster.Remove(w)
	w.end(ErrClosed)
	return err
}

// Write implements events.Sink. The queue calls it with each event.
func (w *Watcher) Write(e events.Event) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return events.ErrSinkClosed
	}
	all, isSeries := e.(series)
	if !isSeries {
		return w.deliver(e)
	}
	for _, e := range all {
		if err := w.deliver(e); err != nil {
			return err
		}
	}
	return nil
}

// deliver passes one event to the consumer. The caller holds the lock.
func (w *Watcher) deliver(e any) error {
	if !w.wants(e) {
		return nil
	}
	select {
	case w.c <- e:
		if p, ok := e.(Positioner); ok {
			w.position = p.Position()
		}
		return nil
	default:
		w.err = &SlowError{w.position}
		close(w.c)
		return events.ErrSinkClosed
	}
}

// Close implements events.Sink. The queue calls it when it is closed.
func (w *Watcher) Close() error {
	w.end(ErrClosed)
	return nil
}

func (w *Watcher) end(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = err
		close(w.c)
	}
}
