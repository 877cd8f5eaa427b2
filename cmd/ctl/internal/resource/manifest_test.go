package resource

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/encoding/jsonvalue"
	"holdfast/internal/model/kinds"
)

// parse returns the resources in a file, or its error, as text.
func parse(text string) string {
	all, _, err := parseManifest("f", text)
	if err == nil {
		err = checkUnique(all)
	}
	if err != nil {
		return err.Error()
	}
	var lines []string
	for _, r := range all {
		line := fmt.Sprintf("%s %s %s %s", r.Position, r.FullName(), r.Payload.Value, r.Status.GetValue())
		if r.TTL != nil || len(r.Annotations.Labels) > 0 {
			line += fmt.Sprint(r.Annotations.Labels, kinds.TTL(r.Resource))
		}
		lines = append(lines, strings.TrimSpace(line))
	}
	return strings.Join(lines, "; ")
}

const head = "kind: w\nname: a\n"

func cases() map[string]string {
	laughs := head + "value:\n  a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n"
	for i := 1; i < 12; i++ {
		laughs += fmt.Sprintf("  a%d: &a%d [%s]\n", i, i, strings.Repeat(fmt.Sprintf("*a%d,", i-1), 10))
	}
	deep := strings.Repeat("[", 200) + strings.Repeat("]", 200)
	return map[string]string{
		head + "value: {}": "f:1 w/a {}",
		"---\n" + head + "value: 1\n---\n---\n- {kind: w, name: b, value: null}\n- {kind: p, name: 7, value: [], status: ok}": `f:2 w/a 1; ` +
			`f:7 w/b null; f:8 p/7 [] "ok"`,
		head + "value: 1\nttl: 90s\nlabels: {v: 1.10, on: true, empty: }": "f:1 w/a 1 map[empty: on:true v:1.10] 1m30s",
		head + "value: [no, 2026-01-02, 12:30, 1.10, 9007199254740993, '1', ~, True]": `f:1 w/a ["no","2026-01-02","12:30",` +
			`1.10,9007199254740993,"1",null,true]`,
		head + "value: [0x10, 0o17, +1, .5, 1e3]":                     "f:1 w/a [16,15,1,0.5,1e3]",
		head + "value: {a: &b {x: 1, y: 1}, c: {<<: *b, y: 2}, 1: <}": `f:1 w/a {"1":"<","a":{"x":1,"y":1},"c":{"x":1,"y":2}}`,
		`{"kind":"w","name":"a\/b","value":"\ud83d\ude00"}` + "\n" + `[{"kind":"w","name":"c","value":1},` + "\n\t" +
			`{"id":"x","meta":{},"sessionId":"s","annotations":{"name":"d"},"kind":"w","value":[{}]}]`: `f:1 w/a/b "😀"; f:2 w/c 1; f:3 w/d [{}]`,

		"":                  "f: the file contains no resources",
		"# nothing\n":       "f: the file contains no resources",
		"text":              "f:1: a resource must be an object with the fields kind, name and value",
		"[[1]]":             "f:1: a resource must be an object with the fields kind, name and value",
		"name: a\nvalue: 1": "f:1: kind is missing",
		head:                "f:1: value is missing; use {} for an empty value",
		head + "spec: {}": "f:1: spec: unknown field; " +
			"the valid fields are kind, name, labels, ttl, owner, finalizers, value, status",
		head + "value: 1\nttl: 90":          `f:1: ttl: "90" is not a duration with a unit, such as 90s or 12h`,
		head + "value: 1\nlabels: [a=b]":    "f:1: labels: must be an object, such as {tier: front}",
		head + "value: 1\nfinalizers: a":    "f:1: finalizers: must be a list of names, such as [cloud]",
		head + "value: 1\nowner: {kind: t}": "f:1: owner: must be a string",
		head + "value: 1\nvalue: 2":         `f:4: duplicate key "value"`,
		"{\"kind\":\"w\",\n\"kind\":\"p\"}": `f:2: duplicate key "kind"`,
		head + "value: 0755": "f:3: 0755 could be octal, decimal or a string; " +
			"remove the leading 0, or put it in quotes",
		head + "value: .inf":        "f:3: .inf is not a valid JSON number; put it in quotes if it is a string",
		head + "value: !Ref x":      "f:3: values with the YAML tag !Ref cannot be converted to JSON",
		head + "value: {[a]: 1}":    "f:3: a key must be a string",
		head + "value: &a [*a]":     "f:3: the value is nested more than 100 levels deep",
		head + "value: &a {<<: *a}": "f:3: the value is nested more than 100 levels deep",
		`{"value":` + deep + `}`:    "f:1: the value is nested more than 100 levels deep",
		laughs:                      "f:4: the YAML aliases expand to more data than a transaction can hold",
		head + "value: 1\n---\nkind: W\nname: A\nvalue: 2": "f:5: W/A is already defined at f:1",
	}
}

func TestParse(t *testing.T) {
	for text, want := range cases() {
		if got := parse(text); got != want {
			t.Errorf("%.60q:\n got %s\nwant %s", text, got, want)
		}
	}
	if got := parse(`{"kind": "w",`); !strings.HasPrefix(got, "f: the file is not valid JSON or YAML: ") {
		t.Errorf("got %s", got)
	}
}

// A file is refused, or gives resources whose values are JSON.
func FuzzParse(f *testing.F) {
	for text := range cases() {
		if !strings.Contains(text, "a11") { // it takes long
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		all, _, _ := parseManifest("f", text)
		for _, r := range all {
			if r.Kind == "" || r.Annotations.Name == "" || !jsonvalue.Is(r.Payload) || !json.Valid(r.Payload.Value) {
				t.Errorf("%q gives %v", text, r.Resource)
			}
		}
	})
}
