package objectapi_test

import (
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/manager/controlapi"
	"holdfast/manager/state/store"
)

// manyResources returns a store with n widgets whose names are not in the order of their IDs, and 10 resources of another kind.
func manyResources(b *testing.B, n int) *fixture {
	f := withKinds(b)
	for from := 0; from < n+10; from += store.MaxOperations {
		f.write(func(tx *store.Tx) (err error) {
			for i := from; i < min(from+store.MaxOperations, n+10) && err == nil; i++ {
				r := resource("widget", fmt.Sprintf("w%07d", i*7919%n), `{"color":"red"}`)
				if r.Annotations.Labels = map[string]string{"tier": "front"}; i >= n {
					r.Kind = "rare"
				}
				_, err = store.Resources.Create(tx, r)
			}
			return err
		})
	}
	return f
}

// BenchmarkPaging reads whole lists in pages of 1,000, from stores with 10,000 and 100,000 resources. "growth" is the ratio of the two
// times. It is about 10 for a linear list, 100 for a quadratic one, and 1 if an index finds a few objects.
func BenchmarkPaging(b *testing.B) {
	small, large := manyResources(b, 10_000), manyResources(b, 100_000)
	compare := func(name string, read func(*testing.B, *fixture)) {
		b.Run(name, func(b *testing.B) {
			var took [2]time.Duration
			for b.Loop() {
				for i, f := range []*fixture{small, large} {
					began := time.Now()
					read(b, f)
					took[i] += time.Since(began)
				}
			}
			b.ReportMetric(float64(took[1].Microseconds())/1000/float64(b.N), "ms/100k")
			b.ReportMetric(float64(took[1])/float64(took[0]), "growth")
		})
	}
	for _, where := range []string{"", ".kind=widget", "tier=front", ".kind=widget,tier=front", ".kind=rare"} {
		for sort := range holdfast.Sort(len(holdfast.Sort_name)) {
			r := holdfast.ListRequest{Kind: resources, Selector: holdfast.Selector{Where: where}, Sort: sort, Limit: 1000}
			r.Descending = sort == holdfast.Sort_SORT_CHANGED
			compare(fmt.Sprintf("%s/%v", where, sort), pagesOf(b, r))
		}
	}
	compare("from a name", pagesOf(b, holdfast.ListRequest{
		Kind: resources, Selector: holdfast.Selector{Where: ".kind=widget", NamePrefixes: []string{"w0000"}},
		Sort: holdfast.Sort_SORT_NAME, StartName: "w0000990",
	}))
	compare("Control", func(b *testing.B, f *fixture) {
		s := controlapi.New(f.store, reader{f.store})
		r := &api.ListResourcesRequest{Filters: &api.ListResourcesRequest_Filters{Labels: map[string]string{"tier": "front"}}, Limit: 1000}
		for more := true; more; more = r.Continue != "" {
			page, err := s.ListResources(b.Context(), r)
			if err != nil || len(page.Resources) == 0 {
				b.Fatal(err)
			}
			r.Continue = page.Continue
		}
	})
}

// pagesOf returns a function that reads all pages of a list.
func pagesOf(b *testing.B, first holdfast.ListRequest) func(*testing.B, *fixture) {
	described := files(b)
	return func(b *testing.B, f *fixture) {
		s, r := objectapi.New(f.store, reader{f.store}, described), first // a new server remembers no order
		for more := true; more; more = r.Continue != "" {
			page, err := s.List(b.Context(), &r)
			if err != nil || len(page.Objects) == 0 {
				b.Fatal(err)
			}
			r.Continue = page.Continue
		}
	}
}
