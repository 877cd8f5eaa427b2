package store

import (
	"iter"
	"math"
	"sync"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/manager/state"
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
	before map[*AnyTable][]*logEntry // see replaced
}

// Revision returns the view's revision.
func (p *pastTx) Revision() uint64 { return p.revision }

func (p *pastTx) view() view { return view{txn: p.txn, root: p.root, over: p} }

// hides implements overlay: the object has changed since the view's revision.
func (p *pastTx) hides(_ *AnyTable, r record) bool { return r.version > p.revision }

// get implements overlay. An object that the root does not have may have been removed since.
func (p *pastTx) get(t *AnyTable, id string, r record) (o state.Object, other bool) {
	if r.exists() && !p.hides(t, r) {
		return nil, false
	}
	if !r.exists() && p.root.removedBefore(t, id, math.MaxUint64) <= p.revision {
		return nil, true
	}
	key := objectKey{t.Kind(), id}
	for e := range p.root.log.forward(p.revision, p.root.revision, changingObject(key)) {
		if i := e.of(key); i >= 0 {
			r = e.changes[i].old
			break
		}
	}
	if !r.exists() {
		return nil, true
	}
	return t.object(p.root, r), true
}

// replaced returns the entries that have changed or removed an object of a table as it was at the view's revision.
func (p *pastTx) replaced(t *AnyTable) []*logEntry {
	p.mu.Lock()
	defer p.mu.Unlock()
	found, known := p.before[t]
	if known {
		return found
	}
	for e := range p.root.log.forward(p.revision, p.root.revision, replacing(t.Kind(), p.revision)) {
		for i := range e.changes {
			if p.shows(t, &e.changes[i]) {
				found = append(found, e)
				break
			}
		}
	}
	p.before = with(p.before, t, found)
	return found
}

// shows reports whether the view has an object of a table as it was before a later change.
func (p *pastTx) shows(t *AnyTable, c *change) bool {
	return c.table == t.objects && c.old.exists() && c.old.version <= p.revision
}

// matching implements overlay.
func (p *pastTx) matching(t *AnyTable, x *field, value string, prefix bool) (found []hit) {
	for _, e := range p.replaced(t) {
		for i := range e.changes {
			if !p.shows(t, &e.changes[i]) {
				continue
			}
			if h, ok := t.encodedHit(x, e.changes[i].old, value, prefix); ok {
				found = append(found, h)
			}
		}
	}
	return sortHits(found)
}

// changesTo yields the entries in the log that changed an object, newest first, each with the change. A version of an object
// says which revision made it, and that revision has the version before.
func (r *root) changesTo(t *AnyTable, id string) iter.Seq2[*logEntry, change] {
	return func(yield func(*logEntry, change) bool) {
		txn := r.reader()
		version := t.objects.get(txn, id)
		for next := r.revision + 1; ; {
			revision := version.version
			if !version.exists() {
				revision = r.removedBefore(t, id, next)
			}
			e := r.log.entry(revision)
			if e == nil {
				return
			}
			i := e.of(objectKey{t.Kind(), id})
			if i < 0 || !yield(e, e.changes[i]) {
				return
			}
			version, next = e.changes[i].old, revision
		}
	}
}

// removedBefore returns the last revision before next that removed an object, or 0 if the log has none.
func (r *root) removedBefore(t *AnyTable, id string, next uint64) (last uint64) {
	for key := range r.keys.from(t.objects, removalsOf(id)) {
		if removedIn(key) >= next {
			break
		}
		last = removedIn(key)
	}
	return last
}
