package store

import (
	"slices"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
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
		all = append(all, ObjectStoreConfig{Name: k.Noun, Table: pageSchema(k.Noun), Indexes: k.Fields, New: k.New, Kind: k})
	}
	return all
}

// register builds a table for each config.
func register(configs []ObjectStoreConfig) (all []*AnyTable) {
	for i, c := range configs {
		t := &AnyTable{config: c, objects: newTree(c.Table.Name, c.Kind, c.New, i), derived: kindAndName(c.Kind.Number)}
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
