package store

import (
	"iter"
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
// Get follows the object's changes back to the revision. The first search goes through all changes since the revision,
// which takes some nanoseconds for each. The view holds no memory but the root.
type pastTx struct {
	root     *root
	txn      *memdb.Txn // reads the root
	revision uint64

	once   sync.Once
	before []change // the first change since, of each object that existed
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
	for e, c := range p.root.changesTo(t, id) {
		if e.revision <= p.revision {
			break
		}
		r = c.old
	}
	if !r.exists() {
		return nil, true
	}
	return t.object(p.root, r), true
}

// firstChanges returns the first change since the view's revision, of each object that existed then.
func (p *pastTx) firstChanges() []change {
	p.once.Do(func() {
		for _, e := range p.root.log.after(p.revision) {
			for _, c := range e.changes {
				if c.old.exists() && c.old.version <= p.revision {
					p.before = append(p.before, c)
				}
			}
		}
	})
	return p.before
}

// after returns the entries after a revision, which must not be below the floor.
func (l changeLog) after(revision uint64) []*logEntry {
	return l.entries[min(revision-l.floor, uint64(len(l.entries))):]
}

// matching implements overlay.
func (p *pastTx) matching(t *AnyTable, x *field, value string, prefix bool) []state.Object {
	var found []state.Object
	for _, c := range p.firstChanges() {
		if c.table != t {
			continue
		}
		if o := t.decode(c.old); matches(x, o, value, prefix) {
			found = append(found, o)
		}
	}
	sortMatches(found, x, value, prefix)
	return found
}

// changesTo yields the entries in the log that changed an object, newest first, each with the change. A version of an object
// says which revision made it, and that revision has the version before.
func (r *root) changesTo(t *AnyTable, id string) iter.Seq2[*logEntry, change] {
	return func(yield func(*logEntry, change) bool) {
		txn := r.db.Txn(false)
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
	for key := range r.keys.from(t, removalsOf(id)) {
		if removedIn(key) >= next {
			break
		}
		last = removedIn(key)
	}
	return last
}

// decoded is an object with the encoding that it was decoded from.
type decoded struct {
	data   []byte
	object state.Object
}
