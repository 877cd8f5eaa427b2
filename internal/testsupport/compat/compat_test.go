package compat

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestDifferences(t *testing.T) {
	want := asJSON(t, json.RawMessage(`{"a": [{"id": 9007199254740993}]}`))
	for got, expected := range map[string][]string{
		`{"a": [{"id": 9007199254740993, "added": 1}], "b": 2}`: nil,

		`{"a": [{"id": 9007199254740992}]}`: {".a[0].id is 9007199254740992, want 9007199254740993"},
		`{"a": [{}]}`:                       {".a[0].id is <nil>, want 9007199254740993"},
		`{"a": [null]}`:                     {".a[0] is missing"},
		`{"a": [{}, {}]}`:                   {".a has 2 items, want 1"},
		`{}`:                                {".a has 0 items, want 1"},
	} {
		if found := differences("", asJSON(t, json.RawMessage(got)), want); !slices.Equal(found, expected) {
			t.Errorf("%s: got %q, want %q", got, found, expected)
		}
	}
}
