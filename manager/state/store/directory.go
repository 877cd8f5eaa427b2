package store

import (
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
	cluster  atomic.Pointer[api.Cluster] // in the directory of clusters; see ClusterOf
}

// after returns the directories for the database that a batch has made of another.
func (d directories) after(b *batch, next *memdb.MemDB) directories {
	if d.db != b.db { // a snapshot has replaced the database
		d.of = make([]*directory, len(tables))
	} else if next == d.db {
		return d
	}
	d.db, d.txn, d.of = next, next.Txn(false), slices.Clone(d.of)
	for t := range b.pages { // it has read a page of each table that it has changed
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
	if v.root.directories.db != v.root.db {
		return t.objects.pageOf(v.txn, id)
	}
	const pagesPerSearch, least = 8, 8 // listing so many pages takes as long as a search
	d := v.root.directories.of[t.position]
	pages := d.pages.Load()
	if pages == nil {
		if d.searches.Add(1) != least+d.expected/pagesPerSearch {
			return t.objects.pageOf(v.txn, id)
		}
		pages = new(slices.Collect(t.objects.pages(v.txn, "")))
		d.pages.Store(pages)
	}
	at, _ := slices.BinarySearchFunc(*pages, id, func(p *page, id string) int { return strings.Compare(p.high, id) })
	if at == len(*pages) {
		return &page{high: lastPage}
	}
	return (*pages)[at]
}

// reader returns a transaction that reads the root's objects.
func (r *root) reader() *memdb.Txn {
	if r.directories.db == r.db {
		return r.directories.txn
	}
	return r.db.Txn(false)
}

// ClusterOf returns the cluster object of a view, or nil if there is none. Every call asks for it, so it is neither searched for nor
// decoded again until it has changed.
func ClusterOf(tx ReadTx) *api.Cluster {
	d := clusterDirectory(tx)
	if d != nil && d.cluster.Load() != nil {
		return d.cluster.Load()
	}
	return findCluster(tx, d)
}

func findCluster(tx ReadTx, remember *directory) *api.Cluster {
	for o := range Clusters.find(tx, All()) {
		if remember != nil {
			remember.cluster.Store(as[*api.Cluster](o))
		}
		return as[*api.Cluster](o)
	}
	return nil
}

// clusterDirectory returns the directory of clusters in a view's root, or nil if the view may have another cluster object than its root.
func clusterDirectory(tx ReadTx) *directory {
	var r *root
	switch tx := tx.(type) {
	case readTx:
		r = tx.root
	case *Tx:
		if len(tx.ahead.objects[Clusters.Kind()]) == 0 {
			r = tx.root
		}
	}
	if r == nil || r.directories.db != r.db {
		return nil
	}
	return r.directories.of[Clusters.position]
}
