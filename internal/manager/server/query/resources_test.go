package query_test

import (
	"slices"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// Front must find each page of a list with several prefixes, and the same one as a scan.
func TestFrontOfSeveralPrefixes(t *testing.T) {
	const limit = 7
	tx := withGuests(t, 200).Root()
	for _, prefixes := range [][]string{{"g000013", "g000002"}, {"G000002", "g0000021", "g000002", "x", "a", "g0000199"}, {"", "g00001"}} {
		for _, c := range []struct {
			list       query.List
			where      string
			skipsCount bool
		}{
			{},
			{list: query.List{Descending: true}},
			{list: query.List{Start: "g0000025", End: "g0000133"}},
			{list: query.List{Start: "g0000133", End: "g0000025", Descending: true}},
			{list: query.List{Start: "g0000100", Descending: true}},
			{list: query.List{End: "g0000100"}},
			{skipsCount: true},
			{where: "side=1,", skipsCount: true},
		} {
			list := c.list
			filter, err := query.Prepare(store.Resources.AnyTable, "", &holdfast.Selector{Where: c.where + ".kind=guest", NamePrefixes: prefixes})
			if err != nil {
				t.Fatal(err)
			}
			list.Filter, list.Sort = filter, holdfast.Sort_SORT_NAME
			want, err := list.IDs(tx)
			if err != nil || len(want) == 0 {
				t.Fatalf("%q, %+v: %v, %v", prefixes, c, want, err)
			}

			for ; len(want) > 0; want = want[min(limit, len(want)):] {
				page, total, ok := list.Front(tx, limit, c.skipsCount)
				var got []string
				for _, e := range page {
					got, list.After = append(got, e.ID), e.ID
				}

				isCounted := total == uint64(len(want)) || (c.skipsCount && total > limit && total < uint64(len(want)))
				if !ok || !isCounted || !slices.Equal(got, want[:min(limit, len(want))]) {
					t.Fatalf("%q, %+v: got %v of %d (%v), want the first of %v", prefixes, c, got, total, ok, want)
				}
			}
		}
	}
}
