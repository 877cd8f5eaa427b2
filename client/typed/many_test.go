package typed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/wire"
)

// counts returns the result of GetMany as "KEY=COUNT ...".
func (f *fixture) counts(ctx context.Context, names ...string) string {
	f.t.Helper()
	found, err := f.GetMany(ctx, names...)
	check(f.t, err)

	var all []string
	for _, name := range slices.Sorted(maps.Keys(found)) {
		all = append(all, fmt.Sprint(name, "=", found[name].Value.Count))
	}
	return strings.Join(all, " ")
}

// absentNames returns n names that no test creates.
func absentNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("none-", i))
	}
	return names
}

// afterNextCall runs fn once, when the manager has answered a call. fn may change the trailer of the reply.
func (d *detour) afterNextCall(fn func(trailer metadata.MD)) { d.after.Store(&fn) }

func TestGetMany(t *testing.T) {
	direct := newFixture(t)
	direct.add("a", "B", "z")
	check(t, direct.Update(direct.ctx, "b", increment))
	f, d := direct.throughDetour()

	for name, c := range map[string]struct {
		names       []string
		want, calls string
	}{
		"no names":             {nil, "", ""},
		"missing names":        {[]string{"x", "a", "y", "b"}, "a=0 b=1", "Read"},
		"several spellings":    {[]string{"b", "a", "B", "b"}, "B=1 a=0 b=1", "Read"},
		"many duplicates":      {slices.Repeat([]string{"a", "A"}, 100), "A=0 a=0", "Read"},
		"a full call":          {append(absentNames(63), "z"), "z=0", "Read"},
		"one more than a call": {append(absentNames(64), "z"), "z=0", "Read Read"},
	} {
		d.called()
		got := f.counts(f.ctx, c.names...)
		if calls := d.called(); got != c.want || calls != c.calls {
			t.Errorf("%s: got %q with the calls %q", name, got, calls)
		}
	}

	_, err := f.GetMany(f.ctx, "a", "")
	wantError(t, err, errkind.Invalid, "name: is empty")
}

func TestGetManyReturnsWhatGetReturns(t *testing.T) {
	f := newFixture(t)
	f.awaitNewestFormat()
	check(t, f.Create(f.ctx, item{Name: "Going", Labels: map[string]string{"a": "b"}, Finalizers: []string{"x"}, Value: widget{Status: "up"}}))
	check(t, f.Delete(f.ctx, "going"))
	f.addJSON("bad", `{"count": "one"}`)
	f.addJSON("worse", `[]`)

	found, err := f.GetMany(f.ctx, "bad", "going", "worse", "GOING")
	wantError(t, err, errkind.Invalid, "widget bad")
	wantError(t, err, errkind.Invalid, "widget worse")
	want(t, len(found), 2)
	want(t, found["going"].DeletedAt.IsZero(), false)

	found["GOING"].Labels["a"] = "changed" // the items share no memory
	want(t, fmt.Sprint(found["going"]), fmt.Sprint(f.get("going")))
}

func TestGetManyUnderANewerSchema(t *testing.T) {
	f := newFixture(t)
	f.awaitNewestFormat()
	older, err := typed.OpenWithSchema[widget](f.ctx, f.c, "widget", `{"x-holdfast-version": 1, "required": ["color"]}`)
	check(t, err)
	f.add("a")
	_, err = typed.OpenWithSchema[widget](f.ctx, f.c, "widget", `{"x-holdfast-version": 2}`)
	check(t, err)
	f.addJSON("renamed", `{"colour": "red"}`)

	found, err := older.GetMany(f.ctx, "a", "renamed")
	wantError(t, err, errkind.Invalid, "widget renamed: value: lacks")
	want(t, fmt.Sprint(slices.Collect(maps.Keys(found))), "[a]")
}

func TestGetManyWithScope(t *testing.T) {
	admin := newFixture(t)
	admin.add("own-a", "theirs")
	f := admin.scoped(admin.remote, "ann", "widget/own-")
	want(t, f.counts(f.ctx, "own-a", "own-b"), "own-a=0")

	found, err := f.GetMany(f.ctx, "own-a", "theirs")
	_, wanted := f.Get(f.ctx, "theirs")
	wantError(t, err, errkind.NotAllowed, wanted.Error())
	want(t, len(found), 0)
}

func TestGetManyKeepsTheReadMode(t *testing.T) {
	direct := newFixture(t)
	direct.add("a", "z")
	past := direct.c.Revision()
	check(t, errors.Join(direct.Update(direct.ctx, "a", increment), direct.Update(direct.ctx, "z", increment)))
	f, d := direct.throughDetour()
	many := append(absentNames(100), "a", "z")
	want(t, f.counts(client.ReadAt(f.ctx, past), many...), "a=0 z=0")
	want(t, f.counts(client.ReadLocal(f.ctx), many...), "a=1 z=1")

	d.lag(past)
	want(t, f.counts(client.ReadAtLeast(f.ctx, past), many...), "a=0 z=0")
	want(t, f.counts(f.ctx, "a", "z"), "a=1 z=1")
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		_, err := f.GetMany(client.ReadAt(ctx, past), "a")
		wantError(t, err, errkind.Invalid, "cannot use client.ReadAt")
		want(t, f.counts(client.ReadAtLeast(ctx, past), "a", "z"), "a=1 z=1")
		return nil
	}))

	f.compact()
	_, err := f.GetMany(client.ReadAt(f.ctx, past), many...)
	wantError(t, err, errkind.OutOfRange, "")
}

