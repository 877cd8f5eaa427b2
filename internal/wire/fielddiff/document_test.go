package fielddiff_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/wire/fielddiff"
	"holdfast/internal/wire/jsonvalue"
)

func withValue(text string) *api.Resource {
	if text == "" {
		return &api.Resource{}
	}
	return &api.Resource{Payload: jsonvalue.Wrap([]byte(text))}
}

func TestJSONValues(t *testing.T) {
	d := fielddiff.New(files(t))
	many := func(value int) string {
		keys := map[string]int{}
		for i := range fielddiff.MaxFields + 1 {
			keys[fmt.Sprint("k", i)] = value
		}
		text, err := json.Marshal(keys)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for _, c := range []struct{ before, after, want string }{
		{`{"color":"red","n":1}`, `{"n": 1, "color": "blue"}`, `value.color "red" "blue"`},
		{`{"a":1,"b":2}`, `{ "b":2, "a":1 }`, ``},
		{`{"a":null}`, `{"b":{"c":[]}}`, `value.a null ; value.b.c  []`},
		{`{"a.b":1,"":1}`, `{}`, `value[""] 1 ; value["a.b"] 1 `},
		{`[1,{"x":2},3]`, `[1,{"x":5},3]`, `value[1].x 2 5`},
		{`[1,2,3]`, `[1,9,2,3]`, `value[1]  9`},
		{`{"a":{"b":1}}`, `{"a":"<"}`, `value.a {"b":1} "<"`},
		{`9007199254740992`, `9007199254740993`, `value 9007199254740992 9007199254740993`},
		{``, `{"a":1}`, `value.a  1`},
		{`{}`, ``, `value {} `},
		{`{`, `[`, `payload.value "ew==" "Ww=="`},
		{`{"big":` + many(1) + `}`, `{"big":` + many(2) + `}`, `value.big ` + many(1) + ` ` + many(2)},
	} {
		before, after := withValue(c.before), withValue(c.after)
		fields, err := d.Diff(before, after, before, after)
		var got []string
		for _, f := range fields {
			got = append(got, f.Path+" "+f.Old+" "+f.New)
		}
		if strings.Join(got, "; ") != c.want || err != nil {
			t.Errorf("%.40s to %.40s: got %.100q, want %.100q: %v", c.before, c.after, got, c.want, err)
		}
	}
}

// Two values have fields that differ exactly if they do not mean the same.
func FuzzJSONValues(f *testing.F) {
	f.Add(`{"a":[1,2,{"b":null}]}`, `{"a":[2,{"b":{}}],"c":1}`)
	f.Add(`[[]]`, `{`)
	d := fielddiff.New(files(f))
	f.Fuzz(func(t *testing.T, a, b string) {
		before, after := withValue(a), withValue(b)
		fields, err := d.Diff(before, after, before, after)
		if err != nil || (len(fields) == 0) != jsonvalue.Same(before.Payload, after.Payload) {
			t.Errorf("%q to %q: got %v, %v", a, b, fields, err)
		}
		for _, f := range fields {
			if f.Old != "" && !json.Valid([]byte(f.Old)) || f.New != "" && !json.Valid([]byte(f.New)) {
				t.Errorf("%q to %q: %+v has a value that is not JSON", a, b, f)
			}
		}
	})
}

// JSON without a type URL is compared as JSON, but a change of the type URL must not be hidden by equal values.
func TestJSONWithoutTypeURL(t *testing.T) {
	d := fielddiff.New(files(t))
	unmarked := func(text string) *api.Resource {
		r := withValue(text)
		r.Payload.TypeUrl = ""
		return r
	}
	before := unmarked(`{"a":1}`)
	for want, after := range map[string]*api.Resource{
		"value.a": unmarked(`{"a":2}`), "payload.typeUrl": withValue(`{"a":1}`), "payload.value": unmarked(`{"a"`),
	} {
		if fields, err := d.Diff(before, after, before, after); err != nil || len(fields) != 1 || fields[0].Path != want {
			t.Errorf("got %v, %v, want %s", fields, err, want)
		}
	}
}
