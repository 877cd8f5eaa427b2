package schema_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"holdfast/errkind"
	"holdfast/internal/model/schema"
	"holdfast/internal/wire/jsonvalue"
)

const draft7Field = `"$schema": "http://json-schema.org/draft-07/schema#"`

func list(n int, item string) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

// doubling returns definitions d0 to d40, each of which applies the next one twice. The last one is leaf.
func doubling(keyword, leaf string) string {
	var defs []string
	for i := range 40 {
		defs = append(defs, fmt.Sprintf(`"d%d": {%q: %s}`, i, keyword, list(2, fmt.Sprintf(`{"$ref": "#/$defs/d%d"}`, i+1))))
	}
	return strings.Join(defs, ",") + `, "d40": ` + leaf
}

func TestCompileRefuses(t *testing.T) {
	file := filepath.Join(t.TempDir(), "other.json")
	if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	var patterns []string
	for i := range 30 {
		patterns = append(patterns, fmt.Sprintf(`{"pattern": "%d{1000}"}`, i))
	}
	for name, c := range map[string]struct {
		text string
		kind errkind.Kind
		want string
	}{
		"no JSON":        {`{`, errkind.Invalid, "JSON"},
		"null":           {`null`, errkind.Invalid, "not a JSON Schema"},
		"an array":       {`[]`, errkind.Invalid, "not a JSON Schema"},
		"a string":       {`"x"`, errkind.Invalid, "not a JSON Schema"},
		"a $ref to data": {`{"$ref": "#/const", "const": 1}`, errkind.Invalid, "not a JSON Schema"},
		"no schema":      {`{"properties": {"a": {"minimum": "1"}}}`, errkind.Invalid, `at "/properties/a/minimum": got string, want number`},
		"a file":         {`{"$ref": "file://` + file + `"}`, errkind.Invalid, "another document"},
		"a relative URL": {`{"$ref": "other.json"}`, errkind.Invalid, `another document: "other.json"`},
		"a server":       {`{"$ref": "http://127.0.0.1:1/s"}`, errkind.Invalid, "another document"},
		"a metaschema":   {`{"$schema": "file://` + file + `"}`, errkind.Invalid, "another document"},
		"no definition":  {`{"$ref": "#/$defs/a"}`, errkind.Invalid, "#/$defs/a"},
		"draft 4":        {`{"$schema": "http://json-schema.org/draft-04/schema#"}`, errkind.Invalid, "earlier draft"},
		"a bad pattern":  {`{"pattern": "(?=a)"}`, errkind.Invalid, "/pattern"},
		"large patterns": {`{"allOf": [` + strings.Join(patterns, ",") + `]}`, errkind.Invalid, "instructions"},
		"too long":       {`{"title": "` + strings.Repeat("a", schema.MaxBytes) + `"}`, errkind.Limit, "bytes"},
		"too many parts": {`{"allOf": ` + list(6000, "{}") + `}`, errkind.Limit, "JSON values"},
		"a huge number":  {`{"minimum": 1e9999999999}`, errkind.Limit, "exponent"},
	} {
		if _, err := schema.Compile(c.text); !errkind.Is(err, c.kind) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %v with %q", name, err, c.kind, c.want)
		}
	}
}

