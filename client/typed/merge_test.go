package typed

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

type part struct {
	A int `json:"a,omitempty"`
	B int `json:"b,omitempty"`
}

type older struct {
	N      int            `json:"n,omitempty"`
	Part   part           `json:"part,omitzero"`
	Ref    *part          `json:"ref,omitempty"`
	Parts  []part         `json:"parts,omitempty"`
	Loose  map[string]any `json:"loose,omitempty"`
	Status part           `json:"-" holdfast:"status"`
}

// changed returns the value and the status of a stored resource after an update.
func changed[T any](t *testing.T, value, status string, fn func(*T)) (newValue, newStatus string) {
	t.Helper()
	c, err := newCodec[T]("widget")
	if err != nil {
		t.Fatal(err)
	}
	stored := &api.Resource{Payload: jsonvalue.Wrap([]byte(value))}
	if status != "" {
		stored.Status = jsonvalue.Wrap([]byte(status))
	}
	next, err := c.change(stored, func(i *Item[T]) error { fn(&i.Value); return nil })
	if err != nil {
		t.Fatal(err)
	}
	return string(next.Payload.GetValue()), string(next.Status.GetValue())
}

func TestUpdateChangesOnlyWhatItsFunctionChanged(t *testing.T) {
	for name, c := range map[string]struct {
		stored string
		fn     func(*older)
		want   string
	}{
		"newer field":     {`{"n":1,"x":7}`, func(v *older) { v.N++ }, `{"n":2,"x":7}`},
		"nested field":    {`{"part":{"a":1,"x":7}}`, func(v *older) { v.Part.B = 2 }, `{"part":{"a":1,"b":2,"x":7}}`},
		"omitted object":  {`{"part":{"x":7}}`, func(v *older) { v.Part.A = 1 }, `{"part":{"a":1,"x":7}}`},
		"cleared field":   {`{"n":1,"x":7}`, func(v *older) { v.N = 0 }, `{"x":7}`},
		"cleared pointer": {`{"ref":{"x":7},"x":7}`, func(v *older) { v.Ref = nil }, `{"x":7}`},
		"other spelling":  {`{"N":1,"x":7}`, func(v *older) { v.N++ }, `{"N":2,"x":7}`},
		"cleared spelled": {`{"N":1,"x":7}`, func(v *older) { v.N = 0 }, `{"x":7}`},
		"same array":      {`{"parts":[{"x":7}]}`, func(v *older) { v.N++ }, `{"n":1,"parts":[{"x":7}]}`},
		"changed element": {
			`{"parts":[{"a":1,"x":7},{"a":2,"x":8}]}`, func(v *older) { v.Parts[1].B = 1 }, `{"parts":[{"a":1,"x":7},{"a":2,"b":1,"x":8}]}`,
		},
		"moved elements": {
			`{"parts":[{"a":1,"x":7},{"a":2,"x":8}]}`, func(v *older) { slices.Reverse(v.Parts) }, `{"parts":[{"a":2,"x":8},{"a":1,"x":7}]}`,
		},
		"equal elements":   {`{"parts":[{"x":7},{"x":7}]}`, func(v *older) { v.Parts = v.Parts[1:] }, `{"parts":[{"x":7}]}`},
		"nothing at stake": {`{"parts":[{"a":1,"b":0},{"a":2,"x":8}]}`, func(v *older) { v.Parts[0].A = 3 }, `{"parts":[{"a":3},{"a":2,"x":8}]}`},
		"longer array":     {`{"parts":[{"x":7}]}`, func(v *older) { v.Parts = append(v.Parts, part{A: 1}) }, `{"parts":[{"x":7},{"a":1}]}`},
		"shorter array":    {`{"parts":[{"a":1,"x":7},{"a":2,"x":8}]}`, func(v *older) { v.Parts = v.Parts[1:] }, `{"parts":[{"a":2,"x":8}]}`},
		"zero struct":      {`{"part":{"a":1,"x":7},"ref":{"x":7}}`, func(v *older) { v.Part.A, v.Ref = 0, nil }, `{"part":{"x":7}}`},
		"deleted entry":    {`{"loose":{"k":{"x":7}},"x":7}`, func(v *older) { delete(v.Loose, "k") }, `{"x":7}`},
		"keys of a map":    {`{"loose":{"K":1},"x":7}`, func(v *older) { v.Loose["k"] = nil }, `{"loose":{"K":1,"k":null},"x":7}`},
		"large number": {
			`{"loose":{"id":1766838000123456789}}`, func(v *older) { v.Loose["n"] = 1 }, `{"loose":{"id":1766838000123456789,"n":1}}`,
		},
	} {
		if got, _ := changed(t, c.stored, "", c.fn); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestUpdateDoesNotGuessWhoseAFieldIs(t *testing.T) {
	for name, c := range map[string]struct {
		stored string
		parts  []part
	}{
		"one of two that look alike":    {`[{"a":1,"x":7},{"a":1,"x":8}]`, []part{{A: 1}}},
		"changed or replaced":           {`[{"a":1,"x":7}]`, []part{{A: 2}}},
		"a field that others share":     {`[{"a":1,"b":5,"x":7},{"a":2,"b":5}]`, []part{{3, 5}, {2, 5}}},
		"the seat of one that has left": {`[{"a":1,"b":5,"x":7},{"a":2,"b":6}]`, []part{{2, 6}, {3, 5}}},
		"two swap a field":              {`[{"a":1,"b":5,"x":7},{"a":2,"b":6}]`, []part{{1, 6}, {2, 5}}},
		"parts of two":                  {`[{"a":1,"b":2,"x":7},{"a":3,"b":4,"x":8}]`, []part{{1, 4}}},
	} {
		stored := &api.Resource{Payload: jsonvalue.Wrap([]byte(`{"parts":` + c.stored + `}`))}
		_, err := codec[older]{}.change(stored, func(i *Item[older]) error { i.Value.Parts = c.parts; return nil })
		if !errkind.Is(err, errkind.Refused) {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
	}
}

func TestUpdateDoesNotMoveAnObjectAwayFromItsFields(t *testing.T) {
	type places struct {
		First, Second []part
		Named         map[string]part
	}
	const value = `{"First":[{"a":1,"x":7}],"Named":{"k":{"a":2,"x":8},"l":{"a":3,"x":9}}}`
	for name, move := range map[string]func(*places){
		"to another array":       func(p *places) { p.First, p.Second = nil, p.First },
		"to another key":         func(p *places) { p.Named["m"] = p.Named["k"]; delete(p.Named, "k") },
		"into an array":          func(p *places) { p.First = append(p.First, p.Named["k"]); delete(p.Named, "k") },
		"with a change":          func(p *places) { p.Named["m"] = part{A: 2, B: 1}; delete(p.Named, "k") },
		"in a swap with changes": func(p *places) { p.Named["k"], p.Named["l"] = part{A: 3, B: 1}, part{A: 2, B: 1} },
		"in a swap":              func(p *places) { p.Named["k"], p.Named["l"] = p.Named["l"], p.Named["k"] },
	} {
		stored := &api.Resource{Payload: jsonvalue.Wrap([]byte(value))}
		_, err := codec[places]{}.change(stored, func(i *Item[places]) error { move(&i.Value); return nil })
		if !errkind.Is(err, errkind.Refused) {
			t.Errorf("%s: got %v, want a refusal", name, err)
		}
	}
}

func TestUpdateMergesTheStatus(t *testing.T) {
	for _, c := range []struct {
		stored string
		a      int
		want   string
	}{{``, 1, `{"a":1}`}, {`{"x":7}`, 1, `{"a":1,"x":7}`}, {`{"a":1,"x":7}`, 0, `{"x":7}`}, {`{"a":1}`, 0, ``}} {
		const value = `{ "x": 7 }`
		if gotValue, got := changed(t, value, c.stored, func(v *older) { v.Status.A = c.a }); got != c.want || gotValue != value {
			t.Errorf("%s: got %s with the value %s, want %s", c.stored, got, gotValue, c.want)
		}
	}
}

// renamed still reads its number from the key that it once had.
type renamed struct{ New int }

func (r *renamed) UnmarshalJSON(data []byte) error {
	var both struct{ Old, New int }
	err := json.Unmarshal(data, &both)
	r.New = max(both.Old, both.New)
	return err
}

func TestStoredKeyDoesNotHideAChange(t *testing.T) {
	for stored, want := range map[string]string{
		`{"Old":5}`:             `{"New":1}`,
		`{"Old":5,"x":{"y":7}}`: `{"New":1,"x":{"y":7}}`,
	} {
		if got, _ := changed(t, stored, "", func(v *renamed) { v.New = 1 }); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestClaimsAreBounded(t *testing.T) {
	var c claims
	c.note("used", "id", true)
	for i := range 3 * rememberedClaims {
		c.note(fmt.Sprint(i), "other", true)
		if i%(rememberedClaims/2) == 0 && c.idOf("used") != "id" {
			t.Fatalf("the claim is forgotten after %d others", i)
		}
	}
	if n := len(c.recent) + len(c.older); n > 2*rememberedClaims {
		t.Errorf("%d claims are remembered", n)
	}
}
