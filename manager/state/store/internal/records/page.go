package records

import (
	"fmt"
	"iter"
	"runtime"
	"slices"
	"strings"

	memdb "github.com/hashicorp/go-memdb"
)

const (
	// pageSize is the number of records in a page. Larger pages take less memory, and smaller ones are copied faster.
	pageSize = 64
	// lastPage is the key of a table's last page. All IDs are lower.
	lastPage = "\xff"

	indexPage = "id"
)

// Page is a row. Its records are those between the key of the page before it, and its own.
type Page struct {
	high    string // no ID is above it
	records []Record
}

// PageSchema returns the schema of a table of memdb whose rows are pages.
func PageSchema(table string) *memdb.TableSchema {
	return &memdb.TableSchema{Name: table, Indexes: map[string]*memdb.IndexSchema{
		indexPage: {Name: indexPage, Unique: true, Indexer: pageIndex{}},
	}}
}

// pages yields the pages from the one on that may have an ID.
func (t *Table) pages(txn *memdb.Txn, id string) iter.Seq[*Page] {
	return func(yield func(*Page) bool) {
		rows, err := txn.LowerBound(t.table, indexPage, id)
		if err != nil { // impossible: the schema is fixed. An empty table in its place would be taken for the cluster's state.
			panic(fmt.Sprintf("store: read table %s: %v", t.table, err))
		}
		for row := rows.Next(); row != nil; row = rows.Next() {
			if !yield(row.(*Page)) { //nolint:errcheck // pageIndex accepts no other row
				return
			}
		}
	}
}

// pageOf returns the page that an ID belongs to. An empty table has none yet.
func (t *Table) pageOf(txn *memdb.Txn, id string) *Page {
	for p := range t.pages(txn, id) {
		return p
	}
	return &Page{high: lastPage}
}

func search(records []Record, id string) (at int, found bool) {
	return slices.BinarySearchFunc(records, id, func(r Record, id string) int { return strings.Compare(r.ID, id) })
}

// From returns the record with an ID and all later ones of the page, or nil if the page does not have the ID.
func (p *Page) From(id string) []Record {
	if at, found := search(p.records, id); found {
		return p.records[at:]
	}
	return nil
}

// Get returns the record with an ID, which may not exist.
func (p *Page) Get(id string) Record {
	if at, found := search(p.records, id); found {
		return p.records[at]
	}
	return Record{}
}

// Covers reports whether an ID certainly belongs to the page. p may be nil.
func (p *Page) Covers(id string) bool {
	return p != nil && len(p.records) > 0 && id >= p.records[0].ID && id <= p.high
}

// prefetch loads the beginning of each record into the processor's cache. A scan would otherwise wait for the memory once per record, while
// the loads of this loop overlap.
func (p *Page) prefetch() {
	const cacheLine, lines = 64, 4
	var sum byte
	for i := range p.records {
		data := p.records[i].Data
		for at := 0; at < min(len(data), lines*cacheLine); at += cacheLine {
			sum += data[at]
		}
	}
	runtime.KeepAlive(sum) // or the compiler would drop the loads
}

// with returns the records of a page after changes.
func (p *Page) with(changed []Record) []Record {
	// With any other capacity, replace would copy the records again.
	size := len(p.records)
	for _, r := range changed {
		if p.Get(r.ID).Exists() {
			size--
		}
		if r.Exists() {
			size++
		}
	}

	old, merged := p.records, make([]Record, 0, size)
	for _, r := range changed {
		at, found := search(old, r.ID)
		merged = append(merged, old[:at]...)
		old = old[at:]
		if found {
			old = old[1:]
		}
		if r.Exists() {
			merged = append(merged, r)
		}
	}
	return append(merged, old...)
}

// replace writes the new records of a page, as several pages if there are too many.
func (t *Table) replace(txn *memdb.Txn, p *Page, records []Record) error {
	if len(records) == 0 && p.high != lastPage {
		return txn.Delete(t.table, p)
	}
	for len(records) > pageSize {
		n := len(records) / 2
		if p.high == lastPage || len(records) > 2*pageSize {
			n = pageSize // records are mostly added at the end: leave full pages behind
		}
		if err := txn.Insert(t.table, &Page{records[n-1].ID, slices.Clone(records[:n])}); err != nil {
			return err
		}
		records = records[n:]
	}
	if cap(records) > len(records) {
		records = slices.Clone(records) // so that the page keeps no other memory
	}
	return txn.Insert(t.table, &Page{p.high, records})
}

// pageIndex is the index of pages by their key. It implements memdb's SingleIndexer.
type pageIndex struct{}

// FromObject returns the key of a page.
func (pageIndex) FromObject(row any) (bool, []byte, error) {
	p, ok := row.(*Page)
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
