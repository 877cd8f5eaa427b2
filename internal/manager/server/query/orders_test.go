package query_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// widgets returns a state with n widgets and one resource of another kind.
func widgets(t *testing.T, n int) store.ReadTx {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true).Store
	_, err := s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Resources.Create(tx, &api.Resource{Kind: "rare", Annotations: api.Annotations{Name: "w"}})
		for i := 0; i < n && err == nil; i++ {
			_, err = store.Resources.Create(tx, &api.Resource{Kind: "widget", Annotations: api.Annotations{Name: fmt.Sprint("w", n-i)}})
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return s.Root()
}

// counting returns a filter that counts the objects which it has to test.
func counting(t *testing.T, s *holdfast.Selector, tested *int) query.Filter {
	f, err := query.Select(store.Resources.AnyTable, "selector", s)
	if err != nil {
		t.Fatal(err)
	}
	return f.And(func(state.Object) bool { *tested++; return true })
}

// However many pages a list has, it is selected twice: for the first page, and for the order of all others.
func TestPagesSelectTheListTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 200
		tx := widgets(t, n)
		for sort := range holdfast.Sort(len(holdfast.Sort_name)) {
			tested, s := 0, &holdfast.Selector{Where: ".kind=widget"}
			l := query.List{Filter: counting(t, s, &tested), Sort: sort, Orders: &query.Orders{}, Selection: s}
			for pages := range n / 10 {
				page, remaining, err := l.Page(tx, 10)
				if err != nil || len(page) != 10 || int(remaining) != n-10*(pages+1) {
					t.Fatalf("%v: page %d has %d, and %d remain: %v", sort, pages, len(page), remaining, err)
				}
				l.After = page[9].GetID()
				time.Sleep(time.Second)
			}
			if tested != 2*n {
				t.Errorf("%v: %d objects were tested, want %d", sort, tested, 2*n)
			}
			time.Sleep(time.Minute)
			if _, _, err := l.Page(tx, 10); err != nil || tested != 3*n {
				t.Errorf("%v: the order was not forgotten: %d objects were tested: %v", sort, tested, err)
			}
		}
	})
}

func TestSelectorsUseIndexes(t *testing.T) {
	tx := widgets(t, 200)
	for _, s := range []*holdfast.Selector{
		{Where: ".kind=rare"},
		{Where: ".kind in (rare, other)"},
		{Where: ".kind=widget, .name=w7"},
		{Where: ".kind=rare", NamePrefixes: []string{"w", "x"}},
	} {
		f, err := query.Select(store.Resources.AnyTable, "selector", s)
		if err != nil {
			t.Fatal(err)
		}
		var n uint64
		allocations := testing.AllocsPerRun(1, func() { n, err = query.List{Filter: f, Descending: true}.Count(tx) })
		if n != 1 || err != nil || allocations >= 200 { // decoding an object allocates
			t.Errorf("%v: found %d with %v allocations: %v", s, n, allocations, err)
		}
	}
}