// The names that begin with z are read by a later call than the name a.
func TestGetManyReadsOneRevisionInSeveralCalls(t *testing.T) {
	for name, c := range map[string]struct {
		isCompacted bool
		want        string
	}{
		"the revision is kept":      {false, "a=0 z-changed=0 z-deleted=0 z-same=0"},
		"the revision is compacted": {true, "a=1 z-changed=1 z-new=0 z-same=0"},
	} {
		t.Run(name, func(t *testing.T) {
			direct := newFixture(t)
			direct.add("a", "z-changed", "z-deleted", "z-same")
			f, d := direct.throughDetour()
			d.afterNextCall(func(metadata.MD) {
				ctx := direct.ctx
				err := errors.Join(direct.Update(ctx, "a", increment), direct.Update(ctx, "z-changed", increment), direct.Delete(ctx, "z-deleted"))
				want(t, errors.Join(err, direct.Create(ctx, item{Name: "z-new"})), nil)
				if c.isCompacted {
					direct.compact()
				}
			})
			want(t, f.counts(f.ctx, append(absentNames(200), "z-changed", "z-deleted", "z-new", "z-same", "a")...), c.want)
		})
	}
}

// A restore brings back old versions, so those no longer show that an item is unchanged.
func TestGetManyDistrustsVersionsAfterARestore(t *testing.T) {
	direct := newFixture(t)
	direct.add("a", "z")
	f, d := direct.throughDetour()
	d.afterNextCall(func(metadata.MD) {
		want(t, direct.Create(direct.ctx, item{Name: "other"}), nil)
		d.afterNextCall(func(trailer metadata.MD) {
			const restored = 1 << 62
			trailer.Set(wire.Revision, wire.FormatRevision(restored, restored))
		})
	})

	d.called()
	want(t, f.counts(f.ctx, append(absentNames(63), "a", "z")...), "a=0 z=0")
	want(t, d.called(), "Read Read Read") // the last one asks for z at the first revision
}

func TestGetManyOfMoreThanFitsIntoAReply(t *testing.T) {
	f := newFixture(t)
	color, all := strings.Repeat("x", 990_000), absentNames(35)
	for _, name := range all {
		check(t, f.Create(f.ctx, item{Name: name, Value: widget{Color: color}}))
	}

	found, err := f.GetMany(f.ctx, all...)
	check(t, err)
	for _, name := range all {
		want(t, found[name].Name == name && found[name].Value.Color == color, true)
	}
}

func TestGetManyInATransaction(t *testing.T) {
	direct := newFixture(t)
	direct.add("changed", "listed", "own-change", "own-deletion", "same")
	f, d := direct.throughDetour()
	var leaked context.Context
	_ = typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		leaked = ctx //nolint:fatcontext // it is used after the transaction on purpose
		check(t, errors.Join(f.Update(ctx, "own-change", increment), f.Delete(ctx, "own-deletion"), f.Create(ctx, item{Name: "own-new"})))
		want(t, names(f.List(ctx, "", typed.Prefix("listed"))), "listed")
		check(t, errors.Join(direct.Update(f.ctx, "changed", increment), direct.Create(f.ctx, item{Name: "new"})))

		d.called()
		want(t, f.counts(ctx, "listed", "own-change", "own-deletion", "own-new"), "listed=0 own-change=1 own-new=0")
		want(t, d.called(), "")
		want(t, f.counts(ctx, "changed", "own-change", "new", "same"), "changed=0 own-change=1 same=0")
		want(t, d.called(), "Read Read")

		_, err := f.Get(ctx, "new")
		wantError(t, err, errkind.NotFound, "new")
		check(t, errors.Join(f.Update(ctx, "same", increment), f.Create(ctx, item{Name: "new"})))
		want(t, d.called(), "")

		_, err = direct.GetMany(ctx, "same")
		wantError(t, err, errkind.Invalid, "different clients")
		return errors.New("nothing is to be written")
	})

	_, err := f.GetMany(leaked, "same")
	wantError(t, err, errkind.Invalid, "has ended")
}

func TestGetManyOfTooManyNamesForACommit(t *testing.T) {
	f := newFixture(t)
	create := func(n int) error {
		return typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
			f.counts(ctx, absentNames(n)...)
			return f.Put(ctx, item{Name: "none-0", Value: widget{Count: n}})
		})
	}
	check(t, create(511))
	wantError(t, create(600), errkind.Limit, "")
}

func TestGuideOnGetMany(t *testing.T) {
	direct := newFixture(t)
	direct.add("door", "gate")
	widgets, d := direct.throughDetour()
	ctx, c := widgets.ctx, widgets.c

	d.called()
	err := typed.Atomically(ctx, c, func(ctx context.Context) error {
		found, err := widgets.GetMany(ctx, "door", "gate") // a map by name, without the missing items
		if err != nil || len(found) < 2 {
			return err
		}
		return errors.Join(widgets.Update(ctx, "door", paint("blue")), widgets.Update(ctx, "gate", paint("blue")))
	})
	check(t, err)
	want(t, strings.Count(d.called(), "Read"), 1)
	want(t, direct.get("door").Value.Color+direct.get("gate").Value.Color, "blueblue")
}
