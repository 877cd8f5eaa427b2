package records

import (
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api"
)

// Directories finds pages without asking memdb, which allocates an iterator for each search. It is no part of the replicated state.
type Directories struct {
	db  *memdb.MemDB // that they describe
	txn *memdb.Txn   // reads db; all readers can share it, since reading does not change it
	of  []*directory // in the order of tables; roots share those of the tables that have not changed
}

// directory lists the pages of a table, once so many were searched for that this is cheaper than more searches.
type directory struct {
	expected int64 // number of pages
	searches atomic.Int64
	pages    atomic.Pointer[[]*Page]
	cluster  atomic.Pointer[api.Cluster] // in the directory of clusters; see ClusterCache
	named    sync.Map                    // in the directory of extensions; see NameCache
}

// After returns the directories for a database that was made of another by changing some tables. count is the number of all tables.
func (d Directories) After(before, next *memdb.MemDB, count int, changed iter.Seq[*Table]) Directories {
	if d.db != before { // a snapshot has replaced the database
		d.of = make([]*directory, count)
	} else if next == d.db {
		return d
	}

	d.db, d.txn, d.of = next, next.Txn(false), slices.Clone(d.of)
	for t := range changed {
		d.of[t.Position] = d.of[t.Position].successor()
	}
	for i, one := range d.of {
		if one == nil {
			d.of[i] = &directory{}
		}
	}
	return d
}

// PageOf returns the page of a database that an ID belongs to. txn reads that database.
func (d *Directories) PageOf(db *memdb.MemDB, txn *memdb.Txn, t *Table, id string) *Page {
	if d.db != db {
		return t.pageOf(txn, id)
	}

	const pagesPerSearch, least = 8, 2 // listing so many pages takes as long as a search
	one := d.of[t.Position]
	pages := one.pages.Load()
	if pages == nil {
		isWorthListing := one.searches.Add(1) == least+one.expected/pagesPerSearch
		if !isWorthListing {
			return t.pageOf(txn, id)
		}
		pages = new(slices.Collect(t.pages(txn, "")))
		one.pages.Store(pages)
	}

	at, _ := slices.BinarySearchFunc(*pages, id, func(p *Page, id string) int { return strings.Compare(p.high, id) })
	if at == len(*pages) {
		return &Page{high: lastPage}
	}
	return (*pages)[at]
}

// Reader returns a transaction that reads a database.
func (d *Directories) Reader(db *memdb.MemDB) *memdb.Txn {
	if d.db == db {
		return d.txn
	}
	return db.Txn(false)
}

// ClusterCache returns the place for the decoded cluster object of a database, which is empty again after each change to the table of
// clusters. It returns nil if the directories describe another database.
func (d *Directories) ClusterCache(db *memdb.MemDB, clusters *Table) *atomic.Pointer[api.Cluster] {
	if d.db != db {
		return nil
	}
	return &d.of[clusters.Position].cluster
}

// NameCache is like ClusterCache, for decoded objects of a table by their names.
func (d *Directories) NameCache(db *memdb.MemDB, t *Table) *sync.Map {
	if d.db != db {
		return nil
	}
	return &d.of[t.Position].named
}

// successor returns the directory for the table after a change. d may be nil.
func (d *directory) successor() *directory {
	if d == nil {
		return &directory{}
	}
	if pages := d.pages.Load(); pages != nil {
		return &directory{expected: int64(len(*pages))}
	}
	return &directory{expected: d.expected}
}
