package typed_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/testsupport/prereq"
)

// follow returns the next n changes after a position.
func (f *fixture) follow(from typed.Position, n int) (changes []typed.Change[widget]) {
	f.t.Helper()
	for c, err := range f.Follow(f.ctx, "", from) {
		check(f.t, err)
		if changes = append(changes, c); len(changes) == n {
			break
		}
	}
	return changes
}

func describe(changes []typed.Change[widget]) string {
	var all []string
	for _, c := range changes {
		all = append(all, fmt.Sprint(c.Action, " ", c.Name, map[bool]string{true: "*"}[c.Initial], map[bool]string{true: "+"}[c.More]))
	}
	return strings.Join(all, ",")
}

func TestFollowResumesAfterAnyChange(t *testing.T) {
	f := newFixture(t)
	want(t, describe(f.follow("", 1)), "synced ")
	f.add("z", "Y", "x")
	all := f.follow("", 1)
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		return errors.Join(f.Create(ctx, item{Name: "a"}), f.Delete(ctx, "y"), f.Create(ctx, item{Name: "y"}), f.Delete(ctx, "z"))
	}))
	f.add("d")
	all = append(all, f.follow(all[0].Position, 8)...)
	want(t, describe(all), "created x*+,created Y*+,created z*,synced ,created a+,deleted Y+,created y+,deleted z,created d")
	for i, c := range all[:len(all)-1] {
		want(t, describe(f.follow(c.Position, len(all)-i-1)), describe(all[i+1:]))
	}
	f.compact()
	for _, lost := range []typed.Position{all[0].Position, all[4].Position} {
		_, err := client.Collect(f.Follow(f.ctx, "", lost))
		wantError(t, err, errkind.OutOfRange, "compacted")
	}
	for _, bad := range []typed.Position{"x", "0", "1+0", "1+-1", "1:", "1+1:a"} {
		_, err := client.Collect(f.Follow(f.ctx, "", bad))
		wantError(t, err, errkind.Invalid, "is not a position")
	}
}

func TestListAndThenWatch(t *testing.T) {
	f := newFixture(t)
	f.add("a")
	f.addJSON("bad", `[]`)
	items, revision, err := f.Snapshot(f.ctx, "")
	wantError(t, err, errkind.Invalid, "widget bad")
	f.add("b")
	want(t, fmt.Sprint(len(items), " ", describe(f.follow(typed.After(revision), 1))), "1 created b")
}

func TestWatchFromTheFutureLeavesTheClientAlone(t *testing.T) {
	f := newFixture(t)
	ctx, cancel := context.WithCancel(f.ctx)
	defer cancel()
	before := f.c.Revision()
	opts := client.WatchOptions{Kinds: []holdfast.Kind{holdfast.Kind_KIND_RESOURCE}, Start: client.After(before + 100)}
	opts.OnConnect = func(string) { cancel() }
	for _, err := range f.c.Watch(ctx, opts) {
		if err != nil {
			wantError(t, err, errkind.Canceled, "")
		}
	}
	want(t, f.c.Revision() < before+100, true)
	check(t, f.Create(f.ctx, item{Name: "a"}))
}

// The events of a deletion have the items, so they can be far larger than the transaction.
func TestFollowPassesADeletionLargerThanAMessage(t *testing.T) {
	const items, size = 80, 900 << 10
	prereq.Long(t)
	f := newFixture(t)
	large, err := typed.Open[map[string]string](f.ctx, f.c, "large")
	check(t, err)
	var last typed.Item[map[string]string]
	value := map[string]string{"x": strings.Repeat("x", size)}
	for i := range items {
		last, err = large.Insert(f.ctx, typed.Item[map[string]string]{Name: fmt.Sprint(i), Value: value})
		check(t, err)
	}
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) (err error) {
		for i := range items {
			err = errors.Join(err, large.Delete(ctx, fmt.Sprint(i)))
		}
		return err
	}))
	seen := 0
	for c, err := range large.Follow(f.ctx, "", typed.After(last.Revision)) {
		check(t, err)
		if seen++; !c.More {
			break
		}
	}
	want(t, seen, items)
}
