package store_test

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/model/id"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// sized returns a service that takes 512 bytes when it is stored.
func sized(name string) *api.Service {
	o := service(name)
	o.Spec.Task.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "registry.example/app:1"}}
	o.Spec.Annotations.Labels = map[string]string{store.StackLabel: "shop"}
	// The store adds an ID and Meta to what it has now.
	o.Spec.Annotations.Labels["pad"] = strings.Repeat("x", 512-27-70-10-o.Size())
	return o
}

// fill creates n services, each with a request like that of a real client.
func fill(b testing.TB, s *store.MemoryStore, from, n int) {
	b.Helper()
	for i := from; i < from+n; i++ {
		digest := make([]byte, 32)
		copy(digest, fmt.Sprint(i))
		ctx := state.WithRequest(b.Context(), state.Request{
			ID: requestID(s.Root().Revision(), i), Digest: digest, Caller: "user",
		})
		if _, err := s.Update(ctx, func(tx *store.Tx) error {
			_, err := store.Services.Create(tx, sized(fmt.Sprintf("service-%07d", i)))
			return err
		}); err != nil {
			b.Fatal(err)
		}
	}
}

// leader returns a member with realistic IDs that commits at once. Its history is as long as a leader keeps it by
// default.
func leader(b testing.TB, o store.Options) *storetest.Script {
	o.NewID = id.NewSequence(time.Now).New
	o.MaxLog, o.MaxLogBytes = 10_000, 64<<20
	return storetest.NewLeader(b, "m", o).Auto(true)
}

// BenchmarkUpdate measures one writer, who waits for each commit, and many writers at once, whose transactions are
// committed together.
func BenchmarkUpdate(b *testing.B) {
	b.Run("serial", func(b *testing.B) {
		s := leader(b, store.Options{})
		b.ReportAllocs()
		b.ResetTimer()
		fill(b, s.Store, 0, b.N)
	})
	b.Run("pipelined", func(b *testing.B) {
		s := storetest.NewLoop(b, store.Options{}).Store
		var n atomic.Int64
		b.ReportAllocs()
		b.SetParallelism(64)
		b.ResetTimer()
		b.RunParallel(func(pb *testing.PB) {
			for pb.Next() {
				fill(b, s, int(n.Add(1)), 1)
			}
		})
	})
}

// BenchmarkApply measures what a follower does for each transaction, depending on the number of transactions in an
// entry.
func BenchmarkApply(b *testing.B) {
	for _, batch := range []int{1, 64} {
		b.Run(fmt.Sprintf("%d an entry", batch), func(b *testing.B) {
			s := leader(b, store.Options{})
			fill(b, s.Store, 0, b.N)
			var entries []state.Committed
			var raw [][]byte
			for i, e := range s.Log()[1:] {
				raw = append(raw, e.Data)
				if len(raw) == batch || i == b.N-1 {
					var data []byte
					for _, d := range raw { // the encodings of entries can be concatenated
						data = append(data, d...)
					}
					entries = append(entries, state.Committed{Index: uint64(len(entries) + 2), Term: 1, Data: data})
					raw = nil
				}
			}
			f := storetest.NewScript(b, "f", store.Options{})
			b.ReportAllocs()
			b.ResetTimer()
			f.Feed(entries...)
			b.StopTimer()
			if got := f.Store.Root().Revision(); got != uint64(b.N) {
				b.Fatalf("revision %d, want %d", got, b.N)
			}
		})
	}
}

func BenchmarkRead(b *testing.B) {
	s := leader(b, store.Options{})
	fill(b, s.Store, 0, 12_000)
	now := s.Store.Root().Revision()
	all, err := store.Services.FindAll(s.Store.Root(), store.All())
	if err != nil {
		b.Fatal(err)
	}
	at := func(b *testing.B, revision uint64) store.ReadTx {
		tx, err := s.Store.At(revision)
		if err != nil {
			b.Fatal(err)
		}
		return tx
	}
	b.Run("get at present", func(b *testing.B) {
		for i := range b.N {
			store.Services.Get(s.Store.Root(), all[i%len(all)].ID)
		}
	})
	for _, back := range []uint64{100, 9999} {
		b.Run(fmt.Sprintf("get %d back", back), func(b *testing.B) {
			for i := range b.N {
				store.Services.Get(at(b, now-back), all[i%len(all)].ID)
			}
		})
	}
	list := func(b *testing.B, tx store.ReadTx) {
		n := 0
		objects, err := store.Services.Find(tx, store.All())
		if err != nil {
			b.Fatal(err)
		}
		for o := range objects {
			if n += int(o.Meta.Generation); n == 10_000 { // always 1: reads the objects, as a real list does
				break
			}
		}
	}
	b.Run("list 10000", func(b *testing.B) {
		for range b.N {
			list(b, s.Store.Root())
		}
	})
	for _, back := range []uint64{100, 1999, 9999} { // at least 2,001 of the 12,000 exist there
		b.Run(fmt.Sprintf("list 10000, %d back", back), func(b *testing.B) {
			for range b.N {
				list(b, at(b, now-back))
			}
		})
	}
}

