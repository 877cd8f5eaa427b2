package typed_test

import (
	"errors"
	"fmt"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
)

func TestMaxVersions(t *testing.T) {
	f := newFixture(t)
	others := f.open("gadget")
	kept := func(kind string) (numbers []uint64) {
		f.compact()
		versions, err := client.Collect(f.c.History(f.ctx, &holdfast.HistoryRequest{
			Kind: holdfast.Kind_KIND_RESOURCE, ResourceKind: kind, Name: "a",
		}))
		check(t, err)
		for _, v := range versions {
			numbers = append(numbers, v.Number)
		}
		return numbers
	}
	count := 0
	change := func(times int) {
		for range times {
			count++
			w := item{Name: "a", Value: widget{Count: count}}
			check(t, errors.Join(f.Put(f.ctx, w), others.Put(f.ctx, w)))
		}
	}

	change(4)
	check(t, f.SetMaxVersions(f.ctx, 1))
	change(1)
	want(t, fmt.Sprint(kept("widget"), kept("gadget")), "[4 5] [1 2 3 4 5]")

	// A schema and the limit do not disturb each other.
	_, err := typed.OpenWithSchema[widget](f.ctx, f.c, "widget", `{"type":"object"}`)
	check(t, err)
	change(1)
	want(t, fmt.Sprint(kept("widget")), "[5 6]")
	check(t, f.SetMaxVersions(f.ctx, 0))
	change(1)
	want(t, fmt.Sprint(kept("widget")), "[5 6 7]")

	limited := f.scoped(f.remote, "ann", "widget/own-")
	check(t, limited.SetMaxVersions(f.ctx, 0))
	wantError(t, limited.SetMaxVersions(f.ctx, 1), errkind.NotAllowed, "change or remove the extension widget")
}
