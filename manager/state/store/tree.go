package store

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
)

const (
	// pageSize is the number of records in a page. Larger pages take less memory, and smaller ones are copied faster.
	pageSize = 64
	// lastPage is the key of a tree's last page. All IDs are lower.
	lastPage = "\xff"

	indexPage = "id"
)

// tree has the records of a kind, in the order of their IDs, in a table of memdb. A row of the table is a page of records: a
// row for each of them would take several times as much memory, and time for every change.
//
// Pages never change. A writer reads the old pages in the state before its transaction, and never through the transaction
// itself, which would make memdb copy its own nodes again.
type tree struct {
	table    string // in memdb
	kind     *kinds.Kind
	empty    func() state.Object
	position int // among the tables of a store
}

// newTree describes a table of memdb that has the schema from PageSchema. empty returns an empty object of the kind.
func newTree(name string, kind *kinds.Kind, empty func() state.Object, position int) *tree {
	return &tree{table: name, kind: kind, empty: empty, position: position}
}

// page is a row. Its records are those between the key of the page before it, and its own.
type page struct {
	high    string // no ID is above it
	records []record
}

// pageSchema returns the schema of a table of memdb whose rows are pages.
func pageSchema(table string) *memdb.TableSchema {
	return &memdb.TableSchema{Name: table, Indexes: map[string]*memdb.IndexSchema{
		indexPage: {Name: indexPage, Unique: true, Indexer: pageIndex{}},
	}}
}

// pages yields the pages from the one on that may have an ID.
func (t *tree) pages(txn *memdb.Txn, id string) iter.Seq[*page] {
	return func(yield func(*page) bool) {
		rows, err := txn.LowerBound(t.table, indexPage, id)
		if err != nil { // impossible: the schema is fixed. An empty table in its place would be taken for the cluster's state.
			panic(fmt.Sprintf("store: read table %s: %v", t.table, err))
		}
		for row := rows.Next(); row != nil; row = rows.Next() {
			if !yield(row.(*page)) { //nolint:errcheck // pageIndex accepts no other row
				return
			}
		}
	}
}

// pageOf returns the page that an ID belongs to. An empty tree has none yet.
func (t *tree) pageOf(txn *memdb.Txn, id string) *page {
	for p := range t.pages(txn, id) {
		return p
	}
	return &page{high: lastPage}
}

func search(records []record, id string) (at int, found bool) {
	return slices.BinarySearchFunc(records, id, func(r record, id string) int { return strings.Compare(r.id, id) })
}

// get returns the record with an ID.
func (t *tree) get(txn *memdb.Txn, id string) record { return t.pageOf(txn, id).get(id) }

// from returns the record with an ID and all later ones of the page, or nil if the page does not have the ID.
func (p *page) from(id string) []record {
	if at, found := search(p.records, id); found {
		return p.records[at:]
	}
	return nil
}

// get returns the record with an ID, which may not exist.
func (p *page) get(id string) record {
	if at, found := search(p.records, id); found {
		return p.records[at]
	}
	return record{}
}

// near returns the page that an ID belongs to. Mostly it is that of the ID before, since IDs follow one another.
func (t *tree) near(txn *memdb.Txn, before *page, id string) *page {
	if before.covers(id) {
		return before
	}
	return t.pageOf(txn, id)
}

// covers reports whether an ID certainly belongs to the page. p may be nil.
func (p *page) covers(id string) bool {
	return p != nil && len(p.records) > 0 && id >= p.records[0].id && id <= p.high
}

// from yields the records whose ID is not below the given one.
func (t *tree) from(txn *memdb.Txn, id string) iter.Seq[record] {
	return func(yield func(record) bool) {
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

// write writes changed records, one for each ID. Those without data are removed. before is the state before txn.
func (t *tree) write(before, txn *memdb.Txn, changed []record) error {
	slices.SortFunc(changed, func(a, b record) int { return strings.Compare(a.id, b.id) })
	for len(changed) > 0 {
		p := t.pageOf(before, changed[0].id)
		n := 1
		for n < len(changed) && changed[n].id <= p.high {
			n++
		}
		if err := t.replace(txn, p, p.with(changed[:n])); err != nil {
			return fmt.Errorf("table %s: %w", t.table, err)
		}
		changed = changed[n:]
	}
	return nil
}

// with returns the records of a page after changes.
func (p *page) with(changed []record) []record {
	// With any other capacity, replace would copy the records again.
	size := len(p.records)
	for _, r := range changed {
		if p.get(r.id).exists() {
			size--
		}
		if r.exists() {
			size++
		}
	}

	old, merged := p.records, make([]record, 0, size)
	for _, r := range changed {
		at, found := search(old, r.id)
		merged = append(merged, old[:at]...)
		old = old[at:]
		if found {
			old = old[1:]
		}
		if r.exists() {
			merged = append(merged, r)
		}
	}
	return append(merged, old...)
}

// replace writes the new records of a page, as several pages if there are too many.
func (t *tree) replace(txn *memdb.Txn, p *page, records []record) error {
	if len(records) == 0 && p.high != lastPage {
		return txn.Delete(t.table, p)
	}
	for len(records) > pageSize {
		n := len(records) / 2
		if p.high == lastPage || len(records) > 2*pageSize {
			n = pageSize // records are mostly added at the end: leave full pages behind
		}
		if err := txn.Insert(t.table, &page{records[n-1].id, slices.Clone(records[:n])}); err != nil {
			return err
		}
		records = records[n:]
	}
	if cap(records) > len(records) {
		records = slices.Clone(records) // so that the page keeps no other memory
	}
	return txn.Insert(t.table, &page{p.high, records})
}

// filler fills an empty tree with records in the order of their IDs. That is much faster than write.
type filler struct {
	tree    *tree
	txn     *memdb.Txn
	records []record // of the last page
	last    string
}

// newFiller returns a filler that writes an empty table through a transaction.
func (t *tree) newFiller(txn *memdb.Txn) *filler { return &filler{tree: t, txn: txn} }

// add adds a record whose ID is above all earlier ones.
func (f *filler) add(r record) error {
	if r.id <= f.last {
		return fmt.Errorf("%s %q appears twice, or out of order", f.tree.table, r.id)
	}
	if len(f.records) == pageSize {
		if err := f.flush(f.last); err != nil {
			return err
		}
	}
	f.records, f.last = append(f.records, r), r.id
	return nil
}

// finish writes the last page, which completes the table.
func (f *filler) finish() error { return f.flush(lastPage) }

// flush writes the records so far as a page.
func (f *filler) flush(high string) error {
	err := f.txn.Insert(f.tree.table, &page{high, slices.Clone(f.records)})
	f.records = f.records[:0]
	return err
}

// pageIndex is the index of pages by their key. It implements memdb's SingleIndexer.
type pageIndex struct{}

// FromObject returns the key of a page.
func (pageIndex) FromObject(row any) (bool, []byte, error) {
	p, ok := row.(*page)
	if !ok {
		return false, nil, fmt.Errorf("row of type %T", row)
	}
	return true, []byte(p.high), nil
}

// FromArgs returns the key for an argument.
func (pageIndex) FromArgs(args ...any) ([]byte, error) {
	if len(args) == 1 {
		if key, ok := args[0].(string); ok {
			return []byte(key), nil
		}
	}
	return nil, fmt.Errorf("a page is found by one key, not by %v", args)
}
