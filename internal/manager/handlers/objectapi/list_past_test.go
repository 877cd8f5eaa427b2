package objectapi_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/query"
)

// A list shows the specs from a revision that was compacted, if the caller asks for that.
func TestListOfSpecs(t *testing.T) {
	f, s := newLog(t)
	made := f.as("", "", create(service("web")), create(service("old")))
	then := query.Token{Revision: made.Revision, After: strings.Repeat("0", 25)}.Encode() // after no object
	web := made.Objects[0].GetService().Copy()
	web.Spec.Task.GetContainer().Image = "newer"
	f.as("", "", updateSpec(web))
	f.as("", "", create(service("new")))
	f.as("", "", remove(holdfast.Kind_KIND_SERVICE, made.Objects[1].GetService().ID))
	compact(t, s, 0)
	r := &holdfast.ListRequest{Kind: holdfast.Kind_KIND_SERVICE, Continue: then}
	if _, err := f.List(t.Context(), r); !errkind.Is(err, errkind.OutOfRange) {
		t.Errorf("without asking for specs: %v", err)
	}
	r.Specs = true
	for _, c := range []struct {
		selector holdfast.Selector
		want     []string
	}{
		{holdfast.Selector{}, []string{"web", "old"}},
		{holdfast.Selector{Names: []string{"old"}}, []string{"old"}},
		{holdfast.Selector{Names: []string{"new"}}, nil},
	} {
		r.Selector = c.selector
		resp, err := f.List(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, o := range resp.Objects {
			got = append(got, nameOf(o))
			if o.GetService().Spec.Task.GetContainer().Image == "newer" {
				t.Errorf("%s has its present spec", nameOf(o))
			}
		}
		if !slices.Equal(got, c.want) || resp.Remaining > 0 {
			t.Errorf("%v: got %v, want %v", c.selector, got, c.want)
		}
	}
}