func snapshotOf(b testing.TB, s *store.MemoryStore) *storetest.Snapshot {
	return storetest.Save(b, s.Image())
}

type discard struct{ bytes int }

func (d *discard) Section(string) error { return nil }
func (d *discard) Record(b []byte) error {
	d.bytes += len(b)
	_, err := io.Discard.Write(b)
	return err
}

// BenchmarkLarge measures 100,000 services of 512 bytes, each created by its own request: their memory, and the time to
// save and restore them.
func BenchmarkLarge(b *testing.B) {
	const objects = 100_000
	before := heap()
	s := leader(b, store.Options{})
	fill(b, s.Store, 0, objects)
	s.Forget()
	used := heap() - before
	size := 0
	for o := range storetest.Objects(s.Store.Root()) {
		size += o.Size()
	}
	snapshot := snapshotOf(b, s.Store)
	b.Run("memory", func(b *testing.B) {
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(used)/objects, "heap-B/object")
		b.ReportMetric(float64(size)/objects, "encoded-B/object")
	})
	b.Run("save", func(b *testing.B) {
		for range b.N {
			d := &discard{}
			if err := s.Store.Image().Save(d); err != nil {
				b.Fatal(err)
			}
			b.SetBytes(int64(d.bytes))
		}
	})
	b.Run("restore", func(b *testing.B) {
		for range b.N {
			storetest.NewScript(b, "r", store.Options{MaxLog: 10_000}).Restore(snapshot)
		}
	})
}

// BenchmarkRestored measures the memory of the same objects after a restart, when they were read from a snapshot.
func BenchmarkRestored(b *testing.B) {
	const objects = 100_000
	first := leader(b, store.Options{})
	fill(b, first.Store, 0, objects)
	snapshot := snapshotOf(b, first.Store)
	before := heap()
	restored := storetest.NewScript(b, "r", store.Options{MaxLog: 10_000})
	restored.Restore(snapshot)
	used := heap() - before
	// Whatever was freed between the two measurements would be subtracted from the result.
	runtime.KeepAlive(first)
	runtime.KeepAlive(snapshot)
	runtime.KeepAlive(restored)
	b.Run("heap", func(b *testing.B) {
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(used)/objects, "heap-B/object")
	})
}

func heap() uint64 {
	runtime.GC()
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapInuse
}

// What a create allocates decides what it costs. The limits are a fifth above what it was when they were set: raise them only for
// a good reason.
func TestAllocationsOfACreate(t *testing.T) {
	const together = 64
	for _, c := range []struct {
		where string
		most  float64
		of    func(leader, follower *storetest.Script) (run func())
	}{
		{"leader", 105, func(leader, _ *storetest.Script) func() {
			return func() { createTogether(t, leader, together) }
		}},
		{"follower", 30, func(leader, follower *storetest.Script) func() {
			for range 101 {
				createTogether(t, leader, together)
			}
			next := leader.Log()
			return func() {
				follower.Feed(next[0])
				next = next[1:]
			}
		}},
	} {
		leader, follower := storetest.NewLeader(t, "m", store.Options{}), storetest.NewScript(t, "f", store.Options{})
		if got := testing.AllocsPerRun(100, c.of(leader, follower)) / together; got > c.most {
			t.Errorf("a create allocates %.0f times on the %s, at most %.0f are allowed", got, c.where, c.most)
		}
	}
}

// createTogether creates services in one entry.
func createTogether(t *testing.T, s *storetest.Script, n int) {
	queued := make([]*store.Queued, n)
	for i := range queued {
		queued[i] = &store.Queued{}
		revision := int(s.Store.Root().Revision()) + i //nolint:gosec // small
		ctx := requested(store.WithQueued(t.Context(), queued[i]), requestID(s.Store.Root().Revision(), revision), 1)
		if _, err := s.Store.Update(ctx, func(tx *store.Tx) error {
			_, err := store.Services.Create(tx, sized(fmt.Sprintf("service-%07d", revision)))
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	s.Commit()
	for _, err := range s.Store.Settle(t.Context(), queued) {
		if err != nil {
			t.Fatal(err)
		}
	}
}
