package typed_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"sync"
	"testing"
	"time"

	"holdfast/client/typed"
	"holdfast/errkind"
)

// throughDetour returns a fixture for the same table, whose client is a detour.
func (f *fixture) throughDetour() (*fixture, *detour) {
	d, other := f.detour(), *f
	other.c = d.Client
	other.Table = other.open("widget")
	d.called()
	return &other, d
}

func TestPutIsOneCall(t *testing.T) {
	direct := newFixture(t)
	session, err := typed.NewSession(direct.ctx, direct.c, time.Hour)
	check(t, err)
	f, d := direct.throughDetour()

	check(t, f.Put(f.ctx, item{Name: "a", Value: widget{Count: 1}}))
	check(t, direct.Put(f.ctx, item{Name: "a", Value: widget{Count: 2}}))
	check(t, f.Put(f.ctx, item{Name: "A", Value: widget{Count: 3}}))
	check(t, f.Put(f.ctx, item{Name: "a", Value: widget{Count: 3}}))
	check(t, f.Put(session.Fence(f.ctx), item{Name: "a", Value: widget{Count: 4}}))
	want(t, d.called(), "Txn Txn Txn Txn")
	want(t, f.get("a").Generation, 4)

	// A write that changes nothing needs no fence.
	check(t, session.Close())
	check(t, f.Put(session.Fence(f.ctx), item{Name: "a", Value: widget{Count: 4}}))
	if err := f.Put(session.Fence(f.ctx), item{Name: "a"}); !errors.Is(err, typed.ErrLost) {
		t.Errorf("after the end of the session: %v", err)
	}
}

func TestConcurrentPutsDoNotConflict(t *testing.T) {
	const writers = 3 // so few that each write has a call of its own
	f, d := newFixture(t).throughDetour()
	var writing sync.WaitGroup
	for i := range writers {
		writing.Go(func() {
			for n := range 20 {
				if err := f.Put(f.ctx, item{Name: "a", Value: widget{Count: 1 + n*writers + i}}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writing.Wait()
	want(t, len(d.called()), len("Txn ")*20*writers-1)
	want(t, f.get("a").Generation, 20*writers)
}

// A Put in a transaction reads the item first. One outside must have the same result, also for a client with a scope at a follower.
func TestPutInOneCallMatchesATransaction(t *testing.T) {
	admin := newFixture(t)
	f := admin.scoped(admin.follower(), "ann", "widget/one-", "widget/two-")
	ids := regexp.MustCompile(`[0-9a-z]{25}|one-|two-`)
	describe := func(name string, err error) string {
		w, errGet := f.Get(f.ctx, name)
		stored := fmt.Sprint(w.Name, w.Labels, w.TTL, w.Value, w.Owner, w.Finalizers, w.Generation, w.DeletedAt.IsZero())
		return ids.ReplaceAllString(fmt.Sprint(errkind.Of(err), err, errGet, stored), "")
	}

	r := rand.New(rand.NewPCG(1, 2))
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	for step := range 150 {
		name, owner, deletes := pick("a", "A", "b", "b", "bad name"), pick("", "", "", "root", "missing"), r.IntN(6) == 0
		w := item{Value: widget{Count: r.IntN(2), Status: pick("", "ready")}, Session: pick("", "", "", "", "", "gone")}
		w.TTL = []time.Duration{0, 0, 0, time.Hour, time.Millisecond}[r.IntN(5)]
		w.Labels = []map[string]string{nil, {"tier": "front"}}[r.IntN(2)]
		if step > 100 && r.IntN(4) == 0 {
			w.Finalizers = []string{"cleanup"}
		}

		var results []string
		for _, prefix := range []string{"one-", "two-"} {
			check(t, f.Put(f.ctx, item{Name: prefix + "root"}))
			if w.Name, w.Owner = prefix+name, ""; owner != "" {
				w.Owner = "widget/" + prefix + owner
			}
			put := func(ctx context.Context) error { return f.Put(ctx, w) }
			switch {
			case deletes:
				results = append(results, describe(w.Name, f.Delete(f.ctx, w.Name)))
			case prefix == "one-":
				results = append(results, describe(w.Name, put(f.ctx)))
			default:
				results = append(results, describe(w.Name, typed.Atomically(f.ctx, f.c, put)))
			}
		}
		if results[0] != results[1] {
			t.Fatalf("step %d, %+v:\n%s\n%s", step, w, results[0], results[1])
		}
	}

	check(t, admin.open("plan").Put(f.ctx, item{Name: "today"}))
	plans := f.open("plan")
	check(t, plans.Put(f.ctx, item{Name: "today"})) // it may only read this kind
	wantError(t, plans.Put(f.ctx, item{Name: "today", TTL: time.Hour}), errkind.NotAllowed, "lacks the right to write plan/today")
	wantError(t, f.Put(f.ctx, item{Name: "theirs"}), errkind.NotAllowed, "lacks the right to read widget/theirs")
}

// However late the first attempt of a Put arrives, it does not overwrite what was written after Put had returned.
func TestDelayedPut(t *testing.T) {
	for name, count := range map[string]int{"the retry changes nothing": 1, "the retry changes the item": 2} {
		t.Run(name, func(t *testing.T) {
			direct := newFixture(t)
			check(t, direct.Put(direct.ctx, item{Name: "a", Value: widget{Count: 1}}))
			f, d := direct.throughDetour()

			d.hold(1, errkind.New(errkind.UnknownOutcome, "no answer"))
			check(t, f.Put(f.ctx, item{Name: "a", Value: widget{Count: count}}))
			want(t, f.get("a").Value.Count, count)
			check(t, f.Put(f.ctx, item{Name: "a", Value: widget{Count: 3}}))

			d.deliver()
			want(t, f.get("a").Value.Count, 3)
		})
	}
}
