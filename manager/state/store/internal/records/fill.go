package records

import (
	"fmt"
	"slices"

	memdb "github.com/hashicorp/go-memdb"
)

// Filler fills an empty table with records in the order of their IDs. That is much faster than Write.
type Filler struct {
	tree    *Table
	txn     *memdb.Txn
	records []Record // of the last page
	last    string
}

// NewFiller returns a filler that writes an empty table through a transaction.
func (t *Table) NewFiller(txn *memdb.Txn) *Filler { return &Filler{tree: t, txn: txn} }

// Add adds a record whose ID is above all earlier ones.
func (f *Filler) Add(r Record) error {
	if r.ID <= f.last {
		return fmt.Errorf("%s %q appears twice, or out of order", f.tree.table, r.ID)
	}
	if len(f.records) == pageSize {
		if err := f.flush(f.last); err != nil {
			return err
		}
	}
	f.records, f.last = append(f.records, r), r.ID
	return nil
}

// Finish writes the last page, which completes the table.
func (f *Filler) Finish() error { return f.flush(lastPage) }

// flush writes the records so far as a page.
func (f *Filler) flush(high string) error {
	err := f.txn.Insert(f.tree.table, &Page{high, slices.Clone(f.records)})
	f.records = f.records[:0]
	return err
}
