package query_test

import (
	"fmt"
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// withGuests returns a store with guests, of whom ten share a table, and half a side.
func withGuests(t testing.TB, count int, indexed ...api.IndexedLabel) *store.MemoryStore {
	s := storetest.New(t)
	err := storetest.RunBatch(t.Context(), s, func(b *storetest.Batch) error {
		err := b.Update(func(tx *store.Tx) error {
			_, err := store.Extensions.Create(tx, &api.Extension{Annotations: api.Annotations{Name: "guest"}, IndexedLabels: indexed})
			return err
		})
		for i := 0; i < count && err == nil; i++ {
			labels := map[string]string{"table": fmt.Sprint(i % (count / 10)), "side": fmt.Sprint(i % 2)}
			err = b.Update(func(tx *store.Tx) error {
				named := api.Annotations{Name: fmt.Sprintf("g%07d", i), Labels: labels}
				_, err := store.Resources.Create(tx, &api.Resource{Kind: "guest", Annotations: named})
				return err
			})
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// firstGuests returns the names on the first page of a list, and the length of the list.
func firstGuests(t testing.TB, s *store.MemoryStore, selector holdfast.Selector, limit int) (names []string) {
	selector.Where += ".kind=guest"
	filter, err := query.Prepare(store.Resources.AnyTable, "", &selector)
	if err != nil {
		t.Fatal(err)
	}

	list, tx := query.List{Filter: filter, Sort: holdfast.Sort_SORT_NAME}, s.Root()
	if page, _, ok := list.Front(tx, limit, true); ok {
		for _, e := range page {
			names = append(names, store.Resources.Get(tx, e.ID).Annotations.Name)
		}
		return names
	}

	page, _, err := list.Page(tx, limit)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range page {
		names = append(names, o.Annotated().Name)
	}
	return names
}

func TestIndexOfALabelChangesNoResult(t *testing.T) {
	plain, indexed := withGuests(t, 2000), withGuests(t, 2000, api.IndexedLabel{Key: "table"}, api.IndexedLabel{Key: "side"})
	for _, selector := range []holdfast.Selector{
		{Where: "table=7,"},
		{Where: "table in (7,8,7,x),"},
		{Where: "table in (1,2,3,4,5,6,7,8),side=1,"},
		{Where: "side=1,"},
		{Where: "table=7,side!=1,"},
		{Where: "table=7,.name=g0000207,"},
		{Where: "table=7,", NamePrefixes: []string{"g0001"}},
		{Labels: map[string]string{"table": "7", "side": ""}},
	} {
		for _, limit := range []int{3, 5000} {
			if got, want := firstGuests(t, indexed, selector, limit), firstGuests(t, plain, selector, limit); !slices.Equal(got, want) {
				t.Errorf("%v: got %v, want %v", selector, got, want)
			}
		}
	}
}

// BenchmarkTenAmongAMillion shows that ten by a label cost about as much as ten by a prefix.
func BenchmarkTenAmongAMillion(b *testing.B) {
	s := withGuests(b, 1_000_000, api.IndexedLabel{Key: "table"})
	for name, selector := range map[string]holdfast.Selector{"label": {Where: "table=7,"}, "prefix": {NamePrefixes: []string{"g000007"}}} {
		b.Run(name, func(b *testing.B) {
			firstGuests(b, s, selector, 1000) // it builds the index
			for b.Loop() {
				firstGuests(b, s, selector, 1000)
			}
		})
	}
}
