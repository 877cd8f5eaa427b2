package store_test

import (
	"fmt"
	"runtime"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/id"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// live returns the size of the live objects on the heap. HeapInuse also counts the gaps between them, which depend on
// earlier writes.
func live() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// change updates each service once, with a request like that of a real client. The new objects are decoded, so they
// share no strings with the old ones.
func change(b testing.TB, s *storetest.Script, round int) {
	i := 0
	for o := range storetest.Objects(s.Store.Root()) {
		i++
		digest := make([]byte, 32)
		copy(digest, fmt.Sprint(round, i))
		ctx := state.WithRequest(b.Context(), state.Request{
			ID: requestID(s.Store.Root().Revision(), i), Digest: digest, Caller: "operator",
		})
		if _, err := s.Store.Update(ctx, func(tx *store.Tx) error {
			data, err := o.Marshal()
			if err != nil {
				return err
			}
			decoded := &api.Service{}
			if err := decoded.Unmarshal(data); err != nil {
				return err
			}
			decoded.Spec.Task.GetContainer().Image = fmt.Sprintf("registry.example/app:%d", round+2)
			_, err = store.Services.Update(tx, decoded)
			return err
		}); err != nil {
			b.Fatal(err)
		}
	}
	s.Forget()
}

// BenchmarkHistoryMemory measures the memory of a kept revision, for updates of services of about 490 encoded bytes
// with a request each. "history" is what a compaction frees. "requests" is the request table with its index, which has
// a limit of its own.
func BenchmarkHistoryMemory(b *testing.B) {
	for _, objects := range []int{10_000, 100_000} {
		for _, rounds := range []int{1, 3} {
			if objects*rounds > 200_000 { // the default of MaxLog
				continue
			}
			b.Run(fmt.Sprintf("%d objects, %d changes each", objects, rounds), func(b *testing.B) {
				for range b.N {
					historyMemory(b, objects, rounds)
				}
			})
		}
	}
}

func historyMemory(b *testing.B, objects, rounds int) {
	per := func(bytes uint64) float64 { return float64(bytes) / float64(objects*rounds) }
	b.ReportMetric(0, "ns/op")
	s, before := beforeChanges(b, objects, 1)
	for round := range rounds {
		change(b, s, round)
	}
	all := live()
	grown := per(all - before)
	if _, err := s.Store.Compact(b.Context(), 0); err != nil {
		b.Fatal(err)
	}
	s.Forget()
	b.ReportMetric(per(all-live()), "history-B/revision")
	runtime.KeepAlive(s)
	s, before = beforeChanges(b, objects, objects*(rounds+1))
	for round := range rounds {
		change(b, s, round)
	}
	b.ReportMetric(per(live()-before)-grown, "requests-B/revision")
	runtime.KeepAlive(s)
}

// beforeChanges returns a store with services and without history, and the size of the heap with it.
func beforeChanges(b *testing.B, objects, requests int) (s *storetest.Script, heap uint64) {
	s = storetest.NewLeader(b, "m", store.Options{NewID: id.New, MaxRequests: requests}).Auto(true)
	fill(b, s.Store, 0, objects)
	if _, err := s.Store.Compact(b.Context(), 0); err != nil {
		b.Fatal(err)
	}
	s.Forget()
	return s, live()
}
