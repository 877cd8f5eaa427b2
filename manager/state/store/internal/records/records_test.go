package records_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	memdb "github.com/hashicorp/go-memdb"

	"holdfast/manager/state/store/internal/records"
)

// After any writes, a table has what a map has, and an earlier database still has what it had.
func TestTableIsASortedMap(t *testing.T) {
	table := records.NewTable("t", nil, nil, 0)
	db, err := memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{"t": records.PageSchema("t")}})
	if err != nil {
		t.Fatal(err)
	}
	random, model := rand.New(rand.NewPCG(1, 2)), map[string]uint64{}
	models := map[*memdb.MemDB]map[string]uint64{}

	for version := uint64(1); version <= 60; version++ {
		changed := map[string]records.Record{}
		for range random.IntN(200) {
			id := fmt.Sprintf("%04d", random.IntN(1000))
			if _, exists := model[id]; exists && random.IntN(2) == 0 && changed[id].ID == "" {
				changed[id] = records.Record{ID: id}
				delete(model, id)
				continue
			}
			changed[id], model[id] = records.Record{ID: id, Data: []byte(id), Version: version}, version
		}

		next := db.Snapshot()
		txn := next.Txn(true)
		before := func(t *records.Table, id string) *records.Page {
			return new(records.Directories).PageOf(db, db.Txn(false), t, id)
		}
		if err := table.Write(before, txn, slices.Collect(maps.Values(changed))); err != nil {
			t.Fatal(err)
		}
		txn.Commit()
		db, models[next] = next, maps.Clone(model)
	}

	for db, want := range models {
		var ids []string
		for r := range table.From(db.Txn(false), "") {
			ids = append(ids, r.ID)
			if got := table.Get(db.Txn(false), r.ID); got.Version != want[r.ID] {
				t.Fatalf("%s has version %d, want %d", r.ID, got.Version, want[r.ID])
			}
		}
		if !slices.Equal(ids, slices.Sorted(maps.Keys(want))) {
			t.Fatalf("the table has %q, want %v", ids, want)
		}
	}
}
