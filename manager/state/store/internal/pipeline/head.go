package pipeline

import (
	"slices"

	"holdfast/api/holdfast"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/lazymap"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/tallies"
	"holdfast/manager/state/store/internal/usage"
)

// Head is the leader's newest state, on which the next transaction runs: ROOT, and what is ahead of it.
type Head struct {
	changelog.Position
	Term  uint64
	Ahead Ahead
	Usage usage.Usage
}

// NewHead returns a HEAD that equals ROOT, which is at a position and has a usage.
func NewHead(term uint64, at changelog.Position, used usage.Usage) *Head {
	return &Head{Position: at, Term: term, Usage: used.Clone()}
}

// Advance moves HEAD past a transaction that is not committed yet. keys are the objects that it has put ahead of ROOT.
func (h *Head) Advance(to changelog.Position, changes []state.Change, keys []records.Key) {
	h.Position = to
	h.Ahead.log = append(h.Ahead.log, step{to, keys})
	h.Usage.Follow(changes)
}

// Ahead holds the objects that HEAD has in another version than ROOT, because transactions that are not committed yet have
// changed them. Only writers use it, under the write lock.
type Ahead struct {
	objects map[holdfast.Kind]map[string]*Object // by ID; apart by kind, since some finders look at all
	byValue map[tableValue][]string              // IDs of objects with a value in an index
	changes int                                  // so far
	log     []step                               // oldest first
	Tallies tallies.AtHead                       // of all objects of HEAD
}

// Object is an object of HEAD.
type Object struct {
	Decoded        state.Object // nil: it was removed
	Data           []byte       // Decoded, encoded
	Values         []string     // in the indexes
	Revision       uint64       // of the last change
	LastGeneration uint64       // set if the object was removed
	since          int          // number of the change with which the object came ahead of ROOT
}

// step is an uncommitted transaction.
type step struct {
	changelog.Position
	keys []records.Key
}

// tableValue is a value in an index of a table, made by indexes.Value.
type tableValue struct {
	kind  holdfast.Kind
	value string
}

// At returns an object that is ahead of ROOT, or nil.
func (a *Ahead) At(key records.Key) *Object { return a.objects[key.Kind][key.ID] }

// OfKind returns the objects of a kind that are ahead of ROOT, by ID. The result must not be changed.
func (a *Ahead) OfKind(kind holdfast.Kind) map[string]*Object { return a.objects[kind] }

// Having returns the IDs of those among them that have a value in an index. The result must not be changed.
func (a *Ahead) Having(kind holdfast.Kind, value string) []string {
	return a.byValue[tableValue{kind, value}]
}

// Mark returns a number for this moment, which grows with each change.
func (a *Ahead) Mark() int { return a.changes }

// WasAt reports whether an object was already ahead of ROOT at the moment of a mark.
func (a *Ahead) WasAt(key records.Key, mark int) bool {
	n := a.At(key)
	return n != nil && n.since <= mark
}

// Set makes next the newest version of an object. It returns what was there, for undo.
func (a *Ahead) Set(key records.Key, next *Object) *Object {
	was := a.At(key)
	a.changes++
	next.since = a.changes
	if was != nil {
		next.since = was.since
	}
	a.Put(key, next)
	return was
}

// Put replaces an entry, which is nil if ROOT has the newest version.
func (a *Ahead) Put(key records.Key, next *Object) {
	if was := a.At(key); was != nil {
		for _, value := range was.Values {
			v := tableValue{key.Kind, value}
			switch ids := a.byValue[v]; {
			case len(ids) == 1:
				delete(a.byValue, v)
			case ids[0] == key.ID: // thousands of tasks can share a value, and they mostly leave in the order in which they came
				a.byValue[v] = ids[1:]
			default:
				at := slices.Index(ids, key.ID)
				a.byValue[v] = slices.Delete(ids, at, at+1)
			}
		}
	}
	if next == nil {
		delete(a.objects[key.Kind], key.ID)
		return
	}
	a.objects = lazymap.With(a.objects, key.Kind, lazymap.With(a.objects[key.Kind], key.ID, next))
	for _, value := range next.Values {
		v := tableValue{key.Kind, value}
		a.byValue = lazymap.With(a.byValue, v, append(a.byValue[v], key.ID))
	}
}

// Follow forgets what ROOT has by now. It returns false if ROOT has another transaction than HEAD.
func (a *Ahead) Follow(now changelog.Position) bool {
	same := true
	for len(a.log) > 0 && a.log[0].Revision <= now.Revision {
		s := a.log[0]
		a.log = a.log[1:]
		for _, key := range s.keys {
			if n := a.At(key); n != nil && n.Revision <= s.Revision {
				a.Put(key, nil)
			}
		}
		same = s.Revision < now.Revision || string(s.TxnID) == string(now.TxnID)
	}
	return same
}