func TestVerdictsAndCosts(t *testing.T) {
	const widget = `{"required": ["size"], "properties": {
		"size": {"type": "integer", "maximum": 9007199254740993}, "a/b": {"items": {"$ref": "#/$defs/color"}}, "mail": {"format": "email"}},
		"$defs": {"color": {"enum": ["red", "blue"]}}}`
	const viaAnchor = `{"$id": "https://example.com/a", "$ref": "b", "$defs": {
		"own": {"$dynamicAnchor": "x", "$ref": "#/$defs/d0"},
		"b": {"$id": "b", "$dynamicRef": "#x", "$defs": {"x": {"$dynamicAnchor": "x"}}}, `
	const steps = "takes more than"
	for name, c := range map[string]struct{ schema, value, want string }{
		"a match":        {widget, `{"size": 9007199254740993, "mail": "formats are not asserted"}`, ""},
		"all digits":     {widget, `{"size": 9007199254740994}`, `at "/size": breaks the schema's rule #/properties/size/maximum`},
		"the whole":      {widget, `{}`, `at "": breaks the schema's rule #/required: missing property 'size'`},
		"a reference":    {widget, `{"size": 1, "a/b": ["red", "pink"]}`, `at "/a~1b/1": breaks the schema's rule #/$defs/color/enum`},
		"several":        {widget, `{"size": "1", "a/b": [1, 2]}`, "(and 2 more)"},
		"alternatives":   {`{"anyOf": [{"type": "null"}, {"const": 1}]}`, `2`, "rule #/anyOf"},
		"deepest cause":  {`{"anyOf": [{"type": "null"}, {"properties": {"port": {"type": "integer"}}}]}`, `{"port": "80"}`, `at "/port"`},
		"other types":    {`{"oneOf": [{"type": "null"}, {"type": "string"}]}`, `1`, "want null or string"},
		"draft 7 tuple":  {`{` + draft7Field + `, "items": [{"const": 1}], "additionalItems": {"maximum": 1}}`, `[1, 2]`, "maximum"},
		"draft 7 cost":   {`{` + draft7Field + `, "items": {"anyOf": ` + list(2000, `{"type":"null"}`) + `}}`, list(100_000, "2"), steps},
		"false":          {`false`, `1`, "breaks"},
		"a cycle":        {`{"$ref": "#"}`, `1`, "cycle"},
		"a metaschema":   {`{"$ref": "https://json-schema.org/draft/2020-12/schema"}`, `{"type": 1}`, `at "/type"`},
		"a large value":  {`{"items": {"properties": {"a": {"type": "integer"}}}}`, list(100_000, `{"a":1}`), ""},
		"a huge number":  {`{"minimum": 1}`, `1e9999999`, "exponent"},
		"doubling":       {`{"$ref": "#/$defs/d0", "$defs": {` + doubling("allOf", "true") + `}}`, `1`, steps},
		"doubling fails": {`{"not": {"$ref": "#/$defs/d0"}, "$defs": {` + doubling("anyOf", `{"type": "null"}`) + `}}`, `1`, steps},
		"by an anchor":   {viaAnchor + doubling("allOf", "true") + `}}`, `1`, steps},
		"a large enum":   {`{"items": {"enum": ` + list(4000, "1") + `}}`, list(100_000, "2"), steps},
		"many types":     {`{"items": {"anyOf": ` + list(2000, `{"type":"null"}`) + `}}`, list(100_000, "2"), steps},
		"a slow pattern": {`{"pattern": "(a|b){900}c"}`, `"` + strings.Repeat("a", 900_000) + `"`, steps},
		"unique items":   {`{"uniqueItems": true}`, list(100_000, "1"), steps},
	} {
		s, err := schema.Compile(c.schema)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if err := s.Check([]byte(c.value)); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestStringsAreNoNumbers(t *testing.T) {
	for _, c := range []struct {
		schema, value string
		matches       bool
	}{
		{`{"const": "8080"}`, `8080`, false},
		{`{"const": 8080}`, `"8080"`, false},
		{`{"const": 8080}`, `8.08e3`, true},
		{`{"const": {"ports": ["80"]}}`, `{"ports": [80]}`, false},
		{`{"enum": ["1/2", "0x10", true]}`, `0.5`, false},
		{`{"enum": ["80", 443]}`, `80`, false},
		{`{"not": {"const": "1"}}`, `1`, true},
		{`{"oneOf": [{"const": "1"}, {"const": 1}]}`, `1`, true},
		{`{"uniqueItems": true}`, `["1", 1]`, true},
		{`{"uniqueItems": true}`, `[1, "1"]`, true},
		{`{"uniqueItems": true}`, `[1, 1.0]`, false},
	} {
		s, err := schema.Compile(c.schema)
		if err != nil {
			t.Fatalf("%s: %v", c.schema, err)
		}
		if err := s.Check([]byte(c.value)); (err == nil) != c.matches {
			t.Errorf("%s with the value %s: got %v, want a match: %v", c.schema, c.value, err, c.matches)
		}
	}
}

// The budget does not pay for reading a string as a number. Allocated bytes show that work, whatever the speed of the machine.
func TestStringsThatSpellHugeNumbersAreCheap(t *testing.T) {
	const maxAllocated = 200 << 10 // the number 1e999999 alone has twice as many bytes
	for _, c := range []struct{ schema, value string }{
		{`{"uniqueItems": true}`, `["1e999999", 1]`},
		{`{"not": {"const": "1e999999"}}`, `1`},
		{`{"enum": ["1e999999", 1]}`, `1`},
	} {
		s, err := schema.Compile(c.schema)
		if err != nil {
			t.Fatalf("%s: %v", c.schema, err)
		}

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err = s.Check([]byte(c.value))
		runtime.ReadMemStats(&after)

		if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > maxAllocated {
			t.Errorf("%s with the value %s: got %v, and %d bytes were allocated", c.schema, c.value, err, allocated)
		}
	}
}

func TestCache(t *testing.T) {
	var c schema.Cache
	for i := range 200 {
		text := fmt.Sprintf(`{"const": %d}`, i)
		first, _ := c.Compile(text)
		again, err := c.Compile(text)
		if err != nil || first != again || again.Check(fmt.Append(nil, i)) != nil {
			t.Fatalf("%s: %p and %p, %v", text, first, again, err)
		}
	}
}

// Counting the steps changes the compiled schema. Within the budget, that must not change any verdict of the library.
func FuzzCheck(f *testing.F) {
	f.Add(`{"properties": {"a": {"enum": [1, 2], "const": 2}}, "unevaluatedProperties": false}`, `{"a": 2}`)
	f.Add(`{"not": {"const": [1.0]}, "prefixItems": [{"enum": [1]}], "unevaluatedItems": false}`, `[1]`)
	f.Add(`{"if": {"const": "a"}, "then": false, "else": {"pattern": "^b", "propertyNames": {"enum": ["x"]}}}`, `"b"`)
	f.Fuzz(func(t *testing.T, text, value string) {
		s, err := schema.Compile(text)
		if err != nil {
			return
		}
		got := s.Check([]byte(value))
		tree, err := jsonvalue.Decode([]byte(value))
		if err != nil || errkind.Is(got, errkind.Limit) {
			return
		}
		document, _ := jsonvalue.Decode([]byte(text))
		c := jsonschema.NewCompiler()
		if err := c.AddResource("holdfast:///schema", document); err != nil {
			t.Fatal(err)
		}
		if want := c.MustCompile("holdfast:///schema").Validate(tree); (got == nil) != (want == nil) {
			t.Errorf("got %v, the library says %v", got, want)
		}
	})
}
