package typed_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"holdfast/client/typed"
	"holdfast/errkind"
)

// The manager has not applied another client's write, which was acknowledged before the call.
func TestUpdateAtALaggingManager(t *testing.T) {
	errOld := errors.New("the count is 1")
	for name, atOne := range map[string]func(w *item) error{ // what the function does with the old state
		"it writes":          func(w *item) error { w.Value.Count = 10; return nil },
		"it changes nothing": func(*item) error { return nil },
		"it fails":           func(*item) error { return errOld },
		"its write is wrong": func(w *item) error { w.Labels["filler"] = string(make([]byte, 5<<20)); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			direct := newFixture(t)
			check(t, direct.Put(direct.ctx, item{Name: "a", Value: widget{Count: 1}}))
			f, d := direct.throughDetour()
			d.lag(f.c.Revision())
			check(t, direct.Update(f.ctx, "a", increment))

			runs := ""
			check(t, f.Update(f.ctx, "a", func(w *item) error {
				runs += fmt.Sprint(w.Value.Count)
				if w.Value.Count == 1 {
					return atOne(w)
				}
				return increment(w)
			}))
			want(t, runs, "12")
			want(t, f.get("a").Value.Count, 3)
		})
	}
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

	// A function runs once if it begins with a read, or if nothing that it has read has changed.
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
