package typed_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/client/typed"
	"holdfast/errkind"
)

func TestUpdateItemAndSetStatus(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	read := f.get("a")
	check(t, f.Update(f.ctx, "a", paint("blue")))

	updated, err := f.UpdateItem(f.ctx, read, increment)
	check(t, err)
	want(t, updated.Value, widget{Color: "blue", Count: 1})
	want(t, updated.Revision, f.get("a").Revision)

	for _, status := range []string{"ready", "ready", ""} {
		read.Value.Status = status
		reported, err := f.SetStatus(f.ctx, read)
		check(t, err)
		want(t, reported.Value, widget{Color: "blue", Count: 1, Status: status})
		want(t, reported.Value, f.get("a").Value)
		want(t, reported.Revision, f.get("a").Revision)
		want(t, reported.Generation, updated.Generation)
	}

	check(t, f.Delete(f.ctx, "a"))
	f.add("a")
	_, err = f.UpdateItem(f.ctx, read, increment)
	wantError(t, err, errkind.NotFound, "widget a")
	_, err = f.SetStatus(f.ctx, read)
	wantError(t, err, errkind.NotFound, "widget a")
	wantError(t, f.DeleteItem(f.ctx, typed.Item[widget]{Name: "a"}), errkind.Invalid, "was not read")
}

func TestStatusThatDoesNotFitIsReplaced(t *testing.T) {
	type other struct {
		Status []int `json:"-" holdfast:"status"`
	}
	f := newFixture(t)
	others, err := typed.Open[other](f.ctx, f.c, "widget")
	check(t, err)

	for name, repair := range map[string]func(item) error{
		"Put": func(item) error { return f.Put(f.ctx, item{Name: "a"}) },
		"Put in a transaction": func(item) error {
			return typed.Atomically(f.ctx, f.c, func(ctx context.Context) error { return f.Put(ctx, item{Name: "a"}) })
		},
		"SetStatus": func(w item) error { _, err := f.SetStatus(f.ctx, w); return err },
	} {
		check(t, others.Put(f.ctx, typed.Item[other]{Name: "a", Value: other{[]int{1}}}))
		misfit, err := f.Get(f.ctx, "a")
		wantError(t, err, errkind.Invalid, "status")

		check(t, repair(misfit))
		if _, err := f.Get(f.ctx, "a"); err != nil {
			t.Errorf("after %s: %v", name, err)
		}
	}
}

func TestTakenLabel(t *testing.T) {
	f := newFixture(t)
	check(t, errors.Join(f.UniqueLabel(f.ctx, "seat"), f.IndexLabel(f.ctx, "seat")))
	sit := func(seat string) func(*item) error {
		return func(w *item) error { w.Labels["seat"] = seat; return nil }
	}
	f.add("a", "b")
	check(t, errors.Join(f.Update(f.ctx, "a", sit("1")), f.Update(f.ctx, "b", sit("2"))))

	want(t, typed.TakenLabel(f.Update(f.ctx, "b", sit("1"))), "seat")
	want(t, typed.TakenLabel(f.Create(f.ctx, item{Name: "a"})), "")
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		return errors.Join(f.Update(ctx, "a", sit("2")), f.Update(ctx, "b", sit("1")))
	}))

	for _, key := range []string{"", ".name", "seat=1", "a,b", "!seat"} {
		wantError(t, f.IndexLabel(f.ctx, key), errkind.Invalid, "is not the key of a label")
	}
}

// Each hint that a table gives about an item is followed for one with an owner, a child and a finalizer.
func TestHintsLoseNothing(t *testing.T) {
	f := newFixture(t)
	f.add("owner")
	whole := item{Name: "a", Owner: "widget/owner", Finalizers: []string{"cloud"}, Labels: map[string]string{"tier": "front"}}
	check(t, errors.Join(f.Create(f.ctx, whole), f.Create(f.ctx, item{Name: "child", Owner: "widget/a"})))
	texts, err := typed.Open[string](f.ctx, f.c, "widget")
	check(t, err)

	for hint, c := range map[string]struct{ fail, follow func() error }{
		"put the new one into a label": {
			func() error { return f.Update(f.ctx, "a", func(w *item) error { w.Name = "b"; return nil }) },
			func() error { return f.Update(f.ctx, "a", func(w *item) error { w.Labels["name"] = "b"; return nil }) },
		},
		"replace it with Put": {
			func() error {
				return typed.Atomically(f.ctx, f.c, func(ctx context.Context) error { return errors.Join(f.Delete(ctx, "a"), f.Create(ctx, whole)) })
			},
			func() error { return f.Put(f.ctx, whole) },
		},
		"give the item that Get returns with its error a new Value, pass it to Put": {
			func() error {
				misfit, _ := texts.Get(f.ctx, "a")
				check(t, texts.Put(f.ctx, misfit))
				_, err := f.Rewrite(f.ctx)
				return err
			},
			func() error {
				misfit, _ := f.Get(f.ctx, "a")
				misfit.Value.Color = "red"
				return f.Put(f.ctx, misfit)
			},
		},
	} {
		if err := c.fail(); !strings.Contains(errkind.Hint(err), hint) {
			t.Errorf("got %v with the hint %q, want %q", err, errkind.Hint(err), hint)
		}
		check(t, c.follow())

		a := f.get("a")
		want(t, [...]string{a.Owner, a.Finalizers[0], a.Labels["tier"]}, [...]string{"widget/owner", "cloud", "front"})
		want(t, f.get("child").Owner, "widget/a")
		want(t, a.DeletedAt.IsZero(), true)
	}
}

func TestPositionFromAnotherCluster(t *testing.T) {
	var positions []typed.Position
	t.Run("first", func(t *testing.T) {
		t.Run("cluster", func(t *testing.T) {
			f := newFixture(t)
			f.add("a")
			for change, err := range f.Follow(f.ctx, "", "") {
				check(t, err)
				if positions = append(positions, change.Position); change.Action == typed.Synced {
					break
				}
			}
		})
	})

	f := newFixture(t)
	f.add("a", "b", "c")
	want(t, len(positions), 2)
	for _, position := range append(positions, typed.Position("999999@"+f.c.ClusterID())) {
		for _, err := range f.Follow(f.ctx, "", position) {
			wantError(t, err, errkind.OutOfRange, "is from another cluster")
			break
		}
	}
}

func TestOldProgramDoesNotReadARenamedFieldAsZero(t *testing.T) {
	const first = `{"x-holdfast-version": 1, "required": ["count"]}`
	f := newFixture(t)
	open := func(schema string) *typed.Table[widget] {
		table, err := typed.OpenWithSchema[widget](f.ctx, f.c, "widget", schema)
		check(t, err)
		return table
	}

	// Under its own schema, only a forced one lets an item lack a property.
	f.addJSON("forced", `{}`)
	_, err := f.c.SetSchema(f.ctx, "widget", &api.Schema{JSON: first, Forced: true})
	check(t, err)
	running := open(first)
	_, err = running.Get(f.ctx, "forced")
	check(t, err)

	open(`{"x-holdfast-version": 2}`)
	f.addJSON("renamed", `{"amount": 5}`)
	f.addJSON("extended", `{"count": 5, "amount": 5}`)
	for _, old := range []*typed.Table[widget]{running, open(first)} {
		_, err = old.Get(f.ctx, "renamed")
		wantError(t, err, errkind.Invalid, "lacks count")
		wantError(t, old.Update(f.ctx, "renamed", increment), errkind.Invalid, "lacks count")
		check(t, old.Update(f.ctx, "extended", increment))
	}
}
