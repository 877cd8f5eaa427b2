package store

import (
	"fmt"
	"iter"
	"slices"
	"sync/atomic"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store/internal/records"
)

// ObjectStoreConfig registers a kind of object with the store. A table is built from it, and from nothing else.
type ObjectStoreConfig struct {
	Name  string             // of the kind, such as "service"
	Table *memdb.TableSchema // of the table in go-memdb, whose rows are pages of encoded objects
	// Indexes are the fields by which objects are selected. The order is part of the format.
	Indexes []kinds.Field[state.Object]
	New     func() state.Object // returns an empty object
	Kind    *kinds.Kind         // the rest of the description: its number, and the rules for names and IDs
}

// ObjectStoreConfigs returns the configs of all kinds, in the order of their numbers. Each comes from the kind's file in
// internal/model/kinds.
func ObjectStoreConfigs() (all []ObjectStoreConfig) {
	for _, k := range slices.SortedFunc(slices.Values(kinds.All()), func(a, b *kinds.Kind) int { return int(a.Number - b.Number) }) {
		all = append(all, ObjectStoreConfig{Name: k.Noun, Table: records.PageSchema(k.Noun), Indexes: k.Fields, New: k.New, Kind: k})
	}
	return all
}

// register builds a table for each config.
func register(configs []ObjectStoreConfig) (all []*AnyTable) {
	for i, c := range configs {
		t := &AnyTable{config: c, objects: records.NewTable(c.Table.Name, c.Kind, c.New, i), derived: kindAndName(c.Kind.Number)}
		for i := range c.Indexes {
			if f := &c.Indexes[i]; !f.Scan && f.Name != kinds.FieldID {
				t.kept = append(t.kept, f)
			}
		}
		all = append(all, t)
	}
	return all
}

// index returns the index with a name, or nil.
func (t *AnyTable) index(name string) *field {
	for i := range t.config.Indexes {
		if f := &t.config.Indexes[i]; f.Name == name {
			return f
		}
	}
	return nil
}

// tables are the tables of all kinds, in the order of their numbers. They are never changed.
var tables = register(ObjectStoreConfigs())

// The typed tables.
var (
	Clusters   = typed[*api.Cluster]()
	Nodes      = typed[*api.Node]()
	Networks   = typed[*api.Network]()
	Secrets    = typed[*api.Secret]()
	Configs    = typed[*api.Config]()
	Services   = typed[*api.Service]()
	Tasks      = typed[*api.Task]()
	Extensions = typed[*api.Extension]()
	Resources  = typed[*api.Resource]()
	Volumes    = typed[*api.Volume]()
	Releases   = typed[*api.Release]()
	Swarms     = typed[*api.Swarm]()

	LocalVolumes = typed[*api.LocalVolume]()
)

// Tables returns the tables of all kinds, in the order of their numbers.
func Tables() []*AnyTable { return slices.Clone(tables) }

// TableOf returns the table of a kind, or nil if the kind is unknown.
func TableOf(kind holdfast.Kind) *AnyTable {
	for _, t := range tables {
		if t.Kind() == kind {
			return t
		}
	}
	return nil
}

// tableOf returns the table of a kind, and panics if the kind is unknown.
func tableOf(kind holdfast.Kind) *AnyTable {
	t := TableOf(kind)
	if t == nil {
		panic(fmt.Sprintf("store: no table of kind %v", kind))
	}
	return t
}

// KindOf returns the description of an object's kind.
func KindOf(o state.Object) *kinds.Kind {
	w := &holdfast.Object{}
	if !w.SetValue(o) {
		panic(fmt.Sprintf("store: %T is of no kind", o))
	}
	return tableOf(holdfast.Kind(w.ValueField())).config.Kind
}

// Table is the table of one kind, with the type of its objects.
type Table[T kinds.Typed[T]] struct{ *AnyTable }

func typed[T kinds.Typed[T]]() *Table[T] {
	for _, t := range tables {
		if _, ok := t.config.New().(T); ok {
			return &Table[T]{t}
		}
	}
	panic(fmt.Sprintf("store: no table of %T", *new(T)))
}

// Name returns an object's name.
func (t *Table[T]) Name(o T) string { return t.config.Kind.Name(o) }

// Get returns the object with an ID, or nil.
func (t *Table[T]) Get(tx ReadTx, id string) T { return as[T](t.AnyTable.Get(tx, id)) }

// Find returns the objects that match a selector: see AnyTable.Find.
func (t *Table[T]) Find(tx ReadTx, by By) (iter.Seq[T], error) {
	found, err := t.AnyTable.Find(tx, by)
	if err != nil {
		return nil, err
	}
	return func(yield func(T) bool) {
		for o := range found {
			if !yield(as[T](o)) {
				return
			}
		}
	}, nil
}

// FindAll is like Find, but returns a slice.
func (t *Table[T]) FindAll(tx ReadTx, by By) ([]T, error) {
	found, err := t.Find(tx, by)
	if err != nil {
		return nil, err
	}
	return slices.Collect(found), nil
}

// Create adds an object: see AnyTable.Create.
func (t *Table[T]) Create(tx *Tx, o T) (T, error) { return result[T](t.AnyTable.Create(tx, o)) }

// Update replaces an object: see AnyTable.Update.
func (t *Table[T]) Update(tx *Tx, o T) (T, error) { return result[T](t.AnyTable.Update(tx, o)) }

// Delete removes an object: see AnyTable.Delete.
func (t *Table[T]) Delete(tx *Tx, id string) (T, error) { return result[T](t.AnyTable.Delete(tx, id)) }

func result[T kinds.Typed[T]](o state.Object, err error) (T, error) { return as[T](o), err }

// as converts an object to its own type. It returns the zero value for nil.
func as[T kinds.Typed[T]](o state.Object) T {
	typed, _ := o.(T)
	return typed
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
	r := Clusters.rootBehind(tx)
	if r == nil {
		return nil
	}
	return r.directories.ClusterCache(r.db, Clusters.objects)
}

// rootBehind returns the root of a view if both certainly have the same objects in a table, and otherwise nil.
func (t *AnyTable) rootBehind(tx ReadTx) *root {
	switch tx := tx.(type) {
	case readTx:
		return tx.root
	case *Tx:
		if len(tx.ahead.OfKind(t.Kind())) == 0 {
			return tx.root
		}
	}
	return nil
}
