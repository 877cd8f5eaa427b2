package typed_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"holdfast/client/typed"
	"holdfast/errkind"
)

func TestGoroutinesInATransactionLoseNoWrite(t *testing.T) {
	const goroutines = 8
	f := newFixture(t)
	f.add("counter")
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		var allHaveRead, done sync.WaitGroup
		allHaveRead.Add(goroutines)
		updates, creations := make([]error, goroutines), make([]error, goroutines)
		for i := range goroutines {
			done.Go(func() {
				meet := sync.OnceFunc(func() { allHaveRead.Done(); allHaveRead.Wait() })
				updates[i] = f.Update(ctx, "counter", func(w *item) error { meet(); return increment(w) })
				creations[i] = f.Create(ctx, item{Name: "once"})
			})
		}
		done.Wait()
		kinds := map[bool]int{}
		for _, err := range creations {
			kinds[errkind.Is(err, errkind.Exists)]++
		}
		want(t, fmt.Sprint(kinds), fmt.Sprint(map[bool]int{false: 1, true: goroutines - 1}))
		return errors.Join(updates...)
	}))
	counter, err := f.Get(f.ctx, "counter")
	check(t, err)
	want(t, counter.Value.Count, goroutines)
}

func TestUpdateThatKeepsChangingItsOwnItemFails(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	err := typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		return f.Update(ctx, "a", func(*item) error { return f.Update(ctx, "a", increment) })
	})
	wantError(t, err, errkind.Invalid, "was changed during each")
}

// The calls with the outer context stand for those of another goroutine.
func TestFailedNestingUndoesOnlyItsOwnWrites(t *testing.T) {
	type step func(context.Context, *fixture) error
	get := func(ctx context.Context, f *fixture) error { _, err := f.Get(ctx, "nested"); return err }
	for name, c := range map[string]struct {
		outside step
		want    string // empty if the transaction must fail
	}{
		"another item is created": {func(ctx context.Context, f *fixture) error { return f.Create(ctx, item{Name: "b"}) }, "a b"},
		"another kind is listed":  {func(ctx context.Context, f *fixture) error { names(f.open("paint").List(ctx, "")); return nil }, "a"},
		"its item is read":        {outside: get},
		"its item is listed":      {outside: func(ctx context.Context, f *fixture) error { names(f.List(ctx, "")); return nil }},
		"its item is changed":     {outside: func(ctx context.Context, f *fixture) error { return f.Update(ctx, "nested", increment) }},
	} {
		t.Run(name, func(t *testing.T) {
			f, optional := newFixture(t), errors.New("an optional step has failed")
			err := typed.Atomically(f.ctx, f.c, func(outer context.Context) error {
				err := typed.Atomically(outer, f.c, func(inner context.Context) error {
					check(t, typed.Atomically(inner, f.c, func(ctx context.Context) error { return f.Create(ctx, item{Name: "nested"}) }))
					check(t, errors.Join(get(inner, f), c.outside(outer, f)))
					return optional
				})
				want(t, errors.Is(err, optional), true)
				return f.Create(outer, item{Name: "a"})
			})
			if c.want == "" {
				wantError(t, err, errkind.Invalid, "had used its writes")
			} else {
				check(t, err)
			}
			want(t, names(f.List(f.ctx, "")), c.want)
		})
	}
}

func TestNestingThatPanicsIsUndone(t *testing.T) {
	f := newFixture(t)
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		check(t, f.Create(ctx, item{Name: "a"}))
		defer func() { want(t, fmt.Sprint(recover()), "halfway") }()
		return typed.Atomically(ctx, f.c, func(ctx context.Context) error {
			check(t, f.Create(ctx, item{Name: "nested"}))
			panic("halfway")
		})
	}))
	want(t, names(f.List(f.ctx, "")), "a")
}
