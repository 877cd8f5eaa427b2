package store

import (
	"slices"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api/holdfast"
	"holdfast/manager/state/store/internal/keyset"
)

// batch collects the changes of several transactions, and then writes each page once. That is much cheaper than a write
// for each change.
type batch struct {
	db      *memdb.MemDB         // never changed
	read    *memdb.Txn           // reads db
	pages   map[*AnyTable]*page  // the last page that was read
	objects map[objectKey]record // the newest version of each changed object
	order   []objectKey          // of objects, as they came: IDs mostly rise, so that commit has little to sort
	keys    indexes              // never changed
	edits   [][]keyset.Edit      // of the keys, in the order of tables

	usage     usage
	ownsUsage bool // usage is a copy, and may be changed
}

// newBatch returns an empty batch, with room for some changes.
func newBatch(r *root, changes int) batch {
	return batch{
		db: r.db, read: r.reader(), pages: map[*AnyTable]*page{}, objects: make(map[objectKey]record, changes),
		order: make([]objectKey, 0, changes), keys: r.keys, edits: make([][]keyset.Edit, len(r.keys)), usage: r.usage,
	}
}

// get returns the present version of an object.
func (b *batch) get(t *AnyTable, id string) record {
	if r, ok := b.objects[objectKey{t.Kind(), id}]; ok {
		return r
	}
	p := t.objects.near(b.read, b.pages[t], id)
	b.pages[t] = p
	return p.get(id)
}

// set makes r the newest version of an object.
func (b *batch) set(key objectKey, r record) {
	before := len(b.objects)
	b.objects[key] = r
	if isFirst := len(b.objects) > before; isFirst {
		b.order = append(b.order, key)
	}
}

// exists reports whether there is an object now.
func (b *batch) exists(kind holdfast.Kind, id string) bool { return b.get(tableOf(kind), id).exists() }

// edit adds or removes a key.
func (b *batch) edit(t *AnyTable, key string, add bool) {
	if b.edits[t.position] == nil {
		const keysPerObject = 3 // as most have
		b.edits[t.position] = make([]keyset.Edit, 0, keysPerObject*cap(b.order))
	}
	b.edits[t.position] = append(b.edits[t.position], keyset.Edit{Key: key, Remove: !add})
}

// editedKeys returns the indexes after all changes.
func (b *batch) editedKeys() indexes {
	next := slices.Clone(b.keys)
	for i, edits := range b.edits {
		next[i] = next[i].With(edits)
	}
	return next
}

// forget removes the traces of a log's revisions up to a new floor.
func (b *batch) forget(log *changeLog, floor uint64) {
	for e := range log.forward(0, floor, func(b *block) bool { return b.removes }) {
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
	changed := map[*AnyTable][]record{}
	for i, key := range b.order {
		r, t := b.objects[key], tableOf(key.kind)
		r.id = key.id // also of a removed object
		if changed[t] == nil {
			changed[t] = make([]record, 0, len(b.order)-i)
		}
		changed[t] = append(changed[t], r)
	}
	next := b.db.Snapshot()
	txn := next.Txn(true)
	defer txn.Abort() // does nothing after Commit
	for t, records := range changed {
		if err := t.objects.write(b.read, txn, records); err != nil {
			return nil, err
		}
	}
	txn.Commit()
	return next, nil
}
