package typed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
)

func TestBoundsAndCounts(t *testing.T) {
	f := newFixture(t)
	f.add("a", "b", "b/1", "C", "d")
	for _, c := range []struct {
		selector string
		bounds   []typed.Bound
		want     string
	}{
		{"", []typed.Bound{typed.Before("c")}, "a b b/1"},
		{"!tier", []typed.Bound{typed.From("B"), typed.Before("D")}, "b b/1 C"},
		{"", []typed.Bound{typed.From("d"), typed.Before("b")}, ""},
		{"", []typed.Bound{typed.Prefix("b"), typed.Before("b/1")}, "b"},
		{"", []typed.Bound{typed.From("b"), typed.Limit(2)}, "b b/1"},
		{"", []typed.Bound{typed.Limit(9)}, "a b b/1 C d"},
		{"", []typed.Bound{typed.Limit(0)}, ""},
	} {
		read := func(ctx context.Context) error {
			want(t, names(f.List(ctx, c.selector, c.bounds...)), c.want)
			n, err := f.Count(ctx, c.selector, c.bounds...)
			want(t, n, len(strings.Fields(c.want)))
			return err
		}
		check(t, errors.Join(read(f.ctx), typed.Atomically(f.ctx, f.c, read)))
	}
}

// A transaction conflicts exactly with the changes in the part of a list that it has read.
func TestTransactionProtectsWhatItHasRead(t *testing.T) {
	f := newFixture(t)
	f.add("b", "d", "f")
	results := f.open("result")
	for i, c := range []struct {
		bounds []typed.Bound
		take   int
		added  string
		runs   int
	}{
		{nil, 1, "a", 2},
		{nil, 1, "b-1", 1},
		{nil, 2, "C", 2},
		{nil, 3, "g", 1},
		{nil, 9, "g", 2},
		{[]typed.Bound{typed.Limit(2)}, 9, "e", 1},
		{[]typed.Bound{typed.From("C")}, 9, "a", 1},
		{[]typed.Bound{typed.From("C")}, 9, "c", 2},
		{[]typed.Bound{typed.Before("E")}, 9, "e", 1},
		{[]typed.Bound{typed.Before("E")}, 9, "d1", 2},
	} {
		runs := 0
		check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
			taken := 0
			for _, err := range f.List(ctx, "", c.bounds...) {
				check(t, err)
				if taken++; taken == c.take {
					break
				}
			}
			if runs++; runs == 1 {
				f.add(c.added)
			}
			return results.Create(ctx, item{Name: fmt.Sprint(i)})
		}))
		want(t, fmt.Sprint(i, runs), fmt.Sprint(i, c.runs))
		check(t, f.Delete(f.ctx, c.added))
	}
}

func TestTransactionListsAcrossPages(t *testing.T) {
	f := newFixture(t)
	var all []string
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) (err error) {
		for i := range 200 {
			all = append(all, fmt.Sprintf("w%03d", i))
			err = errors.Join(err, f.Create(ctx, item{Name: all[i]}))
		}
		return err
	}))
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		check(t, errors.Join(f.Delete(ctx, "w016"), f.Create(ctx, item{Name: "w015a"}), f.Create(ctx, item{Name: "z"})))
		var seen []string
		for w, err := range f.List(ctx, "") {
			check(t, errors.Join(err, f.Delete(ctx, w.Name)))
			seen = append(seen, w.Name)
		}
		want(t, fmt.Sprint(seen), fmt.Sprint(slices.Concat(all[:16], []string{"w015a"}, all[17:], []string{"z"})))
		return nil
	}))
	want(t, names(f.List(f.ctx, "")), "")
}

func TestOptionsInATransaction(t *testing.T) {
	f := newFixture(t)
	f.add("a", "b")
	then := f.get("b").Revision
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		_, errGet := f.Get(client.ReadAt(ctx, then), "a")
		_, errList := client.Collect(f.List(client.ReadAt(ctx, then), ""))
		wantError(t, errGet, errkind.Invalid, "cannot use client.ReadAt")
		wantError(t, errList, errkind.Invalid, "cannot use client.ReadAt")
		wantError(t, f.Delete(client.WithRequestID(ctx, f.c.NewRequestID()), "a"), errkind.Invalid, "request ID")
		want(t, typed.Atomically(ctx, f.c, func(ctx context.Context) error {
			return errors.Join(f.Delete(client.WithMessage(ctx, "undone"), "a"), errors.ErrUnsupported)
		}) != nil, true)
		return errors.Join(f.Update(client.WithMessage(ctx, "für a"), "a", increment), f.Delete(client.WithMessage(ctx, "sold"), "b"))
	}))
	want(t, f.follow(typed.After(then), 1)[0].Message, "für a; sold")
}

func TestPut(t *testing.T) {
	f := newFixture(t)
	f.addJSON("bad", `{"color": 1}`)
	start := f.c.Revision()
	for _, name := range []string{"BAD", "new"} {
		value := widget{Color: "blue", Status: "wet"}
		check(t, f.Put(f.ctx, item{Name: name, Value: value}))
		want(t, f.get(name).Value, value)
	}
	want(t, describe(f.follow(typed.After(start), 2)), "updated bad,created new")
	withoutStatus, err := typed.Open[map[string]int](f.ctx, f.c, "widget")
	check(t, err)
	check(t, withoutStatus.Put(f.ctx, typed.Item[map[string]int]{Name: "new", Value: map[string]int{"count": 1}}))
	want(t, f.get("new").Value, widget{Count: 1, Status: "wet"})
}
