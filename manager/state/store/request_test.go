package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/errkind"
	"holdfast/internal/wire"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// requestID returns the ID of the n-th request of a client that has seen a revision.
func requestID(seen uint64, n int) string {
	return wire.FormatRequestID(seen, fmt.Sprintf("random%010d", n))
}

// A retry waits for the first attempt and gets the same outcome, good or bad, whoever sends it.
func TestRetryJoinsThePendingOne(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(s *storetest.Script, data []byte)
		kind errkind.Kind
		ok   bool
	}{
		"committed": {func(s *storetest.Script, data []byte) { s.Apply(1, data) }, 0, true},
		"refused":   {func(s *storetest.Script, _ []byte) { s.Store.Refused(1) }, errkind.NoLeader, false},
		"overtaken": {func(s *storetest.Script, _ []byte) { s.Apply(2, nil) }, errkind.NoLeader, false},
		"stopped":   {func(s *storetest.Script, _ []byte) { s.Store.Stop() }, errkind.UnknownOutcome, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := storetest.NewLeader(t, "m", store.Options{})
				first := begin(requested(t.Context(), requestID(0, 1), 1), s, creating("a"))
				again := begin(requestedBy(t.Context(), "somebody else", requestID(0, 1), 1), s, creating("b"))
				other := begin(requested(t.Context(), requestID(0, 1), 2), s, creating("c"))
				other.failed(t, "another request with the ID", errkind.Invalid)
				first.waits(t, "first")
				again.waits(t, "again")
				c.end(s, s.Take())
				if !c.ok {
					first.failed(t, "first", c.kind)
					again.failed(t, "again", c.kind)
					wantNames(t, s, "")
					return
				}
				first.committed(t, "first", 1)
				again.committed(t, "again", 1)
				if first.res.Replayed || !again.res.Replayed || !slices.Equal(first.res.IDs, again.res.IDs) {
					t.Errorf("first %+v, again %+v", first.res, again.res)
				}
				wantNames(t, s, "a ")
			})
		})
	}
}

// Every member knows the outcome of a request, also after a failover and after a snapshot.
func TestRetryOnAnotherMember(t *testing.T) {
	first := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	id := requestID(0, 1)
	done, err := first.Store.Update(requested(t.Context(), id, 1), creating("a"))
	if err != nil {
		t.Fatal(err)
	}
	create(t, first.Store, "b")
	restored := storetest.NewScript(t, "r", store.Options{})
	restored.Restore(storetest.Save(t, first.Store.Image()))
	for name, s := range map[string]*storetest.Script{
		"same": first, "follower": follower(t, first, store.Options{}), "restored": restored,
	} {
		s.Store.Lost(1)
		s.Elect(2)
		s.Auto(true)
		res, err := s.Store.Update(requested(t.Context(), id, 1), creating("x"))
		if err != nil || !res.Replayed || res.Revision != done.Revision || !slices.Equal(res.IDs, done.IDs) {
			t.Errorf("%s: %+v, %v; want %+v", name, res, err, done)
		}
		if _, err = s.Store.Update(requested(t.Context(), id, 9), creating("x")); !errkind.Is(err, errkind.Invalid) {
			t.Errorf("%s: another digest: %v", name, err)
		}
		res, err = s.Store.Update(requestedBy(t.Context(), "somebody else", id, 1), creating("x"))
		if err != nil || !res.Replayed || res.Revision != done.Revision {
			t.Errorf("%s: the retry came from another caller: %+v, %v; want %+v", name, res, err, done)
		}
	}
}

// All members forget the same requests, oldest first. A request whose ID may have been forgotten is never run.
func TestRequestsAreForgotten(t *testing.T) {
	o := store.Options{MaxRequests: 3}
	s := storetest.NewLeader(t, "m", o).Auto(true)
	f := storetest.NewScript(t, "f", o)
	idOf := func(i int) string { return requestID(uint64(2*(i-1)), i) }
	for i := 1; i <= 5; i++ { // at revisions 2, 4, … 10
		create(t, s.Store, fmt.Sprint("without", i))
		if _, err := s.Store.Update(requested(t.Context(), idOf(i), 1), creating(fmt.Sprint("n", i))); err != nil {
			t.Fatal(err)
		}
	}
	f.Feed(s.Log()...)
	restored := storetest.NewScript(t, "r", o)
	restored.Restore(storetest.Save(t, f.Store.Image()))
	same(t, "follower", s.Store, f.Store)
	same(t, "restored", s.Store, restored.Store)
	for name, m := range map[string]*storetest.Script{"leader": s, "follower": f, "restored": restored} {
		if name != "leader" {
			m.Elect(2)
		}
		m.Auto(true)
		if n := m.Store.Status().Requests; n != 3 {
			t.Errorf("%s: %d requests", name, n)
		}
		run := func(id string) (res store.Result, err error, ran bool) {
			res, err = m.Store.Update(requested(t.Context(), id, 1), func(*store.Tx) error { ran = true; return nil })
			return res, err, ran
		}
		for i := 3; i <= 5; i++ {
			if res, err, ran := run(idOf(i)); err != nil || ran || res.Revision != uint64(2*i) {
				t.Errorf("%s: remembered %d: %+v, %v, ran %t", name, i, res, err, ran)
			}
		}
		// The newest forgotten request is at revision 4, so a request made at revision 4 or later cannot have been
		// forgotten.
		for seen, unknown := range map[uint64]bool{0: true, 3: true, 4: false, 10: false} {
			_, err, ran := run(requestID(seen, 99))
			if errkind.Is(err, errkind.UnknownOutcome) != unknown || ran == unknown {
				t.Errorf("%s: an ID made at revision %d: %v, ran %t", name, seen, err, ran)
			}
			if now, ok := wire.IsForgottenID(err); ok != unknown || unknown && now < 10 {
				t.Errorf("%s: an ID made at revision %d: the error says that the current one is %d", name, seen, now)
			}
		}
		if _, err, ran := run(idOf(1)); !errkind.Is(err, errkind.UnknownOutcome) || ran {
			t.Errorf("%s: forgotten: %v, ran %t", name, err, ran)
		}
	}
}

