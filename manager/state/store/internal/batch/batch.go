package batch

import (
	"iter"
	"maps"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/manager/state/store/internal/changelog"
	"holdfast/manager/state/store/internal/indexes"
	"holdfast/manager/state/store/internal/keyset"
	"holdfast/manager/state/store/internal/records"
	"holdfast/manager/state/store/internal/usage"
)

// Batch collects the changes of several transactions, and then writes each page once. That is much cheaper than a write
// for each change.
type Batch struct {
	db      *memdb.MemDB                     // never changed
	finder  *records.Directories             // finds the pages of db
	pages   map[*records.Table]*records.Page // the last page that was read
	objects map[records.Key]records.Record   // the newest version of each changed object
	order   []place                          // of objects, as they came: IDs mostly rise, so that commit has little to sort
	keys    indexes.Keys                     // never changed
	edits   [][]keyset.Edit                  // of the keys, in the order of tables

	usage     usage.Usage
	ownsUsage bool // usage is a copy, and may be changed
}

// place says where a record belongs.
type place struct {
	table *records.Table
	id    string
}

// New returns an empty batch on top of a state, with room for some changes.
func New(db *memdb.MemDB, finder *records.Directories, keys indexes.Keys, used usage.Usage, changes int) Batch {
	return Batch{
		db: db, finder: finder, pages: map[*records.Table]*records.Page{}, objects: make(map[records.Key]records.Record, changes),
		order: make([]place, 0, changes), keys: keys, edits: make([][]keyset.Edit, len(keys)), usage: used,
	}
}

// Put adds a change of a revision. added and removed are the values that the object gains and loses in the replicated indexes.
func (b *Batch) Put(c changelog.Change, revision uint64, added, removed []string) {
	id := c.Key().ID
	b.set(c.Table, id, c.New)

	for _, value := range removed {
		b.edit(c.Table, indexes.Key(value, id), false)
	}
	for _, value := range added {
		b.edit(c.Table, indexes.Key(value, id), true)
	}
	b.derive(c)
	if !c.New.Exists() {
		b.edit(c.Table, indexes.RemovalKey(id, revision), true)
	}

	b.count(c)
}

// Usage returns the size of the resources after all changes.
func (b *Batch) Usage() usage.Usage { return b.usage }

// Tables yields the tables that the batch has read, which include all that it has changed.
func (b *Batch) Tables() iter.Seq[*records.Table] { return maps.Keys(b.pages) }

// Get returns the present version of an object.
func (b *Batch) Get(t *records.Table, id string) records.Record {
	if r, ok := b.objects[t.Key(id)]; ok {
		return r
	}
	return b.pageOf(t, id).Get(id)
}

// pageOf returns the page that an ID belongs to, as it was before the batch. Mostly it is that of the ID before.
func (b *Batch) pageOf(t *records.Table, id string) *records.Page {
	p := b.pages[t]
	if !p.Covers(id) {
		p = b.finder.PageOf(b.db, b.finder.Reader(b.db), t, id)
		b.pages[t] = p
	}
	return p
}

// set makes r the newest version of an object.
func (b *Batch) set(t *records.Table, id string, r records.Record) {
	before := len(b.objects)
	b.objects[t.Key(id)] = r
	if isFirst := len(b.objects) > before; isFirst {
		b.order = append(b.order, place{t, id})
	}
}

// edit adds or removes a key.
func (b *Batch) edit(t *records.Table, key string, add bool) {
	if b.edits[t.Position] == nil {
		const keysPerObject = 3 // as most have
		b.edits[t.Position] = make([]keyset.Edit, 0, keysPerObject*cap(b.order))
	}
	b.edits[t.Position] = append(b.edits[t.Position], keyset.Edit{Key: key, Remove: !add})
}

// Keys returns the indexes after all changes.
func (b *Batch) Keys() indexes.Keys { return b.keys.With(b.edits) }

// Forget removes the traces of a log's revisions up to a new floor.
func (b *Batch) Forget(log *changelog.Log, floor uint64) {
	for e := range log.Forward(0, floor, changelog.Removing) {
		for _, c := range e.Changes {
			if !c.New.Exists() {
				b.edit(c.Table, indexes.RemovalKey(c.Old.ID, e.Revision), false)
			}
		}
	}
}

// Commit returns the database after all changes.
func (b *Batch) Commit() (*memdb.MemDB, error) {
	if len(b.objects) == 0 {
		return b.db, nil
	}
	changed := map[*records.Table][]records.Record{}
	for i, at := range b.order {
		t, r := at.table, b.objects[at.table.Key(at.id)]
		r.ID = at.id // also of a removed object
		if changed[t] == nil {
			changed[t] = make([]records.Record, 0, len(b.order)-i)
		}
		changed[t] = append(changed[t], r)
	}
	next := b.db.Snapshot()
	txn := next.Txn(true)
	defer txn.Abort() // does nothing after Commit
	for t, records := range changed {
		if err := t.Write(b.pageOf, txn, records); err != nil {
			return nil, err
		}
	}
	txn.Commit()
	return next, nil
}

// count follows a change in the usage, which the batch shares with the root until then.
func (b *Batch) count(c changelog.Change) {
	if !c.Table.HasResources() {
		return
	}
	if !b.ownsUsage {
		b.usage, b.ownsUsage = b.usage.Clone(), true
	}
	b.usage.CountEncoded(c.Old, -1)
	b.usage.CountEncoded(c.New, 1)
}

// derive updates the derived index for a change.
func (b *Batch) derive(c changelog.Change) {
	was, now := c.Table.QualifiedName(c.Old), c.Table.QualifiedName(c.New)
	if was != "" && was != now {
		b.edit(c.Table, indexes.DerivedKey(was, c.Old.ID), false)
	}
	if now != "" && was != now {
		b.edit(c.Table, indexes.DerivedKey(now, c.New.ID), true)
	}
}
