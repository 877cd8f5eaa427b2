package stackapi_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// timedStore measures how long the functions given to Update run, since the store holds its write lock for that time.
type timedStore struct {
	*store.MemoryStore
	locked time.Duration
}

func (s *timedStore) Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error) {
	return s.MemoryStore.Update(ctx, func(tx *store.Tx) error {
		start := time.Now()
		defer func() { s.locked += time.Since(start) }()
		return fn(tx)
	})
}

// BenchmarkWriteLock measures how long a deployment and a rollback with 2 MB of Compose text block other writers.
func BenchmarkWriteLock(b *testing.B) {
	var text strings.Builder
	for i := 0; text.Len() < 2_000_000; i++ {
		fmt.Fprintf(&text, "  service%d:\n    image: registry.example/team/app%d:%d\n    environment: {KEY: %x}\n", i, i%97, i%13, i*7919)
	}
	s := &timedStore{MemoryStore: storetest.New(b)}
	c := config(b, s.MemoryStore)
	c.Store = s
	f := &fixture{stackapi.New(c), b, s.MemoryStore}
	replicas := uint64(0)
	deploy := func() {
		replicas++
		r := scaled("a", replicas)
		r.Compose = text.String()
		f.deploy(r)
	}
	measure := func(name string, do func()) {
		b.Run(name, func(b *testing.B) {
			s.locked = 0
			for b.Loop() {
				do()
			}
			b.ReportMetric(float64(s.locked.Microseconds())/1000/float64(b.N), "locked-ms/op")
		})
	}
	deploy()
	measure("deploy", deploy)
	measure("rollback", func() { must(f.Rollback(b.Context(), &holdfast.RollbackRequest{Name: "a"})) })
}
