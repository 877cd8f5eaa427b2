package resource

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"holdfast/internal/cli"
	"holdfast/internal/wire/jsonvalue"
)

// anyJSON draws the text of a JSON value. It prefers what YAML reads in another way than JSON does.
func anyJSON(t *rapid.T, depth int) string {
	text := func() string {
		spaces := rapid.StringOf(rapid.RuneFrom([]rune("a \t\n\r#:-\u0085\u00a0\u2028\u3000\ufeff")))
		quoted, _ := json.Marshal(rapid.OneOf(rapid.String(), spaces).Draw(t, "text"))
		return rapid.SampledFrom([]string{
			string(quoted), string(quoted), `"<<"`, `"no"`, `"~"`, `"1e3"`, `"0x1f"`, `"012"`, `"1:30"`, `"a:b"`,
			`"2026-01-02"`, `"\ud83d\ude00"`, `"a\/b"`,
		}).Draw(t, "string")
	}
	var parts []string
	switch rapid.IntRange(0, 2+2*min(depth, 1)).Draw(t, "type") {
	case 0:
		return rapid.StringMatching(`null|true|false|-?(0|[1-9][0-9]{0,30})(\.[0-9]{1,30})?([eE][+-]?[0-9]{1,3})?`).Draw(t, "literal")
	case 1, 2:
		return text()
	case 3:
		for range rapid.IntRange(0, 3).Draw(t, "elements") {
			parts = append(parts, anyJSON(t, depth-1))
		}
		return "[" + strings.Join(parts, ",") + "]"
	}
	for range rapid.IntRange(0, 3).Draw(t, "members") {
		parts = append(parts, text()+":"+anyJSON(t, depth-1))
	}
	return "{" + strings.Join(parts, ",") + "}"
}

// Whatever ctl prints as YAML, apply reads as the same value, with every digit.
func TestPrintedYAMLIsReadBackUnchanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := `{"value":` + anyJSON(t, 3) + "}"
		want, err := jsonvalue.Decode([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		var printed strings.Builder
		asItIs := func(any) ([]byte, error) { return []byte(text), nil }
		if err := (cli.Printer{Out: &printed, Format: cli.JSON, Style: cli.Style{YAML: true}, Encode: asItIs}).JSON(nil); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		read, err := readYAML(printed.String(), asPatch)
		if err != nil || len(read) != 1 || !reflect.DeepEqual(read[0].tree, want) {
			t.Fatalf("%s is printed as\n%s\nand read as %#v, %v", text, &printed, read, err)
		}
	})
}
