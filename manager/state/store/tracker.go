package store

import (
	"slices"

	"holdfast/api/holdfast"
)

// maxTracked limits the number of IDs that a Tracker collects. If more objects change, Take reports that any object may have changed.
const maxTracked = 1024

// Tracker collects the IDs of the changed objects that have, or had before the change, one of some values in an index. Unlike a Waker,
// it is never woken by other objects of the same kind, and it goes on collecting while its goroutine is busy. Only one goroutine may
// use it.
type Tracker struct {
	// C receives a value when there is something to take.
	C     <-chan struct{}
	waker *Waker // stays among the sleepers until Stop

	// The fields below are guarded by the store's events.mu.
	changed map[objectKey]struct{}
	unknown bool // any object may have changed
}

// Track turns a waker that is awake into a tracker for some values. Do not use the waker afterwards, and call Stop when you are done.
func (w *Waker) Track(values ...Value) *Tracker {
	s := w.store
	t := &Tracker{C: w.C, waker: w, unknown: true}
	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	w.asleep, w.interest, w.tracker = true, Interest{Values: values}, t
	s.events.sleepers.add(w)
	return t
}

// Take returns a view of the last committed revision, and the sorted IDs of the objects of one kind that have changed between the previous
// call and that view. Changes to other kinds are forgotten. known is false if any object may have changed: at the first call, after a
// snapshot has replaced the state, and after very many changes.
func (t *Tracker) Take(kind holdfast.Kind) (tx ReadTx, ids []string, known bool) {
	s := t.waker.store
	s.events.mu.Lock()
	tx, changed, known := s.Root(), t.changed, !t.unknown
	t.changed, t.unknown = nil, false
	select {
	case <-t.C:
	default:
	}
	s.events.mu.Unlock()
	for key := range changed {
		if key.kind == kind {
			ids = append(ids, key.id)
		}
	}
	slices.Sort(ids)
	return tx, ids, known
}

// Stop ends the tracking.
func (t *Tracker) Stop() {
	events := &t.waker.store.events
	events.mu.Lock()
	defer events.mu.Unlock()
	events.sleepers.remove(t.waker)
}

// note records the change of an object. The caller holds events.mu.
func (t *Tracker) note(key objectKey) {
	if t.unknown || len(t.changed) == maxTracked {
		t.noteAll()
		return
	}
	t.changed = with(t.changed, key, struct{}{})
	t.signal()
}

// noteAll records that any object may have changed. The caller holds events.mu.
func (t *Tracker) noteAll() {
	t.changed, t.unknown = nil, true
	t.signal()
}

func (t *Tracker) signal() {
	select {
	case t.waker.c <- struct{}{}:
	default:
	}
}
