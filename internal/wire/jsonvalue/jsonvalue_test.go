package jsonvalue_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/wire/jsonvalue"
)

func nested(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

func TestCheck(t *testing.T) {
	for text, want := range map[string]string{
		`{"a": [1, "\""]}`:                     "<nil>",
		`"\"` + strings.Repeat("[", 200) + `"`: "<nil>",
		nested(jsonvalue.MaxDepth):             "<nil>",
		nested(jsonvalue.MaxDepth + 1):         "value: is nested more than 100 levels deep",
		nested(100_000):                        "value: is nested more than 100 levels deep",
		"":                                     "value: is not JSON: unexpected end of JSON input, at byte 0",
		"{} x":                                 "value: is not JSON: invalid character 'x' after top-level value, at byte 4",
		"\"\xff\"":                             "value: is not JSON: it is not valid UTF-8",
	} {
		if got := fmt.Sprint(jsonvalue.Check("value", []byte(text))); got != want {
			t.Errorf("%.30q: got %s, want %s", text, got, want)
		}
	}
}

func TestSame(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{`{"a":1,"b":"<"}`, `{ "b": "\u003c", "a": 1 }`, true},
		{`9007199254740993`, `9007199254740992`, false},
		{`{"a":null}`, `{}`, false},
		{`{`, `[`, false},
	} {
		if got := jsonvalue.Same(jsonvalue.Wrap([]byte(c.a)), jsonvalue.Wrap([]byte(c.b))); got != c.want {
			t.Errorf("%s and %s: got %v", c.a, c.b, got)
		}
	}
}

// What is accepted is JSON, and means the same after it was decoded and encoded.
func FuzzDecode(f *testing.F) {
	for _, seed := range []string{`{"a": [1e999, -0, "\ud800", {}]}`, nested(101), `"\\"`, "nul"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		tree, err := jsonvalue.DecodeExact(data)
		if _, losesValue := jsonvalue.DuplicateKey(data); err != nil || losesValue {
			return
		}
		if again := jsonvalue.EncodeExact(tree); !json.Valid(data) || !jsonvalue.Same(jsonvalue.Wrap(data), jsonvalue.Wrap(again)) {
			t.Errorf("%q became %q", data, again)
		}
	})
}
