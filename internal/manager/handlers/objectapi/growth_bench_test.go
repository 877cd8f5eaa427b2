package objectapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state/store"
)

// largeKind returns a store with n widgets of about 500 bytes, whose names are not in the order of their IDs. Ten have the label rare, and
// every second one is in the tier front.
func largeKind(b *testing.B, n int) *fixture {
	f := newFixture(b)
	f.write(func(tx *store.Tx) error {
		spec := api.ClusterSpec{ResourceQuota: &api.ResourceQuota{Bytes: 4 << 30}}
		_, err := store.Clusters.Create(tx, &api.Cluster{Format: store.Format, Spec: spec})
		return err
	})

	value := fmt.Sprintf(`{"notes":%q}`, strings.Repeat("x", 350))
	for from := 0; from < n; from += store.MaxOperations {
		f.write(func(tx *store.Tx) (err error) {
			for i := from; i < min(from+store.MaxOperations, n) && err == nil; i++ {
				r := resource("widget", fmt.Sprintf("w%07d", i*7919%n), value)
				r.Annotations.Labels = map[string]string{"tier": []string{"front", "back"}[i%2]}
				if i%(n/10) == 0 {
					r.Annotations.Labels["rare"] = "yes"
				}
				_, err = store.Resources.Create(tx, r)
			}
			return err
		})
	}
	return f
}

// BenchmarkGrowth reads a small part of kinds with 100,000 and 1,000,000 items. "growth" is the ratio of the two times.
func BenchmarkGrowth(b *testing.B) {
	sizes := [...]*fixture{largeKind(b, 100_000), largeKind(b, 1_000_000)}
	compare := func(name string, read func(*testing.B, *fixture)) {
		b.Run(name, func(b *testing.B) {
			var took [len(sizes)]time.Duration
			for b.Loop() {
				for i, f := range sizes {
					began := time.Now()
					read(b, f)
					took[i] += time.Since(began)
				}
			}
			b.ReportMetric(float64(took[0].Microseconds())/1000/float64(b.N), "ms/100k")
			b.ReportMetric(float64(took[1].Microseconds())/1000/float64(b.N), "ms/1M")
			b.ReportMetric(float64(took[1])/float64(took[0]), "growth")
		})
	}
	widgets := func(where string, limit uint32) *holdfast.ListRequest {
		selector := holdfast.Selector{Where: where + ".kind=widget"}
		return &holdfast.ListRequest{Kind: resources, Selector: selector, Sort: holdfast.Sort_SORT_NAME, Limit: limit, SkipCount: true}
	}
	page := func(r *holdfast.ListRequest) func(*testing.B, *fixture) {
		return func(b *testing.B, f *fixture) {
			if got, err := f.Server.List(b.Context(), r); err != nil || len(got.Objects) != int(r.Limit) {
				b.Fatal(len(got.GetObjects()), err)
			}
		}
	}

	described, writes := files(b), 0
	compare("two pages", func(b *testing.B, f *fixture) {
		s, r := objectapi.New(f.store, reader{f.store}, described), widgets("", 1000) // a new server remembers no order
		for range 2 {
			got, err := s.List(b.Context(), r)
			if err != nil || len(got.Objects) != 1000 {
				b.Fatal(err)
			}
			r.Continue = got.Continue
			writes++
			f.write(func(tx *store.Tx) error {
				_, err := store.Resources.Create(tx, &api.Resource{Kind: "widget", Annotations: api.Annotations{Name: fmt.Sprint("new", writes)}})
				return err
			})
		}
	})

	last := widgets("", 10)
	last.Descending, last.SkipCount = true, false
	compare("last", page(last))
	compare("unequal", page(widgets("tier!=front,", 10)))
	compare("label", page(widgets("rare=yes,", 10)))

	count := widgets("rare=yes,", 0)
	count.CountOnly = true
	compare("count", page(count))
	compare("watch", func(b *testing.B, f *fixture) { // as a watcher finds its initial objects
		filter, err := query.Prepare(store.Resources.AnyTable, "selector", &count.Selector)
		if err != nil {
			b.Fatal(err)
		}
		if ids, err := (query.List{Filter: filter}).IDs(f.store.Root()); err != nil || len(ids) != 10 {
			b.Fatal(len(ids), err)
		}
	})
}
