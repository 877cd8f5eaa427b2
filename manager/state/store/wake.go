package store

import (
	"maps"
	"slices"

	"github.com/gogo/protobuf/types"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// KindSet is a set of kinds of objects. The zero value is the empty set.
type KindSet uint64

// Kinds returns a set of kinds.
func Kinds(kinds ...holdfast.Kind) KindSet {
	var set KindSet
	for _, k := range kinds {
		set |= KindSet(bit(k))
	}
	return set
}

// Has reports whether a kind is in the set.
func (s KindSet) Has(k holdfast.Kind) bool { return kindMask(s).has(k) }

// kindMask is a set of kinds of objects. The zero value is the empty set.
type kindMask uint64

// bit returns the set with one kind. No two kinds share a bit: SwarmKit's numbers are small, and ours start at 1000.
func bit(k holdfast.Kind) kindMask { return 1 << (uint(k) % 64) }

// has reports whether a kind is in the set.
func (s kindMask) has(k holdfast.Kind) bool { return s&bit(k) != 0 }

// changedKinds returns the kinds of the entry's changes.
func (e *logEntry) changedKinds() (set kindMask) {
	for i := range e.changes {
		set |= bit(e.changes[i].table.kind.Number)
	}
	return set
}

// Interest selects the changes that wake a sleeper: all changes to some kinds, and changes to objects of other kinds
// that have, or had before, a given value in an index. It must not be changed once it is in use.
type Interest struct {
	Kinds  KindSet
	Values []Value
}

// Value is a value in an index of a kind, as returned by By.Exact.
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
	w.asleep, w.interest, w.after = true, interest, max(after, w.store.root.Load().revision)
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
		w.after = max(w.after, w.store.root.Load().revision)
	}
	select {
	case <-w.c:
	default:
	}
	return w.after
}

func (s *sleepers) add(w *Waker) {
	if w.interest.Kinds != 0 {
		s.byKinds = with(s.byKinds, w.interest.Kinds, with(s.byKinds[w.interest.Kinds], w, struct{}{}))
	}
	for _, v := range w.interest.Values {
		byIndex := s.byValue[v.Kind]
		byValue := byIndex[v.Index]
		byValue = with(byValue, v.Value, with(byValue[v.Value], w, struct{}{}))
		s.byValue = with(s.byValue, v.Kind, with(byIndex, v.Index, byValue))
	}
}

// with returns m with an entry added. It creates the map if m is nil.
func with[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil {
		m = map[K]V{}
	}
	m[key] = value
	return m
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
func (s *sleepers) committed(e *logEntry) {
	for i := range e.changes {
		s.note(e.changes[i].table.kind.Number, e.revision)
	}
	kinds := KindSet(e.changedKinds())
	for set, wakers := range s.byKinds {
		if set&kinds != 0 {
			s.wakeAll(wakers, e.revision, objectKey{}) // trackers wait only for values
		}
	}
	for i := range e.changes {
		c := &e.changes[i]
		for index, byValue := range s.byValue[c.table.kind.Number] {
			for _, value := range e.values(i, tables[c.table.position].index(index)) {
				s.wakeAll(byValue[value], e.revision, c.key())
			}
		}
	}
}

func (s *sleepers) wakeAll(wakers map[*Waker]struct{}, revision uint64, changed objectKey) {
	for w := range wakers {
		if w.tracker != nil {
			w.tracker.note(changed)
		} else if revision > w.after { // it may be waiting for a later revision
			s.wake(w, revision-1)
		}
	}
}

func (s *sleepers) note(kind holdfast.Kind, revision uint64) {
	s.changed = with(s.changed, kind, revision)
}

// replaced wakes all, after a snapshot has replaced the state. was is the revision before that.
func (s *sleepers) replaced(was uint64, next *root) {
	s.changed = nil
	for _, t := range tables {
		s.note(t.Kind(), next.log.lastChangeTo(t.Kind()))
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

// Entry is one revision of the log. It is cheaper than Revision, for readers of many revisions.
type Entry struct{ e *logEntry }

// Revision returns the entry's revision.
func (e Entry) Revision() uint64 { return e.e.revision }

// Changes returns the entry's changes. They are shared with the log and must not be changed.
func (e Entry) Changes() []state.Change { return e.e.decoded() }

// Encoded returns the new version of the object in a change, in its encoded form, or nil if the object was removed. It is
// shared with the log and must not be changed.
func (e Entry) Encoded(change int) []byte { return e.e.changes[change].now.data }

// At returns the time of the transaction. It is shared with the log and must not be changed.
func (e Entry) At() *types.Timestamp { return e.e.at }

// Request returns the request that made the change.
func (e Entry) Request() state.Request { return e.e.request() }

// maxEntriesBytes is the size at which Entries stops, even if there is room in the buffer: a slow reader keeps the
// entries in memory.
const maxEntriesBytes = 1 << 20

// Entries appends the revisions after the given one to buffer, oldest first, until its capacity is used. It also
// returns the revision from which the next call continues. It fails with errkind.OutOfRange, with the floor in the
// error, if some of the revisions were compacted. A revision that does not exist yet is not an error. It does not
// block.
func (s *MemoryStore) Entries(after uint64, buffer []Entry) ([]Entry, uint64, error) {
	r := s.root.Load()
	if after >= r.revision {
		return buffer, after, nil
	}
	if err := r.check(after); err != nil {
		return buffer, after, err
	}
	bytes := 0
	for e := range r.log.forward(after, r.revision, allBlocks) {
		if len(buffer) == cap(buffer) || bytes > maxEntriesBytes {
			return buffer, after, nil
		}
		buffer = append(buffer, Entry{e})
		after = e.revision
		bytes += e.weight() // a removal is small, but its entry has the whole object
	}
	return buffer, after, nil
}
