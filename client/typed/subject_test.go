package typed_test

import (
	"context"
	"errors"
	"testing"

	"holdfast/client/typed"
	"holdfast/errkind"
)

// inReconcile calls fn in the first Reconcile of the widget "a".
func (f *fixture) inReconcile(fn func(ctx context.Context, w item)) {
	f.t.Helper()
	cache, err := f.Cache(f.ctx)
	check(f.t, err)

	ctx, stop := context.WithCancel(f.ctx)
	defer stop()
	wasCalled := false
	err = typed.Run(ctx, cache.Controller(typed.Handler[widget]{Reconcile: func(ctx context.Context, w item) error {
		if w.Name == "a" && !wasCalled {
			wasCalled = true
			fn(ctx, w)
			stop()
		}
		return nil
	}}))
	if !wasCalled {
		f.t.Fatal(err)
	}
}

func TestReconcileNeverReachesANamesake(t *testing.T) {
	f := newFixture(t)
	parts := f.open("part")
	f.add("a")
	child := item{Name: "new", Owner: "widget/A"}

	f.inReconcile(func(ctx context.Context, w item) {
		_ = f.Delete(f.ctx, "a")
		_ = f.Create(f.ctx, item{Name: "a"})
		_ = parts.Create(f.ctx, item{Name: "theirs", Owner: "widget/a"})
		state := func() [2]uint64 {
			theirs, _ := parts.Get(f.ctx, "theirs") // its revision is 0 if it is gone
			return [2]uint64{f.get("a").Revision, theirs.Revision}
		}
		before := state()

		for name, err := range map[string]error{
			"Update":           f.Update(ctx, "A", func(*item) error { return errors.New("the function has seen the namesake") }),
			"Put":              f.Put(ctx, item{Name: "a", Value: widget{Count: 1}}),
			"Delete":           f.Delete(ctx, "a"),
			"Create a child":   parts.Create(ctx, child),
			"Put a child":      parts.Put(ctx, child),
			"Update its child": parts.Update(ctx, "theirs", increment),
			"Delete its child": parts.Delete(ctx, "theirs"),
			"a transaction":    typed.Atomically(ctx, f.c, func(ctx context.Context) error { return parts.Create(ctx, child) }),
		} {
			if !errkind.Is(err, errkind.NotFound) || errors.Is(err, typed.ErrLost) {
				t.Errorf("%s: got %v, want NotFound", name, err)
			}
		}
		want(t, state(), before)
		want(t, names(parts.List(f.ctx, "")), "theirs")
	})
}

func TestReconcileGoesOnAfterItHasDeletedItsItem(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	f.inReconcile(func(ctx context.Context, w item) {
		want(t, errors.Join(f.Update(ctx, "a", increment), f.DeleteItem(ctx, w), f.Create(ctx, item{Name: "log"})), nil)
		want(t, errkind.Of(f.Put(ctx, item{Name: "a"})), errkind.NotFound)
	})
	want(t, names(f.List(f.ctx, "")), "log")
}
