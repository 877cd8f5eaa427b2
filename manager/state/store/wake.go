package store

import (
	"maps"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/lazymap"
	"holdfast/manager/state/store/internal/records"
)

// KindSet is a set of kinds of objects. The zero value is the empty set.
type KindSet uint64

// Kinds returns a set of kinds.
func Kinds(kinds ...holdfast.Kind) KindSet {
	var set KindSet
	for _, k := range kinds {
		set |= KindSet(changelog.KindsOf(k))
	}
	return set
}

// Has reports whether a kind is in the set.
func (s KindSet) Has(k holdfast.Kind) bool { return changelog.Kinds(s).Has(k) }

// Interest selects the changes that wake a sleeper: all changes to some kinds, and changes to objects of other kinds
// that have, or had before, a given value in an index. It must not be changed once it is in use.
type Interest struct {
	Kinds  KindSet
	Values []Value
}

// Value is a value in an index of a kind, as By.Exact returns it or as a Cue has it.
type Value struct {
	Kind  holdfast.Kind
	Index string
	Value string
}

// Empty reports whether nothing is selected.
func (i Interest) Empty() bool { return i.Kinds == 0 && len(i.Values) == 0 }

// kinds returns all kinds in the interest, including those of the values.
func (i Interest) kinds() KindSet {
	set := i.Kinds
	for _, v := range i.Values {
		set |= Kinds(v.Kind)
	}
	return set
}

// Waker wakes one goroutine when a change is committed that it waits for. Only that goroutine may use it. A sleeping
// goroutine keeps no part of the log in memory.
type Waker struct {
	// C receives a value when the goroutine must wake up.
	C     <-chan struct{}
	c     chan struct{}
	store *MemoryStore

	// The fields below are guarded by the store's events.mu.
	asleep   bool
	interest Interest
	after    uint64   // nothing of interest changed up to this revision
	tracker  *Tracker // that the waker belongs to, or nil
}

// sleepers holds the wakers of sleeping goroutines, by their interest.
type sleepers struct {
	byKinds map[KindSet]map[*Waker]struct{} // most wakers use one of a few sets
	byValue map[holdfast.Kind]map[string]map[string]map[*Waker]struct{}
	// changed is the last revision that changed each kind, or a later revision if the last one is unknown.
	changed map[holdfast.Kind]uint64
}

// NewWaker returns an awake Waker. It holds no resources while awake, so it needs no Close.
func (s *MemoryStore) NewWaker() *Waker {
	c := make(chan struct{}, 1)
	return &Waker{C: c, c: c, store: s}
}

// Sleep reports whether nothing of interest has changed since the given revision. If so, the waker is asleep: C
// receives a value when something of interest changes, and the caller must call Wake before it calls Sleep again. It
// may return false because of other objects of the same kind.
func (w *Waker) Sleep(interest Interest, after uint64) bool {
	w.store.events.mu.Lock()
	defer w.store.events.mu.Unlock()
	s := &w.store.events.sleepers
	kinds := interest.kinds()
	for kind, revision := range s.changed {
		if kinds.Has(kind) && revision > after {
			return false
		}
	}
	w.asleep, w.interest, w.after = true, interest, max(after, w.store.root.Load().Revision)
	s.add(w)
	return true
}

// Wake ends the sleep, whether or not C received a value. It returns a revision up to which nothing of interest
// changed. By continuing from there, a reader does not fall below the floor while only other objects change.
func (w *Waker) Wake() uint64 {
	w.store.events.mu.Lock()
	defer w.store.events.mu.Unlock()
	if w.asleep { // no change has woken it
		w.store.events.sleepers.remove(w)
		w.after = max(w.after, w.store.root.Load().Revision)
	}
	select {
	case <-w.c:
	default:
	}
	return w.after
}

