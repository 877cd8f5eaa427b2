package store

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"holdfast/manager/state"
)

// Classifier sorts the objects of a table into classes. It and the classes must be comparable, and there should be few of both.
type Classifier interface {
	Class(o state.Object) any
}

// Tally returns how many objects are in each class. Only the first call reads the table: later ones cost as much as the changes since. The
// result must not be changed. In a transaction, it is valid until the next change.
func (t *AnyTable) Tally(tx ReadTx, by Classifier) map[any]int {
	q := question{table: t.objects, by: by}
	switch tx := tx.(type) {
	case *Tx:
		return tx.ahead.tallies.of(q, func() iter.Seq[state.Object] { return t.find(tx, All()) })
	case readTx:
		return tx.root.tallies.at(&tx.root.log, q, func() iter.Seq[state.Object] { return t.find(tx, All()) })
	}
	return q.scan(t.find(tx, All()))
}

// question is what a tally counts: the objects of a table, by their class.
type question struct {
	table *tree
	by    interface{ Class(o state.Object) any }
}

// tally has the number of objects in each class.
type tally map[any]int

// scan counts all objects of the table.
func (q question) scan(all iter.Seq[state.Object]) tally {
	counts := tally{}
	for o := range all {
		counts[q.by.Class(o)]++
	}
	return counts
}

func (q question) follow(counts tally, c state.Change) {
	if c.New != nil {
		counts[q.by.Class(c.New)]++
	}
	if c.Old != nil {
		class := q.by.Class(c.Old)
		counts[class]--
		if counts[class] == 0 {
			delete(counts, class)
		}
	}
}

// headTallies has the tallies of HEAD, which follow each change. Only writers use it, under the write lock. The zero value is empty.
type headTallies struct{ kept map[question]tally }

// of returns a tally. Only the first call for a question asks for all objects.
func (h *headTallies) of(q question, all func() iter.Seq[state.Object]) tally {
	if h.kept[q] == nil {
		h.kept = with(h.kept, q, q.scan(all()))
	}
	return h.kept[q]
}

// follow counts a change of HEAD.
func (h *headTallies) follow(c state.Change) {
	for q, counts := range h.kept {
		if q.table.kind.Number == c.Kind {
			q.follow(counts, c)
		}
	}
}

// rootTallies caches the tallies of some roots. It is no part of the replicated state.
type rootTallies struct {
	mu   sync.Mutex
	kept map[question][]rootTally // the one that was used last comes first
}

type rootTally struct {
	revision uint64
	counts   tally
}

// at returns the tally at the end of a log. It begins with that of an earlier revision if the log connects them, and otherwise asks for
// all objects.
func (c *rootTallies) at(log *changeLog, q question, all func() iter.Seq[state.Object]) tally {
	revision := log.last()
	const keep = 4 // readers of different roots must not displace each other
	c.mu.Lock()
	defer c.mu.Unlock()
	var best rootTally
	for _, k := range c.kept[q] {
		if k.revision >= max(best.revision, log.floor) && k.revision <= revision {
			best = k
		}
	}
	if best.counts == nil {
		best.counts = q.scan(all())
	} else if best.revision < revision {
		best.counts = maps.Clone(best.counts)
		for change := range log.changesOf(q.table, best.revision, revision) {
			q.follow(best.counts, change.decode())
		}
	}
	others := slices.DeleteFunc(c.kept[q], func(k rootTally) bool { return k.revision == revision })
	c.kept = with(c.kept, q, slices.Insert(others[:min(len(others), keep-1)], 0, rootTally{revision, best.counts}))
	return best.counts
}
