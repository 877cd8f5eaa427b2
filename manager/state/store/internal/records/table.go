package records

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

// Table has the records of a kind, in the order of their IDs, in a table of memdb. A row of the table is a page of records: a
// row for each of them would take several times as much memory, and time for every change.
//
// Pages never change. A writer reads the old pages in the state before its transaction, and never through the transaction
// itself, which would make memdb copy its own nodes again.
type Table struct {
	table    string // in memdb
	Kind     *kinds.Kind
	empty    func() state.Object
	Position int // among the tables of a store
}

// NewTable describes a table of memdb that has the schema from PageSchema. empty returns an empty object of the kind.
func NewTable(name string, kind *kinds.Kind, empty func() state.Object, position int) *Table {
	return &Table{table: name, Kind: kind, empty: empty, Position: position}
}

// Key returns the key of an object of the table.
func (t *Table) Key(id string) Key { return Key{Kind: t.Kind.Number, ID: id} }

// Decode returns the object of a record.
func (t *Table) Decode(r Record) state.Object {
	o := t.empty()
	m, ok := o.(interface{ Unmarshal(data []byte) error })
	if !ok {
		panic(fmt.Sprintf("store: %T cannot be decoded", o))
	}
	if err := m.Unmarshal(r.Data); err != nil { // impossible: the leader encoded it, and all that is stored or sent is authenticated
		panic(fmt.Sprintf("store: decode %s %s: %v", t.Kind.Noun, r.ID, err))
	}
	return o
}

// Encode returns the encoded form of an object that the store has.
func (t *Table) Encode(o state.Object) []byte {
	data, err := o.Marshal()
	if err != nil { // impossible: it was encoded before
		panic(fmt.Sprintf("store: encode %s %s: %v", t.Kind.Noun, o.GetID(), err))
	}
	return data
}

// Stored returns a version of the object with an ID, as it is in a snapshot.
func (t *Table) Stored(r Record, id string) holdfast.StoredObject {
	return holdfast.StoredObject{Kind: t.Kind.Number, ID: id, Version: r.Version, Object: r.Data}
}

// HasResources reports whether this is the table of resources.
func (t *Table) HasResources() bool { return t.Kind.Number == holdfast.Kind_KIND_RESOURCE }

// Get returns the record with an ID.
func (t *Table) Get(txn *memdb.Txn, id string) Record { return t.pageOf(txn, id).Get(id) }

// From yields the records whose ID is not below the given one.
func (t *Table) From(txn *memdb.Txn, id string) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		at := -1 // in the first page
		for p := range t.pages(txn, id) {
			if at < 0 {
				at, _ = search(p.records, id)
			} else {
				at = 0
			}
			for _, r := range p.records[at:] {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// Scan yields all records, for a reader that looks at the beginning of each. It is about twice as fast as From for that.
func (t *Table) Scan(txn *memdb.Txn) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for p := range t.pages(txn, "") {
			p.prefetch()
			for _, r := range p.records {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// Write writes changed records, one for each ID. Those without data are removed. pageOf finds pages as they were before txn.
func (t *Table) Write(pageOf func(t *Table, id string) *Page, txn *memdb.Txn, changed []Record) error {
	slices.SortFunc(changed, func(a, b Record) int { return strings.Compare(a.ID, b.ID) })
	for len(changed) > 0 {
		p := pageOf(t, changed[0].ID)
		n := 1
		for n < len(changed) && changed[n].ID <= p.high {
			n++
		}
		if err := t.replace(txn, p, p.with(changed[:n])); err != nil {
			return fmt.Errorf("table %s: %w", t.table, err)
		}
		changed = changed[n:]
	}
	return nil
}