func (s *sleepers) add(w *Waker) {
	if w.interest.Kinds != 0 {
		s.byKinds = lazymap.With(s.byKinds, w.interest.Kinds, lazymap.With(s.byKinds[w.interest.Kinds], w, struct{}{}))
	}
	for _, v := range w.interest.Values {
		byIndex := s.byValue[v.Kind]
		byValue := byIndex[v.Index]
		byValue = lazymap.With(byValue, v.Value, lazymap.With(byValue[v.Value], w, struct{}{}))
		s.byValue = lazymap.With(s.byValue, v.Kind, lazymap.With(byIndex, v.Index, byValue))
	}
}

// remove removes a waker, and the maps that are empty after that.
func (s *sleepers) remove(w *Waker) {
	w.asleep = false
	if set := s.byKinds[w.interest.Kinds]; set != nil {
		delete(set, w)
		if len(set) == 0 {
			delete(s.byKinds, w.interest.Kinds)
		}
	}
	for _, v := range w.interest.Values {
		byValue := s.byValue[v.Kind][v.Index]
		delete(byValue[v.Value], w)
		if len(byValue[v.Value]) == 0 {
			delete(byValue, v.Value)
		}
		if len(byValue) == 0 {
			delete(s.byValue[v.Kind], v.Index)
		}
	}
}

// committed wakes all whose interest includes one of the entry's changes.
func (s *sleepers) committed(e *changelog.Entry) {
	for i := range e.Changes {
		s.note(e.Changes[i].Table.Kind.Number, e.Revision)
	}
	kinds := KindSet(e.ChangedKinds())
	for set, wakers := range s.byKinds {
		if set&kinds != 0 {
			s.wakeAll(wakers, e.Revision, records.Key{}) // trackers wait only for values
		}
	}
	for i := range e.Changes {
		c := &e.Changes[i]
		for index, byValue := range s.byValue[c.Table.Kind.Number] {
			for _, value := range e.Values(i, tables[c.Table.Position].wakingField(index)) {
				s.wakeAll(byValue[value], e.Revision, c.Key())
			}
		}
	}
}

func (s *sleepers) wakeAll(wakers map[*Waker]struct{}, revision uint64, changed records.Key) {
	for w := range wakers {
		if w.tracker != nil {
			w.tracker.note(changed)
		} else if revision > w.after { // it may be waiting for a later revision
			s.wake(w, revision-1)
		}
	}
}

func (s *sleepers) note(kind holdfast.Kind, revision uint64) {
	s.changed = lazymap.With(s.changed, kind, revision)
}

// replaced wakes all, after a snapshot has replaced the state. was is the revision before that.
func (s *sleepers) replaced(was uint64, next *root) {
	s.changed = nil
	for _, t := range tables {
		s.note(t.Kind(), next.log.LastChangeTo(t.Kind()))
	}

	var all []*Waker
	for _, wakers := range s.byKinds {
		all = slices.AppendSeq(all, maps.Keys(wakers))
	}
	for _, byIndex := range s.byValue {
		for _, byValue := range byIndex {
			for _, wakers := range byValue {
				all = slices.AppendSeq(all, maps.Keys(wakers))
			}
		}
	}
	for _, w := range all {
		if w.tracker != nil {
			w.tracker.noteAll()
		} else if w.asleep { // one waker can be in several maps
			s.wake(w, max(w.after, was))
		}
	}
}

func (s *sleepers) wake(w *Waker, after uint64) {
	s.remove(w)
	w.after = after
	w.c <- struct{}{} // does not block: only a sleeping waker gets a value, and only one
}

// LastChanged returns the last revision that changed an object of some kinds, or a later revision if that one is unknown.
func (s *MemoryStore) LastChanged(kinds ...holdfast.Kind) (revision uint64) {
	s.events.mu.Lock()
	defer s.events.mu.Unlock()
	for _, k := range kinds {
		revision = max(revision, s.events.sleepers.changed[k])
	}
	return revision
}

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
	changed map[records.Key]struct{}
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
		if key.Kind == kind {
			ids = append(ids, key.ID)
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
func (t *Tracker) note(key records.Key) {
	if t.unknown || len(t.changed) == maxTracked {
		t.noteAll()
		return
	}
	t.changed = lazymap.With(t.changed, key, struct{}{})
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
