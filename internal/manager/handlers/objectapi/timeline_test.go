package objectapi_test

import (
	"slices"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/errkind"
)

func TestTimeline(t *testing.T) {
	f, s, first, _ := newHistory(t)
	label, name := " spec.annotations.labels[l]", " spec.annotations.name"
	type request = holdfast.HistoryRequest
	type timeline = holdfast.Timeline
	cases := map[string]struct {
		r    request
		want []string
	}{
		"by actor, of all kinds": {request{Timeline: &timeline{Actor: "DA"}}, []string{
			"11 remove web by dan: no more", "11 create unseen by dan: no more", "10 update api by dan: last" + label,
			"10 create last by dan: last", "9 create web by dan: take the name",
		}},
		"by kind": {request{Kind: holdfast.Kind_KIND_NETWORK, Timeline: &timeline{}}, []string{
			"11 create unseen by dan: no more", "10 create last by dan: last",
		}},
		"removals": {request{Timeline: &timeline{Action: holdfast.Action_ACTION_REMOVE}}, []string{
			"11 remove web by dan: no more", "6 remove web by ben: away",
		}},
		"by name":    {request{Timeline: &timeline{Text: "web2"}}, []string{"4 update Web2 by anna: rename" + name}},
		"by message": {request{Timeline: &timeline{Text: "BEGIN"}}, []string{"1 create web by anna: begin"}},
		"of one object": {request{ID: first, Timeline: &timeline{Actor: "ben"}}, []string{
			"6 remove web by ben: away", "2 update web by ben: label" + label,
		}},
		"nothing": {request{Timeline: &timeline{Text: "nothing"}}, nil},
	}
	for _, floor := range []uint64{0, 11} {
		if floor > 0 {
			compact(t, s, floor)
		}
		for name, c := range cases {
			for _, limit := range []uint32{0, 1, 2} {
				r := c.r
				r.Fields, r.Limit = true, limit
				var got []string
				for more := true; more; more = r.Continue != "" {
					page := f.history(f.Server, &r)
					got, r.Continue = append(got, format(page.Versions)...), page.Continue
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("%s, floor %d, pages of %d: got %q, want %q", name, floor, limit, got, c.want)
				}
			}
		}
	}
}

func TestTimelineFails(t *testing.T) {
	f := newFixture(t)
	for field, r := range map[string]holdfast.HistoryRequest{
		"name": {Name: "web"}, "kind": {Kind: holdfast.Kind_KIND_TASK}, "continue": {Continue: "x"},
	} {
		r.Timeline = &holdfast.Timeline{}
		_, err := f.History(t.Context(), &r)
		wantError(t, err, errkind.Invalid, field, "")
	}
}
