package store

import (
	"fmt"
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
)

// ahead holds the objects that HEAD has in another version than ROOT, because transactions that are not committed yet have
// changed them. Only writers use it, under the write lock.
type ahead struct {
	objects map[holdfast.Kind]map[string]*newer // by ID; apart by kind, since some finders look at all
	byValue map[tableValue][]string             // IDs of objects with a value in an index
	changes int                                 // so far
	log     []step                              // oldest first
	tallies headTallies                         // of all objects of HEAD
}

// newer is an object of HEAD.
type newer struct {
	object   state.Object // nil: it was removed
	data     []byte       // object, encoded
	values   []string     // in the indexes
	revision uint64       // of the last change
	last     uint64       // the last generation, if the object was removed
	since    int          // number of the change with which the object came ahead of ROOT
}

// step is an uncommitted transaction.
type step struct {
	position
	keys []objectKey
}

// tableValue is a value in an index of a table, made by indexValue.
type tableValue struct {
	kind  holdfast.Kind
	value string
}

// at returns an object that is ahead of ROOT, or nil.
func (a *ahead) at(key objectKey) *newer { return a.objects[key.kind][key.id] }

// ofKind returns the objects of a kind that are ahead of ROOT, by ID. The result must not be changed.
func (a *ahead) ofKind(kind holdfast.Kind) map[string]*newer { return a.objects[kind] }

// having returns the IDs of those among them that have a value in an index. The result must not be changed.
func (a *ahead) having(kind holdfast.Kind, value string) []string {
	return a.byValue[tableValue{kind, value}]
}

// mark returns a number for this moment, which grows with each change.
func (a *ahead) mark() int { return a.changes }

// wasAt reports whether an object was already ahead of ROOT at the moment of a mark.
func (a *ahead) wasAt(key objectKey, mark int) bool {
	n := a.at(key)
	return n != nil && n.since <= mark
}

// newer returns the entry for a new version of an object, or for its removal if o is nil.
func (t *AnyTable) newer(o state.Object, revision uint64) (*newer, error) {
	n := &newer{object: o, values: valuesIn(t.kept, o), revision: revision}
	if o == nil {
		return n, nil
	}
	var err error
	if n.data, err = o.Marshal(); err != nil {
		return nil, fmt.Errorf("encode %s %s: %w", t.Noun(), o.GetID(), err)
	}
	return n, nil
}

// set makes next the newest version of an object. It returns what was there, for undo.
func (a *ahead) set(key objectKey, next *newer) *newer {
	was := a.at(key)
	a.changes++
	next.since = a.changes
	if was != nil {
		next.since = was.since
	}
	a.put(key, next)
	return was
}

// put replaces an entry, which is nil if ROOT has the newest version.
func (a *ahead) put(key objectKey, next *newer) {
	if was := a.at(key); was != nil {
		for _, value := range was.values {
			v := tableValue{key.kind, value}
			switch ids := a.byValue[v]; {
			case len(ids) == 1:
				delete(a.byValue, v)
			case ids[0] == key.id: // thousands of tasks can share a value, and they mostly leave in the order in which they came
				a.byValue[v] = ids[1:]
			default:
				at := slices.Index(ids, key.id)
				a.byValue[v] = slices.Delete(ids, at, at+1)
			}
		}
	}
	if next == nil {
		delete(a.objects[key.kind], key.id)
		return
	}
	a.objects = with(a.objects, key.kind, with(a.objects[key.kind], key.id, next))
	for _, value := range next.values {
		v := tableValue{key.kind, value}
		a.byValue = with(a.byValue, v, append(a.byValue[v], key.id))
	}
}

// follow forgets what ROOT has by now. It returns false if ROOT has another transaction than HEAD.
func (a *ahead) follow(now position) bool {
	same := true
	for len(a.log) > 0 && a.log[0].revision <= now.revision {
		s := a.log[0]
		a.log = a.log[1:]
		for _, key := range s.keys {
			if n := a.at(key); n != nil && n.revision <= s.revision {
				a.put(key, nil)
			}
		}
		same = s.revision < now.revision || string(s.txnID) == string(now.txnID)
	}
	return same
}

// overlay returns what a finder that begins now sees, whatever the transaction changes meanwhile.
func (tx *Tx) overlay() overlay {
	if seen, ok := tx.seen.(aheadView); !ok || seen.until != tx.ahead.mark() { // a new one takes an allocation
		tx.seen = aheadView{tx.ahead, tx.ahead.mark()}
	}
	return tx.seen
}

// aheadView is the overlay of a write transaction: the objects that are ahead of ROOT.
type aheadView struct {
	*ahead
	until int
}

// get implements overlay.
func (a aheadView) get(t *AnyTable, id string, _ record) (o state.Object, other bool) {
	n := a.at(objectKey{t.Kind(), id})
	if n == nil {
		return nil, false
	}
	return n.object, true
}

// hides implements overlay.
func (a aheadView) hides(t *AnyTable, r record) bool {
	return a.wasAt(objectKey{t.Kind(), r.id}, a.until)
}

// matching implements overlay.
func (a aheadView) matching(t *AnyTable, x *field, value string, prefix bool) (found []hit) {
	try := func(n *newer) {
		if n.object == nil {
			return
		}
		if h, ok := hitOf(x, n.object, value, prefix); ok {
			found = append(found, h)
		}
	}
	if at := slices.Index(t.kept, x); at >= 0 && !prefix {
		for _, id := range a.having(t.Kind(), indexValue(at, value)) {
			try(a.at(objectKey{t.Kind(), id}))
		}
	} else {
		for _, n := range a.ofKind(t.Kind()) {
			try(n)
		}
	}
	return sortHits(found)
}