// Only committed requests are remembered. One that failed or changed nothing runs again.
func TestOnlyCommitsAreRemembered(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	ctx := requested(t.Context(), requestID(0, 1), 1)
	runs := 0
	for _, fail := range []error{errMine, nil, errMine} {
		_, _ = s.Store.Update(ctx, func(*store.Tx) error { runs++; return fail })
	}
	if res, err := s.Store.Update(ctx, creating("a")); runs != 3 || err != nil || res.Replayed {
		t.Errorf("%d runs; %+v, %v", runs, res, err)
	}
}

// A request ID in another form is refused, whatever it contains.
func TestBadRequestIDs(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	for _, id := range []string{
		"x", "1.short", "-1.abcdefghijklmnop", ".abcdefghijklmnop", "1.abcdefghijklmnop\x00", "99999999999999999999.abcdefghijklmnop",
		"1." + strings.Repeat("x", 200),
	} {
		ran := false
		_, err := s.Store.Update(requested(t.Context(), id, 1), func(*store.Tx) error { ran = true; return nil })
		if !errkind.Is(err, errkind.Invalid) || ran {
			t.Errorf("%q: %v, ran %t", id, err, ran)
		}
	}
}

// The request table does not share memory with callers. Otherwise a caller could change the leader's table, which would
// then differ from the followers' without any effect on the state hash.
func TestRequestTableIsNotShared(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	digest := []byte{1}
	ctx := state.WithRequest(t.Context(), state.Request{ID: requestID(0, 1), Digest: digest})
	if _, err := s.Store.Update(ctx, creating("a")); err != nil {
		t.Fatal(err)
	}
	digest[0] = 7
	ctx = state.WithRequest(t.Context(), state.Request{ID: requestID(0, 1), Digest: []byte{1}})
	res, err := s.Store.Update(ctx, creating("a"))
	if err != nil || len(res.IDs) != 1 {
		t.Fatalf("after the caller reused its slice: %+v, %v", res, err)
	}
	res.IDs[0] = "scribble"
	if res, err := s.Store.Update(ctx, creating("a")); err != nil || res.IDs[0] == "scribble" {
		t.Errorf("%+v, %v", res, err)
	}
	same(t, "leader and follower", s.Store, follower(t, s, store.Options{}).Store)
}

// A repeated batch is split into the same parts, and each part gets its first outcome. A batch that was interrupted
// continues where it stopped.
func TestBatch(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	ctx := requested(t.Context(), requestID(0, 1), 1)
	runs := 0
	batch := func(failAt int) error {
		return storetest.RunBatch(ctx, s.Store, func(b *storetest.Batch) error {
			for i := range 450 {
				if err := b.Update(func(tx *store.Tx) error {
					if i == failAt {
						return errMine
					}
					runs++
					return creating(fmt.Sprintf("n%03d", i))(tx)
				}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	for _, step := range []struct {
		failAt, runs int
		revision     uint64
		fails        bool
	}{
		{250, 250, 1, true}, // the first part is committed, the second is not
		{449, 449, 2, true}, // the first part is not run again
		{-1, 50, 3, false},  // the first two are not run again
		{-1, 0, 3, false},   // nothing is run again
		{0, 0, 3, false},    // so an error in the first part does not occur
	} {
		runs = 0
		err := batch(step.failAt)
		if (err != nil) != step.fails || s.Store.Root().Revision() != step.revision {
			t.Errorf("fail at %d: %v, revision %d, want %d", step.failAt, err, s.Store.Root().Revision(), step.revision)
		}
	}
	if runs != 0 {
		t.Errorf("a completed batch ran %d steps again", runs)
	}
	if n := len(strings.Fields(names(s.Store.Root()))); n != 450 {
		t.Errorf("%d services", n)
	}
	same(t, "leader and follower", s.Store, follower(t, s, store.Options{}).Store)
}

// A request ID with a future revision is refused, since it would be remembered longer than all others.
func TestRequestFromTheFuture(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	create(t, s.Store, "a")
	if _, err := s.Store.Update(requested(t.Context(), requestID(2, 1), 1), creating("b")); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("of revision 2, at revision 1: %v", err)
	}
	if _, err := s.Store.Update(requested(t.Context(), requestID(1, 1), 1), creating("b")); err != nil {
		t.Errorf("of the current revision: %v", err)
	}
}

// An undated request is recognized for as long as it is remembered, and then runs again.
func TestUndatedRequests(t *testing.T) {
	s := storetest.NewLeader(t, "m", store.Options{MaxRequests: 2}).Auto(true)
	for i, step := range []struct {
		key      int
		replayed bool
	}{{1, false}, {2, false}, {1, true}, {3, false}, {4, false}, {3, true}, {1, false}} {
		ctx := requested(t.Context(), wire.UndatedRequestID(fmt.Sprintf("%016d", step.key)), 1)
		if res, err := s.Store.Update(ctx, creating(fmt.Sprint("n", i))); err != nil || res.Replayed != step.replayed {
			t.Errorf("step %d: %+v, %v", i, res, err)
		}
	}
}
