package typed_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"holdfast/client/typed"
	"holdfast/errkind"
)

func byColor(w widget) []string { return []string{w.Color} }

func TestCacheReportsWhatItCannotShow(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	f.addJSON("bad", `[]`)
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	cache, err := f.Cache(ctx, byColor)
	check(t, err)
	for _, read := range []func() ([]item, error){cache.Items, func() ([]item, error) { return cache.Find("red") }} {
		items, err := read()
		want(t, len(items), 1)
		wantError(t, err, errkind.Invalid, "widget bad")
	}
	check(t, f.Put(f.ctx, item{Name: "bad"}))
	check(t, cache.Sync(f.ctx))
	_, err = cache.Find("red")
	check(t, err)

	cancel()
	errWait := cache.WaitFor(f.ctx, cache.Revision()+1_000_000)
	_, errGet := cache.Get("a")
	_, errItems := cache.Items()
	_, errFind := cache.Find("red")
	for _, err := range []error{errWait, errGet, errItems, errFind, cache.Err(), cache.Stale()} {
		wantError(t, err, errkind.Canceled, "the cache of the table widget has stopped")
	}
}

func TestCacheIsStaleDuringAnOutage(t *testing.T) {
	f := newFixture(t)
	l := f.link()
	widgets, err := typed.Open[widget](f.ctx, l.Client, "widget")
	check(t, err)
	cache, err := widgets.Cache(f.ctx)
	check(t, err)
	check(t, cache.Stale())
	l.cut(true)
	for cache.Stale() == nil {
		receive(f, l.refusals)
	}
	check(t, cache.Err())
	f.add("a")
	l.cut(false)
	check(t, cache.WaitFor(f.ctx, f.get("a").Revision))
	check(t, cache.Stale())
}

func TestCacheWaitsForOwnWrites(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	paints := f.open("paint")
	cache, err := f.Cache(f.ctx)
	check(t, err)
	for i := range 50 {
		check(t, f.Update(f.ctx, "a", increment))
		if i%2 == 0 { // the newest revision sends this cache no event
			check(t, paints.Create(f.ctx, item{Name: fmt.Sprint(i)}))
		}
		written := f.c.Revision()
		check(t, cache.Sync(f.ctx))
		w, err := cache.Get("a")
		check(t, err)
		want(t, fmt.Sprint(w.Value.Count, cache.Revision() >= written), fmt.Sprint(i+1, true))
	}
}

func TestReconcileSeesTheWritesOfEarlierCalls(t *testing.T) {
	f := newFixture(t)
	const jobs = 30
	for i := range jobs {
		f.add(fmt.Sprint(i))
	}
	slots := f.open("slot")
	cache, err := f.Cache(f.ctx)
	check(t, err)
	slotCache, err := slots.Cache(f.ctx)
	check(t, err)
	ctx, cancel := context.WithTimeout(f.ctx, time.Minute)
	defer cancel()
	calls := 0
	err = cache.Reconcile(ctx, func(ctx context.Context, name string) error {
		taken, err := slotCache.Items()
		check(t, err)
		want(t, len(taken), calls)
		if calls++; calls == jobs {
			cancel()
		}
		return slots.Create(ctx, item{Name: name})
	}, slotCache.Triggers(func(item) []string { return nil }))
	wantError(t, err, errkind.Canceled, "canceled")
}

func TestReconcileIgnoresTheStatus(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	cache, err := f.Cache(f.ctx)
	check(t, err)
	ctx, cancel := context.WithCancel(f.ctx)
	calls, result := make(chan string, 100), make(chan error, 1)
	go func() {
		result <- cache.ReconcileWith(ctx, typed.ReconcileOptions{IgnoreStatus: true}, func(ctx context.Context, name string) error {
			err := f.Update(ctx, name, func(w *item) error { w.Value.Status += "x"; return nil })
			calls <- name
			return err
		})
	}()
	want(t, receive(f, calls), "a")
	f.add("b")
	want(t, receive(f, calls), "b")
	check(t, f.Update(f.ctx, "a", increment))
	want(t, receive(f, calls), "a")
	cancel()
	wantError(t, receive(f, result), errkind.Canceled, "canceled")
	want(t, f.get("a").Value.Status+" "+f.get("b").Value.Status, "xx x")
}
