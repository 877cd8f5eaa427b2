package typed_test

import (
	"context"
	"errors"
	"testing"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
)

// A transaction runs again exactly if something that it has read is changed before it commits.
func TestConflicts(t *testing.T) {
	type step func(context.Context, *fixture) error
	get := func(name string) step {
		return func(ctx context.Context, f *fixture) error {
			if _, err := f.Get(ctx, name); !errkind.Is(err, errkind.NotFound) {
				return err
			}
			return nil
		}
	}
	getMany := func(names ...string) step {
		return func(ctx context.Context, f *fixture) error {
			_, err := f.GetMany(ctx, names...)
			return err
		}
	}
	list := func(selector string, bounds ...typed.Bound) step {
		return func(ctx context.Context, f *fixture) error {
			_, err := client.Collect(f.List(ctx, selector, bounds...))
			return err
		}
	}
	add := func(name string) step {
		return func(ctx context.Context, f *fixture) error { return f.Create(ctx, item{Name: name}) }
	}
	change := func(ctx context.Context, f *fixture) error { return f.Update(ctx, "a", increment) }
	label := func(ctx context.Context, f *fixture) error {
		return f.Update(ctx, "a", func(w *item) error { w.Labels["old"] = "yes"; return nil })
	}
	remove := func(ctx context.Context, f *fixture) error { return f.Delete(ctx, "a") }
	otherKind := func(ctx context.Context, f *fixture) error { return f.open("paint").Create(ctx, item{Name: "b"}) }
	compact := func(ctx context.Context, f *fixture) error {
		defer f.compact()
		return otherKind(ctx, f)
	}
	for name, c := range map[string]struct {
		read, meanwhile step
		runs            int
	}{
		"item changed":              {get("a"), change, 2},
		"item deleted":              {get("a"), remove, 2},
		"other item":                {get("a"), add("b"), 1},
		"absent name taken":         {get("b"), add("B"), 2},
		"absent name in other kind": {get("b"), otherKind, 1},
		"one of many changed":       {getMany("b", "a"), change, 2},
		"one of many deleted":       {getMany("b", "a"), remove, 2},
		"one of many taken":         {getMany("b", "a"), add("B"), 2},
		"last of very many taken":   {getMany(append(absentNames(99), "z")...), add("z"), 2},
		"none of many":              {getMany("b", "a"), add("c"), 1},
		"list grows":                {list(""), add("b"), 2},
		"list shrinks":              {list(""), remove, 2},
		"listed item changed":       {list(""), change, 2},
		"item enters the selection": {list("old"), label, 2},
		"item leaves the selection": {list("!old"), label, 2},
		"outside the selection":     {list("old"), change, 1},
		"outside the prefix":        {list("", typed.Prefix("a")), add("b"), 1},
		"list of another kind":      {list(""), otherKind, 1},
		"list and compaction":       {list(""), compact, 2},
		"item and compaction":       {get("a"), compact, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f, runs := newFixture(t), 0
			f.add("a")
			results := f.open("result")
			check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
				err := errors.Join(c.read(ctx, f), results.Create(ctx, item{Name: "done"}))
				if runs++; runs == 1 {
					check(t, c.meanwhile(f.ctx, f))
				}
				return err
			}))
			want(t, runs, c.runs)
			want(t, names(results.List(f.ctx, "")), "done")
		})
	}
}

func TestTransactionReadsOneRevision(t *testing.T) {
	f := newFixture(t)
	f.add("a", "changed", "deleted")
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		_, err := f.Get(ctx, "a")
		check(t, errors.Join(err, f.Update(f.ctx, "changed", increment), f.Delete(f.ctx, "deleted"), f.Create(f.ctx, item{Name: "new"})))
		changed, errChanged := f.Get(ctx, "changed")
		_, errDeleted := f.Get(ctx, "deleted")
		_, errNew := f.Get(ctx, "new")
		want(t, changed.Value.Count, 0)
		wantError(t, errNew, errkind.NotFound, "not found")
		want(t, names(f.List(ctx, "")), "a changed deleted")
		return errors.Join(errChanged, errDeleted)
	}))
}

func TestTransactionStartsAgainAfterACompaction(t *testing.T) {
	f, runs := newFixture(t), 0
	f.add("a", "b")
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		check(t, f.Update(ctx, "a", increment))
		if runs++; runs == 1 {
			check(t, f.Update(f.ctx, "b", increment))
			f.compact()
		}
		return f.Update(ctx, "b", increment)
	}))
	want(t, runs, 2)
	want(t, f.get("a").Value.Count, 1)
	want(t, f.get("b").Value.Count, 2)
}

func TestTransactionSeesItsOwnWrites(t *testing.T) {
	f := newFixture(t)
	f.add("a", "b", "c")
	oldID, own := f.get("b").ID, errors.New("own")
	var leaked context.Context
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		leaked = ctx //nolint:fatcontext // it is used after the transaction on purpose
		check(t, errors.Join(
			f.Delete(ctx, "a"), f.Delete(ctx, "b"), f.Create(ctx, item{Name: "b"}), f.Update(ctx, "b", increment),
			f.Create(ctx, item{Name: "brief"}), f.Delete(ctx, "brief"), f.Create(ctx, item{Name: "d", Labels: map[string]string{"new": ""}}),
		))
		wantError(t, f.Create(ctx, item{Name: "D"}), errkind.Exists, "already exists")
		want(t, typed.Atomically(ctx, f.c, func(ctx context.Context) error {
			check(t, errors.Join(f.Delete(ctx, "c"), f.Update(ctx, "b", increment), f.Create(ctx, item{Name: "undone"})))
			return own
		}), own)
		want(t, names(f.List(ctx, "")), "b c d")
		want(t, names(f.List(ctx, "new")), "d")
		want(t, names(f.List(f.ctx, "")), "a b c")
		return nil
	}))
	want(t, names(f.List(f.ctx, "")), "b c d")
	// The manager has writes of its own, so the test cannot count revisions. All changes must share one.
	committed := f.get("d").Revision
	want(t, f.get("b").Revision, committed)
	want(t, names(f.List(client.ReadAt(f.ctx, committed-1), "")), "a b c")
	want(t, names(f.List(client.ReadAt(f.ctx, committed), "")), "b c d")
	if b := f.get("b"); b.ID == oldID || b.Value.Count != 1 {
		t.Errorf("b was not created again: %+v", b)
	}
	wantError(t, f.Delete(leaked, "c"), errkind.Invalid, "has ended")
	want(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error { check(t, f.Delete(ctx, "c")); return own }), own)
	want(t, names(f.List(f.ctx, "")), "b c d")
}

func TestConflictsEndWithTheContext(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	runs := 0
	err := f.Update(ctx, "a", func(w *item) error {
		if runs++; runs == 3 {
			cancel()
		}
		w.Value.Color = "never"
		return f.Update(f.ctx, "a", increment)
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	want(t, f.get("a").Value, widget{Color: "red", Count: 3})
}
