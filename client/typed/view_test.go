package typed_test

import (
	"context"
	"errors"
	"iter"
	"testing"
	"time"

	"holdfast/api/holdfast"
	"holdfast/client/typed"
	"holdfast/errkind"
)

func TestViews(t *testing.T) {
	f := newFixture(t)
	f.add("eu", "EU/a", "us/a")
	for wanted, view := range map[string]typed.View[widget]{
		"created EU/a*,synced ,updated EU/a,created eu/b": f.Prefixed("Eu/"),
		"created eu*,synced ,updated eu":                  f.Named("EU"),
	} {
		cache, err := view.Cache(f.ctx)
		check(t, err)
		want(t, len(must(cache.Items())), 1)
		var changes []typed.Change[widget]
		for c, err := range view.Follow(f.ctx, "", "") {
			check(t, err)
			if changes = append(changes, c); c.Action == typed.Synced {
				for _, name := range []string{"us/a", "eu/a", "eu"} {
					check(t, f.Update(f.ctx, name, increment))
				}
				f.add("eu/b")
			}
			if len(describe(changes)) >= len(wanted) {
				break
			}
		}
		want(t, describe(changes), wanted)
		check(t, f.Delete(f.ctx, "eu/b"))
	}
}

func TestProgressKeepsAPositionValid(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	stale, paints := typed.After(f.c.Revision()), f.open("paint")
	check(t, paints.Create(f.ctx, item{Name: "other"}))
	newest := f.c.Revision() // the progress can be later, because a manager that has just started writes by itself
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	var stored typed.Position
	for c, err := range f.FollowWith(ctx, "", stale, typed.FollowOptions{OnProgress: func(p typed.Position) {
		stored = p
		cancel()
	}}) {
		if !errkind.Is(err, errkind.Canceled) {
			t.Fatalf("got %v, %v", c, err)
		}
	}
	_, err := f.c.Cluster().Compact(f.ctx, &holdfast.CompactRequest{Revision: newest})
	check(t, err)
	f.add("b")
	want(t, describe(f.follow(stored, 1)), "created b")
}

// A view reports progress past the changes of other items, and still yields only its own.
func TestViewReportsProgress(t *testing.T) {
	f := newFixture(t)
	f.add("eu/a")
	stale := typed.After(f.c.Revision())
	f.add("us/a")
	newest := f.c.Revision()

	var stored typed.Position
	opts := typed.FollowOptions{OnProgress: func(p typed.Position) {
		if stored == "" {
			stored = p
			f.add("us/b", "eu/b")
		}
	}}
	for c, err := range f.Prefixed("eu/").FollowWith(f.ctx, "", stale, opts) {
		check(t, err)
		want(t, describe([]typed.Change[widget]{c}), "created eu/b")
		break
	}

	_, err := f.c.Cluster().Compact(f.ctx, &holdfast.CompactRequest{Revision: newest})
	check(t, err)
	want(t, describe(f.follow(stored, 2)), "created us/b,created eu/b")
}

func TestLeaderPublishesAValue(t *testing.T) {
	f := newFixture(t)
	_, err := typed.LeaderOf[string](f.ctx, f.c, "painter") // there is not even a table yet
	wantError(t, err, errkind.NotFound, "no leader")
	next, stop := iter.Pull2(typed.FollowLeader[string](f.ctx, f.c, "painter"))
	defer stop()
	wantNext := func(value string, term uint64) {
		t.Helper()
		got, err, _ := next()
		if err != nil || got.Value != value || got.Term != term {
			t.Errorf("got %+v, %v; want %q in term %d", got, err, value, term)
		}
	}
	wantNext("", 0)
	check(t, typed.LeadAs(f.ctx, f.c, "Painter", time.Hour, "192.0.2.1:80", func(ctx context.Context) error {
		wantNext("192.0.2.1:80", typed.Term(ctx))
		got, err := typed.LeaderOf[string](f.ctx, f.c, "painter")
		want(t, got.Value == "192.0.2.1:80" && got.PID != 0, true)
		_, misfit := typed.LeaderOf[int](f.ctx, f.c, "painter")
		wantError(t, misfit, errkind.Invalid, "cannot be decoded")
		return errors.Join(err, typed.Lead(f.ctx, f.c, "other", time.Hour, func(context.Context) error { return nil }))
	}))
	wantNext("", 0)
	check(t, typed.Lead(f.ctx, f.c, "painter", time.Hour, func(ctx context.Context) error {
		wantNext("", typed.Term(ctx))
		return nil
	}))
}
