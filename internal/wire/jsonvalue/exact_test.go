package jsonvalue

import (
	"encoding/json"
	"reflect"
	"testing"
)

func TestSameTellsHiddenDifferences(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{`"\ud83d"`, `"\ud83e"`}: false, {`"\ud83d"`, `"\ufffd"`}: false, {`"\ud83d"`, `"\ufdd0d83d"`}: false, {`"\ud83d"`, ` "\uD83D"`}: true,
		{`"\ud83d\ude80"`, `"🚀"`}: true, {`{"n":9,"n":1}`, `{"n":1}`}: false, {`{"n":9,"n":1}`, `{"n": 9, "n": 1}`}: true,
	} {
		if got := Same(Wrap([]byte(pair[0])), Wrap([]byte(pair[1]))); got != want {
			t.Errorf("%s: got %t", pair, got)
		}
	}
}

func TestDuplicateKey(t *testing.T) {
	for text, want := range map[string]bool{
		`{"a":1,"A":2}`: false, `{"a":{"a":1},"b":[{"a":1},{"a":"a"}]}`: false, `{"a":"\":{","b":"}"}`: false,
		`[{"a":{"b":1},"\u0061":2}]`: true, `{"":1,"":2}`: true,
	} {
		if _, got := DuplicateKey([]byte(text)); got != want {
			t.Errorf("%s: got %t", text, got)
		}
	}
}

type inner struct {
	Size int `json:"size,omitempty"`
}

type outer struct {
	inner
	List   []*inner        `json:"list,omitempty"`
	Counts map[string]uint `json:"counts,omitempty"`
	Raw    json.RawMessage `json:"raw,omitempty"`
}

func TestUnmarshal(t *testing.T) {
	const fails = ""
	for text, want := range map[string]string{
		`{"size":1,"Size":99}`:               `{"size":1}`,
		`{"size":1,"ſize":"text"}`:           `{"size":1}`,
		`{"SIZE":2.0}`:                       `{"size":2}`,
		`{"list":[{"size":1e2,"Size":9}]}`:   `{"list":[{"size":100}]}`,
		`{"counts":{"A":1,"a":2.0}}`:         `{"counts":{"A":1,"a":2}}`,
		`{"size":2.0,"raw":{"a":1.0,"A":2}}`: `{"size":2,"raw":{"a":1.0,"A":2}}`,
		`{"size":9007199254740993.0}`:        `{"size":9007199254740993}`,
		`{"size":2.5}`:                       fails,
		`{"size":"2"}`:                       fails,
		`{"size":1e999999}`:                  fails,
	} {
		var value outer
		got := fails
		if Unmarshal([]byte(text), &value) == nil {
			got = string(Encode(value))
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// Whatever encoding/json reads, Unmarshal reads too, and an exact tree survives its encoding.
func FuzzExact(f *testing.F) {
	for _, seed := range []string{`{"size":1,"Size":2}`, `["\\ud83d","\ud83d\ud83d\ude80","\ufdd0"]`, `{"list":[null,{"size":1.0}]}`} {
		f.Add([]byte(seed))
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		if err := Unmarshal(data, new(outer)); err != nil && json.Unmarshal(data, new(outer)) == nil {
			t.Error(err)
		}
		if Check("", data) != nil {
			return
		}

		tree, err := DecodeExact(data)
		again, errAgain := DecodeExact(EncodeExact(tree))
		if err != nil || errAgain != nil || !reflect.DeepEqual(tree, again) {
			t.Errorf("%v became %v: %v, %v", tree, again, err, errAgain)
		}
	})
}
