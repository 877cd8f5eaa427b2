package store_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/errkind"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// later runs an Update that does not wait.
func later(ctx context.Context, s *storetest.Script, fn func(*store.Tx) error) (q *store.Queued, err error) {
	q = &store.Queued{}
	_, err = s.Store.Update(store.WithQueued(ctx, q), fn)
	return q, err
}

// Several Updates run without waiting, and then wait together: for their commits, or for the confirmation of what they read.
func TestSettle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{})
		reads := 0
		s.Read = func(context.Context) error { reads++; return nil }
		var queued []*store.Queued
		for _, c := range []struct {
			fn   func(*store.Tx) error
			want errkind.Kind
		}{
			{creating("a"), -1},
			{creating("b"), -1},
			{creating("a"), errkind.Exists},
			{creating("b"), errkind.Exists},
			{func(*store.Tx) error { return nil }, -1},
		} {
			q, err := later(t.Context(), s, c.fn)
			if c.want < 0 && err != nil || c.want >= 0 && !errkind.Is(err, c.want) {
				t.Errorf("got %v", err)
			}
			queued = append(queued, q)
		}
		var errs []error
		go func() { errs = s.Store.Settle(t.Context(), queued) }()
		synctest.Wait()
		if errs != nil || reads != 0 {
			t.Errorf("settled before the commit: %v, %d reads", errs, reads)
		}
		s.Commit()
		synctest.Wait()
		for i, err := range errs {
			if err != nil {
				t.Errorf("%d: %v", i, err)
			}
		}
		if len(errs) != len(queued) || reads != 1 {
			t.Errorf("%d outcomes, %d reads", len(errs), reads)
		}
		wantNames(t, s, "a b ")
	})
}

// What a queued Update returned does not count if the leader is lost: neither its success nor its error.
func TestSettleAfterTheLeaderIsLost(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{})
	made, err := later(t.Context(), s, creating("a"))
	if err != nil {
		t.Fatal(err)
	}
	refused, err := later(t.Context(), s, creating("a"))
	if !errkind.Is(err, errkind.Exists) {
		t.Fatal(err)
	}
	s.Store.Lost(1)
	for i, err := range s.Store.Settle(t.Context(), []*store.Queued{made, refused}) {
		if !errkind.Is(err, errkind.NoLeader) {
			t.Errorf("%d: %v", i, err)
		}
	}
}

// A request that is already waiting returns the outcome of its first run, also in the same call. Only the first Update with
// a Queued returns early.
func TestQueuedRequests(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	ctx := requested(t.Context(), requestID(0, 1), 1)
	first, err := later(ctx, s, creating("a"))
	if err != nil {
		t.Fatal(err)
	}
	q := &store.Queued{}
	res, err := s.Store.Update(store.WithQueued(ctx, q), creating("a"))
	if err != nil || !res.Replayed || res.Revision != 1 {
		t.Errorf("%+v, %v", res, err)
	}
	if res, err = s.Store.Update(store.WithQueued(t.Context(), q), creating("b")); err != nil || s.Store.Root().Revision() != 2 {
		t.Errorf("%+v, %v; the revision is %d", res, err, s.Store.Root().Revision())
	}
	for i, err := range s.Store.Settle(t.Context(), []*store.Queued{first, q}) {
		if err != nil {
			t.Errorf("%d: %v", i, err)
		}
	}
}

// What fills the queue may not be proposed yet, since nobody waits for it. A writer that needs room proposes it.
func TestQueuedUpdatesFillTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storetest.NewLeader(t, "m", store.Options{MaxPending: 2}).Auto(true)
		for _, name := range []string{"a", "b"} {
			if _, err := later(t.Context(), s, creating(name)); err != nil {
				t.Fatal(err)
			}
		}
		begin(t.Context(), s, creating("c")).committed(t, "c", 3)
	})
}

// Writes are measured whether they wait together or alone, and one that finds the queue full is counted.
func TestWritesAreMeasured(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stages []store.Stages
		full := 0
		s := storetest.NewLeader(t, "m", store.Options{
			MaxPending: 1, Clock: time.Now, Full: func() { full++ }, Committed: func(s store.Stages) { stages = append(stages, s) },
		})
		q, err := later(t.Context(), s, func(tx *store.Tx) error {
			time.Sleep(time.Second)
			return creating("a")(tx)
		})
		if err != nil {
			t.Fatal(err)
		}
		begin(t.Context(), s, creating("b"))
		time.Sleep(time.Minute)
		s.Commit()
		synctest.Wait()
		if err := s.Store.Settle(t.Context(), []*store.Queued{q})[0]; err != nil {
			t.Fatal(err)
		}
		s.Commit()
		synctest.Wait()
		if len(stages) != 2 || full != 1 ||
			!slices.Contains(stages, store.Stages{Run: time.Second, Replicate: time.Minute}) || !slices.Contains(stages, store.Stages{Wait: time.Minute}) {
			t.Errorf("measured %+v; %d found the queue full", stages, full)
		}
	})
}
