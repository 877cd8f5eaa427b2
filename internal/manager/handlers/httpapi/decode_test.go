package httpapi

import (
	"bytes"
	"net/http"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
)

func TestMergePatch(t *testing.T) {
	for _, c := range []struct{ document, patch, want string }{
		{`{"a":1,"b":2}`, `{"b":3,"c":4}`, `{"a":1,"b":3,"c":4}`},
		{`{"a":{"b":1,"c":2}}`, `{"a":{"b":null},"d":null}`, `{"a":{"c":2}}`},
		{`{"a":[1,2]}`, `{"a":[null,{"b":null}]}`, `{"a":[null,{"b":null}]}`},
		{`{"a":null}`, `{"b":{"c":{"d":null}}}`, `{"a":null,"b":{"c":{}}}`},
		{`[1]`, `{"a":1}`, `{"a":1}`},
		{`{"a":1}`, `"text"`, `"text"`},
		{`{"a":1e400,"b":9007199254740993}`, `{"c":1.50}`, `{"a":1e400,"b":9007199254740993,"c":1.50}`},
	} {
		if got, err := mergePatch([]byte(c.document), []byte(c.patch)); err != nil || string(got) != c.want {
			t.Errorf("%s with %s: got %s, %v; want %s", c.document, c.patch, got, err, c.want)
		}
	}
}

// A body is refused as the client's fault, or makes writes whose results are JSON. A second run of a write changes nothing.
func FuzzBodies(f *testing.F) {
	for _, body := range []string{
		`{"value": {"a": {"b": null}, "c": [1.0]}, "labels": {"a": 1, "b": null, "c": "\u00e4"}, "ttl": "1s", "status": null}`,
		`{"preconditions": [{"kind": "a", "name": "b", "exists": true}, {"kind": "a", "unchangedSince": "1", "prefix": "b"}],
			"writes": [{"op": "patch", "kind": "a", "name": "b", "value": {}, "version": 1}, {"op": "delete", "kind": "a", "name": "c"}]}`,
	} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		var writes []*write
		accepted := func(err error) bool {
			if err != nil && !errkind.Is(err, errkind.Invalid) && !errkind.Is(err, errkind.Limit) {
				t.Fatalf("the error %v is of the kind %v", err, errkind.Of(err))
			}
			return err == nil
		}
		for _, w := range []*write{{verb: verbPut}, {verb: verbPatch}} {
			if accepted(decodeItem(body, w)) {
				writes = append(writes, w)
			}
		}
		if batch, err := decodeTransaction(body); accepted(err) {
			writes = append(writes, batch.writes...)
		}
		for _, w := range writes {
			if w.verb != verbDelete {
				checkApplies(t, w)
			}
		}
	})
}

func checkApplies(t *testing.T, w *write) {
	stored := &api.Resource{Payload: jsonvalue.Wrap([]byte(`{"a":{"b":1}}`)), Annotations: api.Annotations{Labels: map[string]string{"b": ""}}}
	stored.Meta.Version.Index = w.version
	before := stored.Copy()
	once, err := w.apply(stored)
	if err != nil || !stored.Equal(before) {
		t.Fatalf("the stored item is now %v: %v", stored, err)
	}
	if twice, err := w.apply(once); err != nil || !twice.Equal(once) {
		t.Fatalf("got %v, and then %v, %v", once, twice, err)
	}
	shown := itemOf(once)
	if line, err := encode(shown); err != nil || shown.Opaque || bytes.ContainsAny(line, "\r\n") {
		t.Fatalf("the item is shown as %q: %v", line, err)
	}
}

func FuzzPathsAndHeaders(f *testing.F) {
	for _, text := range []string{"/v1/resources/a/b%2Fc//d", `W/"1", *`, "12.3"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if pattern, named := splitPath(text); pattern == "" && named != (target{}) || named.name != "" && named.kind == "" {
			t.Errorf("the path is %q with %+v", pattern, named)
		}
		if tags, err := parseTags("If-Match", http.Header{"If-Match": {text}}); err == nil && len(tags) == 0 {
			t.Error("the condition was dropped")
		}
		if p, err := parsePosition("after", text); err == nil {
			if again, err := parsePosition("after", p.String()); err != nil || again != p {
				t.Errorf("%v became %v, %v", p, again, err)
			}
		}
	})
}
