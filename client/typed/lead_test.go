package typed_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client/typed"
	"holdfast/errkind"
)

// candidate takes part in an election. It sends the context of each of its terms, and leads until that ends or resign is closed.
func (f *fixture) candidate(ttl time.Duration, resign <-chan struct{}) (terms <-chan context.Context, result <-chan error) {
	began, ended := make(chan context.Context, 10), make(chan error, 1)
	ctx, cancel := context.WithCancel(f.ctx)
	done := make(chan struct{})
	f.t.Cleanup(func() { cancel(); <-done })
	go func() {
		defer close(done)
		ended <- typed.Lead(ctx, f.c, "painter", ttl, func(ctx context.Context) error {
			began <- ctx
			select {
			case <-resign:
				return errors.ErrUnsupported
			case <-ctx.Done():
				return ctx.Err()
			}
		})
	}()
	return began, ended
}

func receive[V any](f *fixture, from <-chan V) V {
	f.t.Helper()
	select {
	case v := <-from:
		return v
	case <-f.ctx.Done():
		f.t.Fatal("nothing was received")
		panic("unreachable")
	}
}

func TestLeaderResigns(t *testing.T) {
	f, resign := newFixture(t), make(chan struct{})
	first, result := f.candidate(time.Hour, resign)
	old := context.WithoutCancel(receive(f, first))
	second, _ := f.candidate(time.Hour, nil)
	check(t, f.Create(old, item{Name: "a"}))
	want(t, len(second), 0)

	close(resign)
	want(t, receive(f, result), errors.ErrUnsupported)
	check(t, f.Update(receive(f, second), "a", increment))
	for _, err := range []error{f.Create(old, item{Name: "b"}), f.Update(old, "a", increment), f.Delete(old, "a")} {
		wantError(t, err, errkind.Refused, "no longer the leader")
	}
	want(t, f.get("a").Value.Count, 1)
}

func TestDeposedLeaderCampaignsAgain(t *testing.T) {
	f := newFixture(t)
	leaders := f.open("leader")
	terms, _ := f.candidate(6*time.Second, nil)
	for _, depose := range []func() error{
		func() error { return leaders.Delete(f.ctx, "painter") },
		func() error { return leaders.Update(f.ctx, "painter", paint("red")) },
	} {
		term := receive(f, terms)
		check(t, depose())
		wantError(t, f.Create(context.WithoutCancel(term), item{Name: "late"}), errkind.Refused, "no longer the leader")
		receive(f, term.Done())
	}
	check(t, f.Create(receive(f, terms), item{Name: "again"}))
}

func TestBadElections(t *testing.T) {
	f := newFixture(t)
	never := func(context.Context) error { t.Error("it leads"); return nil }
	wantError(t, typed.Lead(f.ctx, f.c, "painter", 0, never), errkind.Invalid, "at least 1s")
	wantError(t, typed.Lead(f.ctx, f.c, "a b", time.Minute, never), errkind.Invalid, "not a valid name")
	wantError(t, typed.Lead(f.ctx, f.c, "", time.Minute, never), errkind.Invalid, "is empty")
}

func TestCacheAndReconcile(t *testing.T) {
	f := newFixture(t)
	f.add("a", "b")
	f.addJSON("bad", `[]`)
	paints := f.open("paint")
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	cache, err := f.Cache(ctx, func(w widget) []string { return []string{w.Color} })
	check(t, err)
	paintCache, err := paints.Cache(ctx)
	check(t, err)
	_, err = cache.Get("bad")
	wantError(t, err, errkind.Invalid, "cannot be decoded into the Go type")
	_, err = cache.Items()
	wantError(t, err, errkind.Invalid, "cannot be decoded into the Go type")

	withPaint := paintCache.Triggers(func(p item) (names []string) {
		for _, w := range must(cache.Find(p.Name)) {
			names = append(names, w.Name)
		}
		return names
	})
	reconciled, result := make(chan string, 100), make(chan error, 1)
	go func() {
		result <- cache.Reconcile(ctx, func(_ context.Context, name string) error { reconciled <- name; return nil }, withPaint)
	}()
	want(t, receive(f, reconciled)+receive(f, reconciled)+receive(f, reconciled), "abbad")
	check(t, f.Update(f.ctx, "b", paint("blue")))
	want(t, receive(f, reconciled), "b")
	check(t, f.Delete(f.ctx, "bad"))
	want(t, receive(f, reconciled), "bad")
	check(t, paints.Create(f.ctx, item{Name: "red"}))
	want(t, receive(f, reconciled), "a")
	want(t, must(cache.Find("blue"))[0].Name, "b")

	check(t, cache.Err())
	cancel()
	wantError(t, receive(f, result), errkind.Canceled, "canceled")
}

// The first term ends with the error of a direct call that its fence has stopped. By then the table is gone, as after a restore.
func TestLeadOutlastsAFencedCallAndItsTable(t *testing.T) {
	f, terms := newFixture(t), 0
	check(t, typed.Lead(f.ctx, f.c, "painter", time.Hour, func(ctx context.Context) error {
		if terms++; terms > 1 {
			return nil
		}
		check(t, f.open("leader").Delete(f.ctx, "painter"))
		table, err := f.c.Objects().Get(f.ctx, &holdfast.GetRequest{Kind: holdfast.Kind_KIND_EXTENSION, Name: "leader"})
		check(t, err)
		remove := &holdfast.Remove{Kind: holdfast.Kind_KIND_EXTENSION, ID: table.Object.GetExtension().ID}
		request := &holdfast.TxnRequest{Operations: []*holdfast.Operation{{Op: &holdfast.Operation_Remove{Remove: remove}}}}
		_, err = f.c.Objects().Txn(f.ctx, request)
		check(t, err)
		request.Preconditions = typed.Fences(ctx)
		_, err = f.c.Objects().Txn(ctx, request)
		return err
	}))
	want(t, terms, 2)
}
