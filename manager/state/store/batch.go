package store

import (
	"iter"
	"maps"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/manager/state/store/internal/keyset"
)

// batch collects the changes of several transactions, and then writes each page once. That is much cheaper than a write
// for each change.
type batch struct {
	db      *memdb.MemDB         // never changed
	read    *memdb.Txn           // reads db
	pages   map[*tree]*page      // the last page that was read
	objects map[objectKey]record // the newest version of each changed object
	order   []place              // of objects, as they came: IDs mostly rise, so that commit has little to sort
	keys    indexes              // never changed
	edits   [][]keyset.Edit      // of the keys, in the order of tables

	usage     usage
	ownsUsage bool // usage is a copy, and may be changed
}

// place says where a record belongs.
type place struct {
	table *tree
	id    string
}

// newBatch returns an empty batch on top of a state, with room for some changes. read reads db.
func newBatch(db *memdb.MemDB, read *memdb.Txn, keys indexes, used usage, changes int) batch {
	return batch{
		db: db, read: read, pages: map[*tree]*page{}, objects: make(map[objectKey]record, changes),
		order: make([]place, 0, changes), keys: keys, edits: make([][]keyset.Edit, len(keys)), usage: used,
	}
}

// newBatch returns an empty batch on top of the root, with room for some changes.
func (r *root) newBatch(changes int) batch {
	return newBatch(r.db, r.reader(), r.keys, r.usage, changes)
}

// put adds a change of a revision. added and removed are the values that the object gains and loses in the replicated indexes.
func (b *batch) put(c change, revision uint64, added, removed []string) {
	id := c.key().id
	b.set(c.table, id, c.now)

	for _, value := range removed {
		b.edit(c.table, indexKey(value, id), false)
	}
	for _, value := range added {
		b.edit(c.table, indexKey(value, id), true)
	}
	b.derive(c)
	if !c.now.exists() {
		b.edit(c.table, removalKey(id, revision), true)
	}

	b.count(c)
}

// Usage returns the size of the resources after all changes.
func (b *batch) Usage() usage { return b.usage }

// tables yields the tables that the batch has read, which include all that it has changed.
func (b *batch) tables() iter.Seq[*tree] { return maps.Keys(b.pages) }

// get returns the present version of an object.
func (b *batch) get(t *tree, id string) record {
	if r, ok := b.objects[objectKey{t.kind.Number, id}]; ok {
		return r
	}
	p := t.near(b.read, b.pages[t], id)
	b.pages[t] = p
	return p.get(id)
}

// set makes r the newest version of an object.
func (b *batch) set(t *tree, id string, r record) {
	before := len(b.objects)
	b.objects[objectKey{t.kind.Number, id}] = r
	if isFirst := len(b.objects) > before; isFirst {
		b.order = append(b.order, place{t, id})
	}
}

// edit adds or removes a key.
func (b *batch) edit(t *tree, key string, add bool) {
	if b.edits[t.position] == nil {
		const keysPerObject = 3 // as most have
		b.edits[t.position] = make([]keyset.Edit, 0, keysPerObject*cap(b.order))
	}
	b.edits[t.position] = append(b.edits[t.position], keyset.Edit{Key: key, Remove: !add})
}

// editedKeys returns the indexes after all changes.
func (b *batch) editedKeys() indexes { return b.keys.with(b.edits) }

// forget removes the traces of a log's revisions up to a new floor.
func (b *batch) forget(log *changeLog, floor uint64) {
	for e := range log.forward(0, floor, removing) {
		for _, c := range e.changes {
			if !c.now.exists() {
				b.edit(c.table, removalKey(c.old.id, e.revision), false)
			}
		}
	}
}

// commit returns the database after all changes.
func (b *batch) commit() (*memdb.MemDB, error) {
	if len(b.objects) == 0 {
		return b.db, nil
	}
	changed := map[*tree][]record{}
	for i, at := range b.order {
		t, r := at.table, b.objects[objectKey{at.table.kind.Number, at.id}]
		r.id = at.id // also of a removed object
		if changed[t] == nil {
			changed[t] = make([]record, 0, len(b.order)-i)
		}
		changed[t] = append(changed[t], r)
	}
	next := b.db.Snapshot()
	txn := next.Txn(true)
	defer txn.Abort() // does nothing after Commit
	for t, records := range changed {
		if err := t.write(b.read, txn, records); err != nil {
			return nil, err
		}
	}
	txn.Commit()
	return next, nil
}
