package store

import (
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api"
)

// directories finds pages without asking memdb, which allocates an iterator for each search. It is no part of the replicated state.
type directories struct {
	db  *memdb.MemDB // that they describe
	txn *memdb.Txn   // reads db; all readers can share it, since reading does not change it
	of  []*directory // in the order of tables; roots share those of the tables that have not changed
}

// directory lists the pages of a table, once so many were searched for that this is cheaper than more searches.
type directory struct {
	expected int64 // number of pages
	searches atomic.Int64
	pages    atomic.Pointer[[]*page]
	cluster  atomic.Pointer[api.Cluster] // in the directory of clusters; see ClusterCache
}

// after returns the directories for a database that was made of another by changing some tables. count is the number of all tables.
func (d directories) after(before, next *memdb.MemDB, count int, changed iter.Seq[*tree]) directories {
	if d.db != before { // a snapshot has replaced the database
		d.of = make([]*directory, count)
	} else if next == d.db {
		return d
	}

	d.db, d.txn, d.of = next, next.Txn(false), slices.Clone(d.of)
	for t := range changed {
		d.of[t.position] = d.of[t.position].successor()
	}
	for i, one := range d.of {
		if one == nil {
			d.of[i] = &directory{}
		}
	}
	return d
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

// pageOf returns the page of a view's root that an ID belongs to.
func (t *AnyTable) pageOf(v view, id string) *page {
	return v.root.directories.pageOf(v.root.db, v.txn, t.objects, id)
}

// pageOf returns the page of a database that an ID belongs to. txn reads that database.
func (d *directories) pageOf(db *memdb.MemDB, txn *memdb.Txn, t *tree, id string) *page {
	if d.db != db {
		return t.pageOf(txn, id)
	}

	const pagesPerSearch, least = 8, 8 // listing so many pages takes as long as a search
	one := d.of[t.position]
	pages := one.pages.Load()
	if pages == nil {
		isWorthListing := one.searches.Add(1) == least+one.expected/pagesPerSearch
		if !isWorthListing {
			return t.pageOf(txn, id)
		}
		pages = new(slices.Collect(t.pages(txn, "")))
		one.pages.Store(pages)
	}

	at, _ := slices.BinarySearchFunc(*pages, id, func(p *page, id string) int { return strings.Compare(p.high, id) })
	if at == len(*pages) {
		return &page{high: lastPage}
	}
	return (*pages)[at]
}

// reader returns a transaction that reads the root's objects.
func (r *root) reader() *memdb.Txn { return r.directories.reader(r.db) }

// reader returns a transaction that reads a database.
func (d *directories) reader(db *memdb.MemDB) *memdb.Txn {
	if d.db == db {
		return d.txn
	}
	return db.Txn(false)
}

// clusterCache returns the place for the decoded cluster object of a database, which is empty again after each change to the table of
// clusters. It returns nil if the directories describe another database.
func (d *directories) clusterCache(db *memdb.MemDB, clusters *tree) *atomic.Pointer[api.Cluster] {
	if d.db != db {
		return nil
	}
	return &d.of[clusters.position].cluster
}

// ClusterOf returns the cluster object of a view, or nil if there is none. Every call asks for it, so it is neither searched for nor
// decoded again until it has changed.
func ClusterOf(tx ReadTx) *api.Cluster {
	cache := cachedCluster(tx)
	if cache != nil && cache.Load() != nil {
		return cache.Load()
	}
	return findCluster(tx, cache)
}

func findCluster(tx ReadTx, remember *atomic.Pointer[api.Cluster]) *api.Cluster {
	for o := range Clusters.find(tx, All()) {
		if remember != nil {
			remember.Store(as[*api.Cluster](o))
		}
		return as[*api.Cluster](o)
	}
	return nil
}

// cachedCluster returns the place for the cluster object of a view's root, or nil if the view may have another one than its root.
func cachedCluster(tx ReadTx) *atomic.Pointer[api.Cluster] {
	var r *root
	switch tx := tx.(type) {
	case readTx:
		r = tx.root
	case *Tx:
		if len(tx.ahead.ofKind(Clusters.Kind())) == 0 {
			r = tx.root
		}
	}
	if r == nil {
		return nil
	}
	return r.directories.clusterCache(r.db, Clusters.objects)
}
