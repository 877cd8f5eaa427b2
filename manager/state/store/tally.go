package store

import (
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
	q := question{t, by}
	switch tx := tx.(type) {
	case *Tx:
		if tx.ahead.tallies[q] == nil {
			tx.ahead.tallies = with(tx.ahead.tallies, q, q.scan(tx))
		}
		return tx.ahead.tallies[q]
	case readTx:
		return tx.root.tallies.at(tx.root, q)
	}
	return q.scan(tx)
}

// question is what a tally counts.
type question struct {
	table *AnyTable
	by    Classifier
}

type tally map[any]int

func (q question) scan(tx ReadTx) tally {
	counts := tally{}
	for o := range q.table.find(tx, All()) {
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

// count follows a change of HEAD in its tallies.
func (a *ahead) count(c state.Change) {
	for q, counts := range a.tallies {
		if q.table.config.Kind.Number == c.Kind {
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

// at returns the tally of a root, from that of an earlier one if the change log connects them.
func (c *rootTallies) at(r *root, q question) tally {
	const keep = 4 // readers of different roots must not displace each other
	c.mu.Lock()
	defer c.mu.Unlock()
	var best rootTally
	for _, k := range c.kept[q] {
		if k.revision >= max(best.revision, r.log.floor) && k.revision <= r.revision {
			best = k
		}
	}
	if best.counts == nil {
		best.counts = q.scan(r.read())
	} else if best.revision < r.revision {
		best.counts = maps.Clone(best.counts)
		for change := range (Log{root: r, revision: r.revision}).changesOf(q.table, best.revision) {
			q.follow(best.counts, change.decode())
		}
	}
	others := slices.DeleteFunc(c.kept[q], func(k rootTally) bool { return k.revision == r.revision })
	c.kept = with(c.kept, q, slices.Insert(others[:min(len(others), keep-1)], 0, rootTally{r.revision, best.counts}))
	return best.counts
}
