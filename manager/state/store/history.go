package store

import (
	"iter"
	"math"
	"sync"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/lazymap"
	"holdfast/manager/state/store/internal/records"
)

// At returns a view of the state at a revision. It fails with errkind.OutOfRange for revisions below the floor or in
// the future. Opening a view costs nothing; see pastTx for the cost of reading.
func (s *MemoryStore) At(revision uint64) (ReadTx, error) {
	return s.Log().At(revision)
}

// pastTx shows a past revision. It reads the current root, and replaces the objects that have changed since with their
// old versions from the change log. An object's Meta.Version says whether it has changed.
//
// Get looks for the object's first change since the revision. The first search in a table goes through all changes since the revision,
// and unpacks those blocks of the change log that have replaced one of its objects. The view keeps these blocks unpacked. It copies
// nothing out of them, so that all readers share one copy.
type pastTx struct {
	root     *root
	txn      *memdb.Txn // reads the root
	revision uint64

	mu     sync.Mutex
	before map[*AnyTable][]*changelog.Entry // see replaced
}

// Revision returns the view's revision.
func (p *pastTx) Revision() uint64 { return p.revision }

func (p *pastTx) view() view { return view{txn: p.txn, root: p.root, over: p} }

// hides implements overlay: the object has changed since the view's revision.
func (p *pastTx) hides(_ *AnyTable, r records.Record) bool { return r.Version > p.revision }

// get implements overlay. An object that the root does not have may have been removed since.
func (p *pastTx) get(t *AnyTable, id string, r records.Record) (o state.Object, other bool) {
	if r.Exists() && !p.hides(t, r) {
		return nil, false
	}
	if !r.Exists() && p.root.removedBefore(t, id, math.MaxUint64) <= p.revision {
		return nil, true
	}
	key := t.objects.Key(id)
	for e := range p.root.log.Forward(p.revision, p.root.Revision, changelog.ChangingObject(key)) {
		if i := e.IndexOf(key); i >= 0 {
			r = e.Changes[i].Old
			break
		}
	}
	if !r.Exists() {
		return nil, true
	}
	return t.object(p.root, r), true
}

// replaced returns the entries that have changed or removed an object of a table as it was at the view's revision.
func (p *pastTx) replaced(t *AnyTable) []*changelog.Entry {
	p.mu.Lock()
	defer p.mu.Unlock()
	found, known := p.before[t]
	if known {
		return found
	}
	for e := range p.root.log.Forward(p.revision, p.root.Revision, changelog.Replacing(t.Kind(), p.revision)) {
		for i := range e.Changes {
			if p.shows(t, &e.Changes[i]) {
				found = append(found, e)
				break
			}
		}
	}
	p.before = lazymap.With(p.before, t, found)
	return found
}

// shows reports whether the view has an object of a table as it was before a later change.
func (p *pastTx) shows(t *AnyTable, c *changelog.Change) bool {
	return c.Table == t.objects && c.Old.Exists() && c.Old.Version <= p.revision
}

// matching implements overlay.
func (p *pastTx) matching(t *AnyTable, x *field, value string, prefix bool) (found []hit) {
	for _, e := range p.replaced(t) {
		for i := range e.Changes {
			if !p.shows(t, &e.Changes[i]) {
				continue
			}
			if h, ok := t.encodedHit(x, e.Changes[i].Old, value, prefix); ok {
				found = append(found, h)
			}
		}
	}
	return sortHits(found)
}

// changesTo yields the entries in the log that changed an object, newest first, each with the change. A version of an object
// says which revision made it, and that revision has the version before.
func (r *root) changesTo(t *AnyTable, id string) iter.Seq2[*changelog.Entry, changelog.Change] {
	return func(yield func(*changelog.Entry, changelog.Change) bool) {
		txn := r.reader()
		version := t.objects.Get(txn, id)
		for next := r.Revision + 1; ; {
			revision := version.Version
			if !version.Exists() {
				revision = r.removedBefore(t, id, next)
			}
			e := r.log.Entry(revision)
			if e == nil {
				return
			}
			i := e.IndexOf(t.objects.Key(id))
			if i < 0 || !yield(e, e.Changes[i]) {
				return
			}
			version, next = e.Changes[i].Old, revision
		}
	}
}

// removedBefore returns the last revision before next that removed an object, or 0 if the log has none.
func (r *root) removedBefore(t *AnyTable, id string, next uint64) (last uint64) {
	for key := range r.keys.From(t.objects, indexes.RemovalsOf(id)) {
		if indexes.RemovedIn(key) >= next {
			break
		}
		last = indexes.RemovedIn(key)
	}
	return last
}
