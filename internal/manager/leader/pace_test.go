package leader_test

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/leader"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestSteadyWritesShareRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
		var runs, seen atomic.Int64
		count := task{run: func(_ context.Context, c leader.Changes) (time.Duration, error) {
			runs.Add(1)
			seen.Add(int64(len(c.Objects)))
			return 0, nil
		}}
		go leader.RunPaced(t.Context(), s.Store, slog.New(slog.DiscardHandler), count)
		const writes = 1000
		for range writes {
			time.Sleep(time.Millisecond)
			createNode(t, s)
		}
		time.Sleep(30 * time.Millisecond)
		if runs.Load() > writes/10 || seen.Load() != writes {
			t.Errorf("%d runs have seen %d of %d writes", runs.Load(), seen.Load(), writes)
		}
		time.Sleep(time.Second)
		for i := range int64(10) {
			createNode(t, s)
			synctest.Wait()
			if seen.Load() != writes+i+1 {
				t.Fatalf("write %d after a quiet time was not handled at once", i+1)
			}
		}
	})
}

func TestWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
		turn := func(on bool) {
			if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) (err error) {
				c := store.ClusterOf(tx).Copy()
				if c == nil {
					_, err = store.Clusters.Create(tx, &api.Cluster{})
					return err
				}
				c.Spec.Controllers = on
				_, err = store.Clusters.Update(tx, c)
				return err
			}); err != nil {
				t.Fatal(err)
			}
		}
		turn(false)
		var noted runs
		defer start(t, s.Store, leader.While(func() bool { return store.ClusterOf(s.Store.Root()).Spec.Controllers }, task{
			kinds: []holdfast.Kind{holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_CLUSTER},
			run: func(_ context.Context, c leader.Changes) (time.Duration, error) {
				noted.note(c)
				return 0, nil
			},
		}))()
		noted.take()
		for i, step := range []struct {
			do   func()
			want []string
		}{
			{func() { createNode(t, s) }, nil},
			{func() { turn(true) }, []string{"3", "all"}},
			{func() { createNode(t, s) }, []string{"4"}},
			{func() { turn(false) }, []string{"5", "all"}},
			{func() { createNode(t, s) }, nil},
		} {
			step.do()
			if got := noted.take(); !slices.Equal(got, step.want) {
				t.Errorf("step %d: ran for %q, want %q", i, got, step.want)
			}
		}
	})
}
