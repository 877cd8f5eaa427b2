package watchapi

import (
	"iter"
	"slices"
	"sync"
	"weak"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	// fewChanges is the size up to which a revision is scanned, so that ordinary writes cause no index and take no lock here.
	fewChanges = 8
	// indexSlots is how far apart streams can be, in revisions, before they displace each other's indexes.
	indexSlots = 256
)

// largeRevisions lets all streams share the work of finding their changes in a revision that has many.
//
// Otherwise each stream that is awake would test each change. Thousands of streams would keep each other behind, and so awake, until the
// manager no longer answers in time. The zero value is ready to use.
type largeRevisions struct {
	slots [indexSlots]indexSlot
}

// indexSlot refers to the index of one revision. The reference is weak, so that an idle manager keeps no objects in memory for it.
type indexSlot struct {
	mu    sync.Mutex
	index weak.Pointer[revisionIndex]
}

// revisionIndex finds the changes of a revision by the values that their objects have, or had before.
type revisionIndex struct {
	entry     store.Entry
	changes   []state.Change
	positions map[indexName]map[string][]int // filled when a stream first asks for an index
}

type indexName struct {
	kind  holdfast.Kind
	index string
}

// changes returns the changes of a revision with their positions, in order. It may leave out those that are of no interest.
func (r *largeRevisions) changes(e store.Entry, interest store.Interest) iter.Seq2[int, state.Change] {
	return func(yield func(int, state.Change) bool) {
		if e.Len() <= fewChanges || interest.Kinds != 0 {
			slices.All(e.Changes())(yield)
			return
		}

		all, positions := r.slots[e.Revision()%indexSlots].find(e, interest.Values)
		for _, i := range positions {
			if !yield(i, all[i]) {
				return
			}
		}
	}
}

// find returns all changes of a revision, and the sorted positions of those that have one of some values.
func (s *indexSlot) find(e store.Entry, values []store.Value) (all []state.Change, positions []int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.index.Value()
	if x == nil || x.entry != e {
		x = &revisionIndex{entry: e, changes: e.Changes(), positions: map[indexName]map[string][]int{}}
		s.index = weak.Make(x)
	}

	for _, v := range values {
		positions = append(positions, x.byValue(indexName{v.Kind, v.Index})[v.Value]...)
	}
	slices.Sort(positions)
	return x.changes, slices.Compact(positions)
}

func (x *revisionIndex) byValue(name indexName) map[string][]int {
	if known, ok := x.positions[name]; ok {
		return known
	}

	table, positions := store.TableOf(name.kind), map[string][]int{}
	for i, c := range x.changes {
		for _, o := range [...]state.Object{c.Old, c.New} {
			if c.Kind != name.kind || o == nil {
				continue
			}
			for _, value := range table.Values(name.index, o) {
				positions[value] = append(positions[value], i)
			}
		}
	}
	x.positions[name] = positions
	return positions
}
