package resource

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/model/kinds"
	"holdfast/internal/wire/jsonvalue"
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
		head + "value: 1\nttl: 90s\nlabels:\n  v: 1.10\n  on: true\n  empty:": "f:1 w/a 1 map[empty: on:true v:1.10] 1m30s",

		head + "value: 1\nttl: 1w1d12h": "f:1 w/a 1 map[] 204h0m0s",

		head + "labels:\nttl:\nvalue:\n  a: # later\n  b:\n  -\n  c: #comment\n    d: 1": "" +
			`f:1 w/a {"a":null,"b":[null],"c":{"d":1}}`,
		head + "value: [-.12345678901234567890123, 1., +1.e3]": "" +
			"f:1 w/a [-0.12345678901234567890123,1,1e3]",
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
		head + "value: 1\nttl: 90":          `f:1: ttl: "90" is not a duration with a unit, such as 90s, 12h or 7d`,
		head + "value: 1\nlabels: [a=b]":    "f:1: labels: must be an object, such as {tier: front}",
		head + "value: 1\nfinalizers: a":    "f:1: finalizers: must be a list of names, such as [cloud]",
		head + "value: 1\nowner: {kind: t}": "f:1: owner: must be a string",
		head + "value: 1\nvalue: 2":         `f:4: duplicate key "value"`,
		"{\"kind\":\"w\",\n\"kind\":\"p\"}": `f:2: duplicate key "kind"`,
		head + "value: 0755": "f:3: 0755 could be octal, decimal or a string; " +
			"remove the leading 0, or put it in quotes",
		head + "value: 11_1": "" +
			"f:3: 11_1 could be a number or a string; write it as JSON does, or put it in quotes",
		head + "value: 0b11": "" +
			"f:3: 0b11 could be a number or a string; write it as JSON does, or put it in quotes",
		head + "value: !!bool yes": "" +
			"f:3: yes is not a boolean; write true or false",
		head + "value: 1\nlabels: {a: ~}": "" +
			"f:1: labels: a: is null; put it in quotes if it is a string",
		"kind: w\nname: null\nvalue: 1": "" +
			"f:1: name: is null; put it in quotes if it is a string",
		head + "value: 1\nmeta: {generation: x}": "" +
			"f:1: meta: generation: x is not a whole number",
		head + "value:\n  a: nginx:1\n  b:\n    http://x": "" +
			`f:1 w/a {"a":"nginx:1","b":"http://x"}`,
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

func TestNamesAndLabelsAreText(t *testing.T) {
	for _, text := range strings.Fields("11_1 007 0x1F 0o17 0b1 +1 .5 1. 1e3 1.10 True .inf 2026-1-2 1:30") {
		for _, form := range []string{
			"{kind: X, name: X, labels: {X: X}, owner: X, finalizers: [X], value: 1}",
			"{kind: X, annotations: {name: X, labels: {X: X}}, owner: X, finalizers: [X], value: 1}",
			"- {<<: [{kind: &x X, name: *x}], labels: {<<: {X: *x}}, owner: *x, finalizers: [*x], value: 1}",
		} {
			file := strings.ReplaceAll(form, "X", text)
			all, _, err := parseManifest("f", file)
			if err != nil {
				t.Errorf("%s: %v", file, err)
				continue
			}

			r := all[0]
			for _, got := range []string{r.Kind, r.Annotations.Name, r.Annotations.Labels[text], r.Owner, r.Finalizers[0]} {
				if got != text {
					t.Errorf("%s: got %s", file, got)
				}
			}
		}
	}
}

func TestMissingValues(t *testing.T) {
	const (
		plain   = `has no value; write null or "" if you mean that`
		comment = "has no value, because # begins a comment; put the value in quotes"
	)
	for _, c := range []struct {
		text, want   string
		fitsManifest bool
	}{
		{"value:\n  color: #f00", `f:2: "color" ` + comment, false},
		{"value:\n  colors:\n  - #f00\n  - red", `f:3: an element ` + comment, false},
		{"labels:\n  channel: #ops\nvalue: 1", `f:2: "channel" ` + comment, false},
		{"value: {size:3}", `f:1: "size:3" has no value; put a space after the colon`, false},
		{"value:\n  size:3", `f:2: "size:3" would be one string; put a space after the colon, or put it in quotes`, false},
		{"value: {note: a, b}", `f:1: "b" has no value; add one, or put a value that contains a comma in quotes`, false},
		{"value:", `f:1: "value" ` + plain, false},
		{"status:\nvalue: 1", `f:1: "status" ` + plain, false},
		{"owner:\nvalue: 1", `f:1: "owner" ` + plain, false},
		{"finalizers:\n# - a\nvalue: 1", `f:1: "finalizers" ` + plain, false},
		{"value:\n  color:", `f:2: "color" ` + plain, true},
		{"value:\n  a: &none\n  b: *none", `f:2: "a" ` + plain, true},
		{"labels:\n  tier:\nvalue: 1", `f:2: "tier" ` + plain, true},
		{"labels:\nvalue: 1", `f:1: "labels" ` + plain, true},
		{"ttl:\nvalue: 1", `f:1: "ttl" ` + plain, true},
	} {
		if _, _, err := parsePatch("f", c.text); fmt.Sprint(err) != c.want {
			t.Errorf("the patch %q:\n got %v\nwant %s", c.text, err, c.want)
		}

		_, _, err := parseManifest("f", c.text+"\n"+head)
		if c.fitsManifest != (err == nil) || (err != nil && err.Error() != c.want) {
			t.Errorf("the manifest %q: got %v", c.text, err)
		}
	}

	patch, _, err := parsePatch("f", "{value: {a: null, b: ~}, labels: {c: null, d: '', e: 1_1}}")
	if got := string(jsonvalue.Encode(patch)); err != nil || got != `{"labels":{"c":null,"d":"","e":"1_1"},"value":{"a":null,"b":null}}` {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestHints(t *testing.T) {
	for text, want := range map[string]string{
		"```yaml\n" + head + "value: 1\n```\n":    "line 1 has a Markdown code fence",
		"kind:\u00a0w\nname: a\nvalue: 1":         "line 1 has a no-break space",
		head + "value:\n  a:\n  \u00a0\u00a0b: 1": "line 5 has a no-break space",
		head + "value:\n\ta: 1":                   "indent with spaces, not tabs",
		head + "value: {color: #f00}":             "; in line 3, # begins a comment",
		head + "value: @a":                        "quote values that begin with @",
		head + "value: Zo\xeb\n# more":            "f:3: the text is not valid UTF-8",
		head + "value: \x1b[0m":                   "f:3: YAML does not allow control characters",
	} {
		if got := parse(text); !strings.Contains(got, want) {
			t.Errorf("%q:\n got %s\nwant %s", text, got, want)
		}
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
