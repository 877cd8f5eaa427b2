package typed_test

import (
	"context"
	"fmt"
	"testing"

	"holdfast/client/typed"
	"holdfast/errkind"
)

// The manager has not applied another client's write, which was acknowledged before the call.
func TestUpdateAtALaggingManager(t *testing.T) {
	direct := newFixture(t)
	check(t, direct.Put(direct.ctx, item{Name: "a", Value: widget{Count: 1}}))
	f, d := direct.throughDetour()
	d.lag(f.c.Revision())
	check(t, direct.Update(f.ctx, "a", increment))

	runs := ""
	check(t, f.Update(f.ctx, "a", func(w *item) error {
		runs += fmt.Sprint(w.Value.Count)
		return increment(w)
	}))
	want(t, runs, "2")
	want(t, f.get("a").Value.Count, 3)
}

func TestOtherTransactionsAtALaggingManager(t *testing.T) {
	direct := newFixture(t)
	direct.add("old")
	f, d := direct.throughDetour()
	lagBehind := func(name string) {
		d.lag(direct.c.Revision())
		direct.add(name)
	}

	lagBehind("a")
	check(t, f.Delete(f.ctx, "a"))

	// Its only write changes nothing, so the list is all that can be out of date.
	lagBehind("b")
	listed := ""
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		err := f.Update(ctx, "old", paint("red"))
		listed = names(f.List(ctx, ""))
		return err
	}))
	want(t, listed, names(direct.List(f.ctx, "")))

	// Each function runs once.
	runs := 0
	lagBehind("c")
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		runs++
		_, err := f.Get(ctx, "c")
		return err
	}))
	lagBehind("d")
	wantError(t, f.Update(f.ctx, "old", func(*item) error { runs++; return errkind.New(errkind.Refused, "no") }), errkind.Refused, "no")
	want(t, runs, 2)
}
