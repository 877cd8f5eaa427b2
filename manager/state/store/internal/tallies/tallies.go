package tallies

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/lazymap"
	"holdfast/manager/state/store/internal/records"
)

// Question is what a tally counts: the objects of a table, by their class.
type Question struct {
	Table *records.Table
	By    interface{ Class(o state.Object) any }
}

// Counts has the number of objects in each class.
type Counts map[any]int

// Scan counts all objects of the table.
func (q Question) Scan(all iter.Seq[state.Object]) Counts {
	counts := Counts{}
	for o := range all {
		counts[q.By.Class(o)]++
	}
	return counts
}

func (q Question) follow(counts Counts, c state.Change) {
	if c.New != nil {
		counts[q.By.Class(c.New)]++
	}
	if c.Old != nil {
		class := q.By.Class(c.Old)
		counts[class]--
		if counts[class] == 0 {
			delete(counts, class)
		}
	}
}

// AtHead has the tallies of HEAD, which follow each change. Only writers use it, under the write lock. The zero value is empty.
type AtHead struct{ kept map[Question]Counts }

// Of returns a tally. Only the first call for a question asks for all objects.
func (h *AtHead) Of(q Question, all func() iter.Seq[state.Object]) Counts {
	if h.kept[q] == nil {
		h.kept = lazymap.With(h.kept, q, q.Scan(all()))
	}
	return h.kept[q]
}

// Follow counts a change of HEAD.
func (h *AtHead) Follow(c state.Change) {
	for q, counts := range h.kept {
		if q.Table.Kind.Number == c.Kind {
			q.follow(counts, c)
		}
	}
}

// Cache caches the tallies of some roots. It is no part of the replicated state.
type Cache struct {
	mu   sync.Mutex
	kept map[Question][]rootTally // the one that was used last comes first
}

type rootTally struct {
	revision uint64
	counts   Counts
}

// At returns the tally at the end of a log. It begins with that of an earlier revision if the log connects them, and otherwise asks for
// all objects.
func (c *Cache) At(log *changelog.Log, q Question, all func() iter.Seq[state.Object]) Counts {
	revision := log.Last()
	const keep = 4 // readers of different roots must not displace each other
	c.mu.Lock()
	defer c.mu.Unlock()
	var best rootTally
	for _, k := range c.kept[q] {
		if k.revision >= max(best.revision, log.Floor()) && k.revision <= revision {
			best = k
		}
	}
	if best.counts == nil {
		best.counts = q.Scan(all())
	} else if best.revision < revision {
		best.counts = maps.Clone(best.counts)
		for change := range log.ChangesOf(q.Table, best.revision, revision) {
			q.follow(best.counts, change.Decode())
		}
	}
	others := slices.DeleteFunc(c.kept[q], func(k rootTally) bool { return k.revision == revision })
	c.kept = lazymap.With(c.kept, q, slices.Insert(others[:min(len(others), keep-1)], 0, rootTally{revision, best.counts}))
	return best.counts
}
