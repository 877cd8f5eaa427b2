package typed_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"holdfast/client/typed"
	"holdfast/errkind"
)

// The first leader is deposed during a cleanup. It must not release the finalizer, and the next one must repeat the cleanup.
func TestControllerContinuesInTheNextLeadership(t *testing.T) {
	f := newFixture(t)
	leaders := f.open("leader")
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	cache, err := f.Cache(ctx)
	check(t, err)

	terms := make(chan uint64, 10)
	controller := cache.Controller(typed.Handler[widget]{
		Finalizer: "paint",
		Reconcile: func(ctx context.Context, w item) error {
			return f.Update(ctx, w.Name, func(stored *item) error { stored.Value.Status = fmt.Sprint(w.Finalizers); return nil })
		},
		Cleanup: func(ctx context.Context, _ item) error {
			terms <- typed.Term(ctx)
			if len(terms) == 1 {
				return leaders.Delete(f.ctx, "painter")
			}
			return nil
		},
	})
	result := make(chan error, 1)
	go func() {
		result <- typed.Lead(ctx, f.c, "painter", time.Hour, func(ctx context.Context) error { return typed.Run(ctx, controller) })
	}()

	f.add("a")
	w, err := f.Wait(f.ctx, "a", func(w item) bool { return w.Value.Status != "" })
	check(t, err)
	want(t, w.Value.Status, "[paint]")

	check(t, f.Delete(f.ctx, "a"))
	check(t, f.WaitGone(f.ctx, "a"))
	want(t, len(terms), 2)
	first, second := receive(f, terms), receive(f, terms)
	want(t, first < second, true)

	cancel()
	wantError(t, receive(f, result), errkind.Canceled, "canceled")
}

func TestRefusalEndsTheLeadersContext(t *testing.T) {
	f := newFixture(t)
	terms, _ := f.candidate(time.Hour, nil)
	for _, write := range []func(context.Context) error{
		func(ctx context.Context) error { return f.Create(ctx, item{Name: "late"}) },
		func(ctx context.Context) error { return f.Renew(ctx, "expiring") },
	} {
		term := receive(f, terms)
		check(t, f.Put(term, item{Name: "expiring", TTL: time.Hour}))
		check(t, f.open("leader").Delete(f.ctx, "painter"))
		check(t, term.Err())

		wantError(t, write(term), errkind.Refused, "no longer the leader")
		want(t, errors.Is(context.Cause(term), typed.ErrLost), true)
	}
}

func TestWaitOutlastsACompaction(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	l := f.link()
	widgets, err := typed.Open[widget](f.ctx, l.Client, "widget")
	check(t, err)

	colors, result := make(chan string, 10), make(chan error, 1)
	go func() {
		_, err := widgets.Wait(f.ctx, "a", func(w item) bool { colors <- w.Value.Color; return w.Value.Color == "blue" })
		result <- err
	}()
	want(t, receive(f, colors), "red")

	l.cut(true)
	check(t, f.Update(f.ctx, "a", paint("green")))
	check(t, f.Update(f.ctx, "a", paint("blue")))
	f.add("b")
	f.compact()
	l.cut(false)

	check(t, receive(f, result))
	want(t, receive(f, colors), "blue")
}
